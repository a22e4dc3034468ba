//go:build unix

package server_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A browser keeps its login while the member restarts. Members tell it and other clients the advertised address.
func TestLoginAndAdvertisedAddress(t *testing.T) {
	t.Parallel()
	cfg, dir := memberConfig(t, "m1"), t.TempDir()
	cfg.DataDir, cfg.AdvertiseHTTP = shortDir(t), "https://locks.example.com"
	cfg.HTTPTLS = server.TLS{CertFile: filepath.Join(dir, "crt"), KeyFile: filepath.Join(dir, "key")}
	cert, key := certtest.NewCA(t, "CA").Issue(t, "m1")
	certtest.Write(t, cfg.HTTPTLS.CertFile, cert)
	certtest.Write(t, cfg.HTTPTLS.KeyFile, key)
	dialSocket := func() (net.Conn, error) { return net.Dial("unix", filepath.Join(cfg.DataDir, "admin.sock")) }
	start := func() (stop context.CancelFunc, stopped <-chan struct{}) {
		t.Helper()
		stop, stopped = runMember(t, cfg)
		quorumtest.Eventually(t, "the member is ready", func() bool { return statusOf(dialSocket, "/readyz") == http.StatusOK })
		return stop, stopped
	}
	// send returns the body of a response, which must have the status 200.
	send := func(client *http.Client, method, url, body string) string {
		t.Helper()
		resp, err := httpcall.Send(t.Context(), httpcall.Request{Method: method, URL: url, Body: body, Via: client.Do})
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s %s: %d %s, %v", method, url, resp.StatusCode, resp.Body, err)
		}
		return string(resp.Body)
	}

	stop, stopped := start()
	admin := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return dialSocket() },
	}}
	send(admin, "PUT", "http://member/v1/accounts/ops", `{"role":"viewer","names":["*"]}`)
	var created struct{ Secret string }
	if err := json.Unmarshal([]byte(send(admin, "POST", "http://member/v1/accounts/ops/secrets", "")), &created); err != nil {
		t.Fatal(err)
	}
	jar, err := cookiejar.New(nil) // stores cookies by the rules of browsers
	if err != nil {
		t.Fatal(err)
	}
	url := "https://" + cfg.HTTPListen
	browser := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	send(browser, "POST", url+"/v1/login", `{"secret":"`+created.Secret+`"}`)
	stop()
	<-stopped
	start()

	for _, path := range []string{"/v1/status", "/v1/members"} {
		quorumtest.Eventually(t, path+" has the advertised address", func() bool {
			return strings.Contains(send(browser, "GET", url+path, ""), `"http":"https://locks.example.com"`)
		})
	}
	conn, _, err := websocket.Dial(t.Context(), url+wire.Path, &websocket.DialOptions{HTTPClient: browser, Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	if err := conn.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &wire.Frame{Kind: wire.Hello, ID: 1})); err != nil {
		t.Fatal(err)
	}
	_, b, err := conn.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var hello wire.Frame
	answer := wire.NewDecoder(b)
	if err := answer.Next(&hello); err != nil || !slices.Equal(hello.Endpoints, []string{"https://locks.example.com"}) {
		t.Errorf("HELLO has the endpoints %q, %v; want the advertised address", hello.Endpoints, err)
	}
}
