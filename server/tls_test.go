package server_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// A tlsMember is a running member with a certificate for clients.
type tlsMember struct {
	server.Config
	server.Addresses
	ca          *certtest.CA // signs the member's certificate
	dir         string       // has ca.crt and the clients' certificates, client.pem and stranger.pem
	reloadFiles chan struct{}
}

// startTLSMember starts a member. Clients without an account are operators.
func startTLSMember(t *testing.T) *tlsMember {
	t.Helper()
	m := &tlsMember{Config: memberConfig(t, "m1"), dir: t.TempDir(), ca: certtest.NewCA(t, "members"), reloadFiles: make(chan struct{})}
	clients := certtest.NewCA(t, "clients")
	m.HTTPTLS = server.TLS{CertFile: m.file("http.crt"), KeyFile: m.file("http.key"), CAFile: m.file("clients-ca.crt")}
	m.ZooKeeperListen, m.StatusListen = "127.0.0.1:0", "127.0.0.1:0"
	m.Anonymous, m.ReloadFiles = "operator", m.reloadFiles
	m.renew(t, "first")
	certtest.Write(t, m.file("ca.crt"), m.ca.PEM())
	certtest.Write(t, m.HTTPTLS.CAFile, clients.PEM())
	for name, ca := range map[string]*certtest.CA{"client": clients, "stranger": certtest.NewCA(t, "strangers")} {
		cert, key := ca.Issue(t, name)
		certtest.Write(t, m.file(name+".pem"), append(cert, key...))
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, result := make(chan server.Addresses, 1), make(chan error, 1)
	go func() { result <- server.Run(ctx, m.Config, func(at server.Addresses) { ready <- at }) }()
	t.Cleanup(func() {
		cancel()
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
	select {
	case m.Addresses = <-ready:
	case err := <-result:
		result <- err
		t.FailNow()
	}
	return m
}

func (m *tlsMember) file(name string) string { return filepath.Join(m.dir, name) }

func (m *tlsMember) renew(t *testing.T, name string) {
	t.Helper()
	cert, key := m.ca.Issue(t, name)
	certtest.Write(t, m.HTTPTLS.KeyFile, key)
	certtest.Write(t, m.HTTPTLS.CertFile, cert)
}

// run returns the output of a command, errors included.
func run(t *testing.T, input, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stdin = strings.NewReader(input)
	out, _ := cmd.CombinedOutput() // the output shows whether it succeeded
	return string(out)
}

func TestSystemCertificateForClients(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "openssl", "curl")
	m := startTLSMember(t)
	openssl := func(input, address string, args ...string) string {
		return run(t, input, "openssl", append([]string{"s_client", "-connect", address, "-CAfile", m.file("ca.crt"), "-verify_return_error"}, args...)...)
	}
	for _, address := range []string{m.Addresses.HTTP, m.Addresses.ZooKeeper} {
		for _, tc := range []struct {
			name string
			args []string
			want string
		}{
			{"TLS 1.3", nil, "New, TLSv1.3"},
			{"TLS 1.2", []string{"-tls1_2"}, "New, TLSv1.2"},
			{"TLS 1.1", []string{"-tls1_1", "-cipher", "DEFAULT:@SECLEVEL=0"}, "alert protocol version"},
			{"chain", nil, "Verify return code: 0 (ok)"},
			{"client certificate", []string{"-cert", m.file("client.pem")}, "Verify return code: 0 (ok)"},
			{"client certificate of another CA", []string{"-tls1_2", "-cert", m.file("stranger.pem")}, "alert"},
		} {
			if out := openssl("", address, tc.args...); !strings.Contains(out, tc.want) {
				t.Errorf("%s at %s: %s; want %q", tc.name, address, out, tc.want)
			}
		}
	}
	if out := openssl("", m.Addresses.HTTP, "-alpn", "h2,http/1.1"); !strings.Contains(out, "ALPN protocol: http/1.1") {
		t.Errorf("a client that prefers HTTP/2 gets %s", out)
	}
	if out := run(t, "", "curl", "--silent", "--show-error", "--cacert", m.file("ca.crt"), "-X", "POST", "https://"+m.Addresses.HTTP+"/v1/locks/a/acquire"); !strings.Contains(out, `"token":`) {
		t.Errorf("curl acquires a lock: %s", out)
	}
	metrics := run(t, "", "curl", "--silent", "http://"+m.Addresses.Status+"/metrics")
	for _, want := range []string{"\nlockkeeper_server_certificate_expires_seconds 3.15", "\nlockkeeper_server_unprotected_listeners{listener=\"http\"} 0\n"} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %q", want)
		}
	}
	if out := run(t, "", "curl", "--silent", "http://"+m.Addresses.HTTP+"/healthz"); !strings.Contains(out, "HTTPS") {
		t.Errorf("a client without TLS gets %q; want the advice to use HTTPS", out)
	}
	if out := run(t, "", "curl", "--silent", "--cacert", m.file("ca.crt"), "https://"+m.Addresses.HTTP+"/v1/status"); !strings.Contains(out, `"http":"https://`+m.Addresses.HTTP+`"`) {
		t.Errorf("the member does not advertise its address with https: %s", out)
	}
}

func TestRenewedCertificateLeavesOldConnectionsOpen(t *testing.T) {
	t.Parallel()
	m := startTLSMember(t)
	connect := func() (*tls.Conn, string) {
		t.Helper()
		conn, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(t.Context(), "tcp", m.Addresses.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn.(*tls.Conn), conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	old, name := connect()
	if name != "first" {
		t.Fatalf("the member shows the certificate %q", name)
	}
	m.renew(t, "second")
	for _, value := range []struct{}{{}, {}} { // the member takes the second value after it has read the files
		m.reloadFiles <- value
	}
	if _, name := connect(); name != "second" {
		t.Errorf("after the renewal, the member shows the certificate %q", name)
	}
	fmt.Fprint(old, "GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	if answer, err := io.ReadAll(old); err != nil || !strings.Contains(string(answer), "alive") {
		t.Errorf("the old connection returns %q, %v", answer, err)
	}
}

func TestZooKeeperPortServesClientsWithAndWithoutTLS(t *testing.T) {
	t.Parallel()
	m := startTLSMember(t)
	if got := zktest.FourLetterWord(m.Addresses.ZooKeeper, "ruok"); got != "imok" {
		t.Errorf("ruok returns %q", got)
	}
	secure := func(_, address string, timeout time.Duration) (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", address, &tls.Config{InsecureSkipVerify: true})
	}
	conn, err := secure("tcp", m.Addresses.ZooKeeper, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "ruok")
	if got, err := io.ReadAll(conn); err != nil || string(got) != "imok" {
		t.Errorf("ruok over TLS returns %q, %v", got, err)
	}
	for name, dial := range map[string]zk.Dialer{"plain": net.DialTimeout, "tls": secure} {
		c, _, err := zk.Connect([]string{m.Addresses.ZooKeeper}, 10*time.Second, zk.WithDialer(dial), zk.WithLogInfo(false))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Create("/"+name, make([]byte, 100_000), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Errorf("%s: create: %v", name, err)
		}
		if data, _, err := c.Get("/" + name); err != nil || len(data) != 100_000 {
			t.Errorf("%s: get returns %d bytes, %v", name, len(data), err)
		}
		c.Close()
	}
}
