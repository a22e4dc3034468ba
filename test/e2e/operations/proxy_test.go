//go:build linux

package operations

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// startDaemon runs a command until the test ends, and waits until it listens at address.
func startDaemon(t *testing.T, address string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	clustertest.Eventually(t, clustertest.WaitTimeout, command[0]+" listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		return err == nil && conn.Close() == nil
	})
}

// proxyConfiguration returns the block of docs/cluster/proxy.md that has this language.
func proxyConfiguration(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/cluster/proxy.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```"+language+"\n")
	text, _, _ = strings.Cut(text, "```")
	return text
}

// startNginx runs the configuration in the docs in front of a member, and returns its URL. files is the directory with
// the certificate and the users. changes are pairs of a text in the configuration and its replacement.
func startNginx(t *testing.T, m *clustertest.Member, files string, changes ...string) string {
	t.Helper()
	text := proxyConfiguration(t, "nginx")
	dir, address := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	text = strings.NewReplacer(append(changes,
		"192.0.2.1:7070", m.HTTP, "192.0.2.2:7070", m.HTTP, "192.0.2.3:7070", m.HTTP, "listen 443", "listen "+address, "/etc/nginx", files)...).Replace(text)
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		text += fmt.Sprintf("%s_temp_path %s;\n", kind, dir)
	}
	config := filepath.Join(dir, "nginx.conf")
	certtest.Write(t, config, fmt.Appendf(nil, "daemon off; master_process off; pid %s/pid; events {}\nhttp { access_log off;\n%s}\n", dir, text))
	startDaemon(t, address, "nginx", "-e", "stderr", "-c", config)
	return "https://" + address
}

func TestBehindNginx(t *testing.T) {
	skiptest.RequirePrograms(t, "nginx")
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	m, files, ca := c.Members[0], t.TempDir(), certtest.NewCA(t, "proxy")
	admin := "--endpoints=unix:" + filepath.Join(m.DataDir, "admin.sock")
	secret := strings.TrimSpace(c.MustRun(t, "account", "create", "ops", "--role", "operator", "--names", "*", admin))
	m.Stop(t)
	m.AddFlags("--require-account", "--browser-hosts", "lock.example.com")
	m.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member is ready", func() bool { return c.Run(t, "health", "--ready", admin).Code == 0 })
	cert, key := ca.Issue(t, "proxy")
	for name, content := range map[string][]byte{"lock.crt": cert, "lock.key": key, "ca": ca.PEM(), "secret": []byte(secret), "lock.users": []byte("ann:{PLAIN}word\n")} {
		certtest.Write(t, filepath.Join(files, name), content)
	}
	through := func(url string) []string {
		return []string{"--endpoints", url, "--ca-file", filepath.Join(files, "ca"), "--secret-file", filepath.Join(files, "secret")}
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.Cert)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	cookie := ""
	// send sends a request as a page does in a browser that has the proxy's password, and sends no Sec-Fetch-Site.
	send := func(t *testing.T, method, base, path, body string, status int, want string) {
		t.Helper()
		r := http.Request{Header: http.Header{"Origin": {base}, "Cookie": {cookie}, "Content-Type": {"application/json"}}}
		r.SetBasicAuth("ann", "word")
		resp := httpcall.MustSend(t, httpcall.Request{Method: method, URL: base + path, Body: body, Header: r.Header, Via: client.Do})
		if resp.StatusCode != status || !strings.Contains(string(resp.Body), want) {
			t.Errorf("%s %s: %d %s; want %d with %q", method, path, resp.StatusCode, resp.Body, status, want)
		}
		if set := resp.Cookies(); len(set) > 0 {
			cookie = set[0].Name + "=" + set[0].Value
		}
	}

	t.Run("the configuration in the docs serves browsers and programs", func(t *testing.T) {
		url := startNginx(t, m, files)
		send(t, "GET", url, "/console/", "", http.StatusOK, "app.js")
		send(t, "GET", url, "/v1/whoami", "", http.StatusUnauthorized, "requires an account")
		send(t, "POST", url, "/v1/login", `{"secret":"`+secret+`"}`, http.StatusOK, "ops")
		send(t, "POST", url, "/v1/locks/taken/acquire", `{"ttl":"10m"}`, http.StatusOK, "token")
		c.MustRun(t, append(append([]string{"lock", "free", "--ttl", "2m"}, through(url)...), "--", "true")...)
		c.MustRun(t, append([]string{"inspect", "taken"}, through(url)...)...)
	})
	t.Run("Host without its port", func(t *testing.T) {
		send(t, "POST", startNginx(t, m, files, "$http_host", "$host"), "/v1/locks/x/acquire", "{}", http.StatusForbidden, "Host $http_host")
	})
	t.Run("no Upgrade", func(t *testing.T) {
		url := startNginx(t, m, files, "proxy_set_header Upgrade $http_upgrade;", "")
		if r := c.Run(t, append(append([]string{"lock", "free"}, through(url)...), "--", "true")...); !strings.Contains(r.Err, "proxy_set_header Upgrade") {
			t.Errorf("lock: %+v; want the proxy's setting", r)
		}
	})
	t.Run("a time limit for REST requests does not end a sidecar's wait", func(t *testing.T) {
		// The stream keeps its time limit, so that the sidecar's session does not depend on the machine's speed.
		limited := "location /v1/locks/ { proxy_pass http://" + m.HTTP + "; proxy_read_timeout 300ms; }\n"
		url := startNginx(t, m, files, "location / {", limited+"location / {")
		address := fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
		startDaemon(t, address, append([]string{clustertest.Binary(t), "sidecar", "--listen", address, "--app-always", "--ttl", "2m", "--retry-timeout", "5s"}, through(url)...)...)
		send(t, "POST", "http://"+address, "/v1/locks/taken/acquire", `{"wait":"2s"}`, http.StatusLocked, "taken")
	})
}

