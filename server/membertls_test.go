package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// One company CA is above both the members and the clients, and no file of a member shows that.
func TestClusterWithOneRootForMembersAndClients(t *testing.T) {
	t.Parallel()
	root := certtest.NewCA(t, "root")
	policy, middle := root.NewCA(t, "policy"), root.NewCA(t, "middle")
	membersCA, clientsCA := policy.NewCA(t, "members"), middle.NewCA(t, "clients")
	chain := func(name string, cas ...*certtest.CA) []byte {
		cert, key := cas[0].Issue(t, name)
		for _, ca := range cas {
			cert = append(cert, ca.PEM()...)
		}
		return append(cert, key...)
	}
	dir := t.TempDir()
	file := func(name string, content []byte) string {
		certtest.Write(t, filepath.Join(dir, name), slices.Concat([]byte("\ufeff"), content))
		return filepath.Join(dir, name)
	}
	var log quorumtest.LogBuffer
	cluster := map[string]string{}
	var members []server.Config
	for _, name := range []string{"a", "b", "c"} {
		cfg := memberConfig(t, name)
		own, http := file(name+".pem", chain(name, membersCA, policy)), file(name+"-http.pem", chain(name, clientsCA))
		cfg.TLS = server.TLS{CertFile: own, KeyFile: own, CAFile: file("root.crt", root.PEM())}
		cfg.HTTPTLS = server.TLS{CertFile: http, KeyFile: http, CAFile: file("clients.crt", clientsCA.PEM())}
		cfg.StatusListen, cfg.HTTPListen = cfg.HTTPListen, server.Off
		cfg.InitialCluster, cluster[name] = cluster, "https://"+cfg.PeerListen
		cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		members = append(members, cfg)
	}
	for _, cfg := range members {
		runMember(t, cfg)
	}
	for _, cfg := range members {
		cfg.HTTPListen = cfg.StatusListen
		quorumtest.Eventually(t, cfg.Name+" is ready", func() bool { return readiness(cfg) == "ready" })
	}
	for _, unwanted := range []string{"ignor", "leader does not answer", "certificate"} { // a busy machine causes others
		if strings.Contains(log.String(), unwanted) {
			t.Errorf("a healthy start logs a warning with %q:\n%s", unwanted, log.String())
		}
	}

	roots := x509.NewCertPool()
	roots.AddCert(root.Cert)
	// shown returns the name in the certificate of a listener, or "" if the listener rejects own.
	shown := func(address string, own []byte) string {
		pair, err := tls.X509KeyPair(own, own)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := (&tls.Dialer{Config: &tls.Config{
			RootCAs: roots, NextProtos: []string{"h2"}, MaxVersion: tls.VersionTLS12, // 1.3 reports a rejection only after the handshake
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
		}}).DialContext(t.Context(), "tcp", address)
		if err != nil {
			return ""
		}
		defer conn.Close()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	member, client := chain("d", membersCA, policy), chain("client", clientsCA, middle)
	a := members[0]
	for _, address := range []string{a.PeerListen, a.ClientListen} {
		if forMember, forClient := shown(address, member), shown(address, client); forMember != "a" || forClient != "" {
			t.Errorf("%s shows %q to a member and %q to a client; want it to accept only the member", address, forMember, forClient)
		}
	}

	file("a.pem", chain("foreign", certtest.NewCA(t, "foreign")))
	quorumtest.Eventually(t, "the member reports the bad renewal", func() bool {
		return strings.Contains(log.String(), "a.pem is not signed by a CA in --tls-ca-file")
	})
	if got := shown(a.PeerListen, member); got != "a" {
		t.Errorf("after a bad renewal, the member shows %q; want its old certificate", got)
	}
	file("a.pem", chain("renewed", membersCA, policy))
	quorumtest.Eventually(t, "the member shows the new certificate", func() bool {
		return shown(a.PeerListen, member) == "renewed" && shown(a.ClientListen, member) == "renewed"
	})
}
