package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMemberReportsThatItsCertificateExpires(t *testing.T) {
	t.Parallel()
	cfg, dir := memberConfig(t, "m1"), t.TempDir()
	cfg.HTTPTLS = server.TLS{CertFile: filepath.Join(dir, "http.crt"), KeyFile: filepath.Join(dir, "http.key")}
	cfg.Anonymous = "viewer"
	cert, key := certtest.NewCA(t, "members").Issue(t, "m1", func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().Add(5*24*time.Hour+time.Hour)
	})
	certtest.Write(t, cfg.HTTPTLS.KeyFile, key)
	certtest.Write(t, cfg.HTTPTLS.CertFile, cert)
	runMember(t, cfg)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	var list struct {
		Notices []struct{ Kind, Member, Text, Fix string }
	}
	quorumtest.Eventually(t, "the member reports its certificate", func() bool {
		resp, err := client.Get("https://" + cfg.HTTPListen + "/v1/notices")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		list.Notices = nil
		return json.NewDecoder(resp.Body).Decode(&list) == nil && len(list.Notices) > 0
	})
	for _, n := range list.Notices {
		if n.Kind == "certificate" && n.Member == "m1" && strings.HasSuffix(n.Text, " of m1 expires in 5 days.") && strings.Contains(n.Fix, cfg.HTTPTLS.CertFile) {
			return
		}
	}
	t.Errorf("notices = %+v; want one about the certificate", list.Notices)
}
