//go:build linux

package conformance

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// file writes a temporary file and returns its path.
func (s *scene) file(content []byte) string {
	path := filepath.Join(s.t.TempDir(), "file")
	certtest.Write(s.t, path, content)
	return path
}

// credentials connects the drivers to a member that requires TLS and an account, without a proxy.
func credentials(s *scene) {
	clientCA := certtest.NewCA(s.t, "clients")
	s = s.withOwnCluster(1, clustertest.Options{Protected: true, Flags: []string{"--http-ca-file", s.file(clientCA.PEM())}})
	eachClient(func(s *scene, c client) {
		account := func(args ...string) []byte {
			return []byte(s.cluster.MustRun(s.t, append([]string{"account"}, args...)...))
		}
		secret := account("create", c.name, "--role", "user", "--names", "locks", "--certificate", "CN="+c.name)
		trusted := "LOCKKEEPER_CA_FILE=" + s.cluster.Admin.CA
		start := func(env ...string) *driver {
			d := s.launch(c, newTrace(s.t, c.name), append(env, "LOCKKEEPER_ENDPOINTS="+s.cluster.Members[0].URL())...)
			d.connect(longTTL).done()
			return d
		}

		start(trusted).send(lock()).fails("unauthenticated")
		start("LOCKKEEPER_CA_FILE="+s.file(clientCA.PEM()), "LOCKKEEPER_SECRET_FILE="+s.file(secret)).
			send(lock().within(time.Second)).fails("unavailable", "held", "other")

		cert, key := clientCA.Issue(s.t, c.name)
		d := start(trusted, "LOCKKEEPER_CERT_FILE="+s.file(cert), "LOCKKEEPER_KEY_FILE="+s.file(key))
		d.hold(lock()).stillHeld()
		if e := d.send(semaphore()).fails("other"); e.Code != "not_permitted" {
			s.t.Errorf("a name outside the account's names fails with %s, want the code not_permitted", e)
		}

		// The secret in the file is outdated at first, and later replaced while the client holds a lock.
		secretFile := s.file(secret)
		rotate := func() []byte { return account("rotate", c.name, "--grace", "0s") }
		secret = rotate()
		d = start(trusted, "LOCKKEEPER_SECRET_FILE="+secretFile)
		d.send(lock()).fails("unauthenticated")
		retry := func() (k *call) { // the client may have read the file before it changed
			s.eventually("the client uses the new secret", func() bool {
				k = d.send(lock())
				return k.next("held", "error").Event == "held"
			})
			return k
		}
		certtest.Write(s.t, secretFile, []byte("\ufeff"+strings.TrimSpace(string(secret))+"\r\n")) // as Notepad saves it
		k := retry()
		secret = rotate()
		s.eventually("the member has ended the stream", func() bool { return d.send(lock()).next("held", "error").Kind == "unauthenticated" })
		certtest.Write(s.t, secretFile, secret)
		retry()
		k.stillHeld()

		noSecretInPlainText(s, c, secretFile)
	})(s)
}

func noSecretInPlainText(s *scene, c client, secretFile string) {
	requests := make(chan struct{}, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			s.t.Errorf("%s has sent the secret in plain text", c.name)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		select {
		case requests <- struct{}{}:
		default:
		}
	}))
	s.t.Cleanup(server.Close)
	// 0.0.0.0 is not a loopback address, but Linux connects it to the server above.
	address := strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "0.0.0.0", 1)
	launch := func(endpoints string) *driver {
		return s.launch(c, newTrace(s.t, c.name), "LOCKKEEPER_ENDPOINTS="+endpoints, "LOCKKEEPER_SECRET_FILE="+secretFile)
	}

	d := launch("http://" + address)
	if d.connect(longTTL).next("done", "error").Event == "done" {
		d.send(lock()).fails("other")
	}

	// While a cluster changes to TLS, clients list both URLs of a member.
	d = launch("https://" + address + ",http://" + address)
	d.connect(longTTL).done()
	d.send(lock())
	receive(s.t, requests, "the client tries the http:// endpoint")
}