// The health check here has no method, so it sends OPTIONS. test/e2e/failover runs the docs' check, which sends GET.
func TestWaiterThatLeavesHAProxyLeavesTheQueue(t *testing.T) {
	skiptest.RequirePrograms(t, "haproxy")
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	m, dir, ca := c.Members[0], t.TempDir(), certtest.NewCA(t, "proxy")
	address := fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	cert, key := ca.Issue(t, "proxy")
	certtest.Write(t, filepath.Join(dir, "lock.pem"), append(cert, key...))
	config := strings.NewReplacer("192.0.2.1:7070", m.HTTP, "192.0.2.2:7070", m.HTTP, "192.0.2.3:7070", m.HTTP,
		":443", address, "/etc/haproxy", dir, "httpchk GET", "httpchk").Replace(proxyConfiguration(t, "haproxy"))
	certtest.Write(t, filepath.Join(dir, "haproxy.cfg"), []byte("global\n  maxconn 100\n"+config))
	startDaemon(t, address, "haproxy", "-db", "-f", filepath.Join(dir, "haproxy.cfg"))
	clustertest.Sleep(t, 2*time.Second) // HAProxy uses a member until its first check fails
	roots := x509.NewCertPool()
	roots.AddCert(ca.Cert)
	direct := c.Client(clustertest.ClientOptions{})
	defer direct.Close()
	proxied := c.Client(clustertest.ClientOptions{
		Endpoints: []string{"https://" + address},
		HTTP:      &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
	})
	defer proxied.Close()
	contenders := func(want int) func() bool {
		return func() bool {
			queue, err := direct.Queue(t.Context(), "a")
			return err == nil && queue.Contenders == want
		}
	}
	const long = 10 * time.Minute
	if _, err := direct.Acquire(t.Context(), "a", clustertest.Acquire{TTL: long}); err != nil {
		t.Fatal(err)
	}

	ctx, leave := context.WithCancel(t.Context())
	var waiter sync.WaitGroup
	defer waiter.Wait()
	defer leave()
	waiter.Go(func() { _, _ = proxied.Acquire(ctx, "a", clustertest.Acquire{TTL: long, Wait: long}) })
	clustertest.Eventually(t, clustertest.WaitTimeout, "the waiter is in the queue", contenders(2))
	leave()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the waiter has left the queue", contenders(1))
}
