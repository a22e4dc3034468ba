//go:build linux

package operations

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// page sends requests to its own host, and writes the status of each answer into the document. The image delays the end
// of loading until the stream has been answered, too. %s is the WebSocket subprotocol.
const page = `<!doctype html><img src="/until-finished"><pre></pre><script>
const report = text => document.querySelector("pre").append(text + "\n")
for (const [method, path, body] of [
	["GET", "/v1/locks/orders"],
	["GET", "/v1/snapshot"],
	["PUT", "/v1/data/page", '{"value":"1"}'],
	["DELETE", "/v1/data/page"],
	["POST", "/v1/locks/orders/release", '{"force":true}'],
]) {
	const request = new XMLHttpRequest()
	request.open(method, path, false)
	if (body) request.setRequestHeader("Content-Type", "application/json")
	request.send(body)
	report(method + " " + path + ": " + request.status)
}
const stream = new WebSocket("ws://" + location.host + "/v1/stream", "%s")
const finish = text => { report("stream: " + text); fetch("/finished") }
stream.onopen = () => finish("open")
stream.onerror = () => finish("refused")
</script>`

// TestWebPagesOfOtherSitesCannotUseAMember opens a page in Chromium whose host name points to a member (DNS rebinding).
// The browser then lets the page send every request and read every answer, so the member must refuse them.
func TestWebPagesOfOtherSitesCannotUseAMember(t *testing.T) {
	skiptest.RequirePrograms(t, "chromium")
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--browser-hosts", "locks.example.com"}})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), "orders", clustertest.Acquire{TTL: 10 * time.Minute}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ host, status, stream, state string }{
		{"evil.example.com", "403", "refused", "held"},
		{"locks.example.com", "200", "open", "free"},
	} {
		got := browse(t, c.Members[0], tt.host)
		want := fmt.Sprintf("GET /v1/locks/orders: %[1]s\nGET /v1/snapshot: %[1]s\nPUT /v1/data/page: %[1]s\nDELETE /v1/data/page: %[1]s\n"+
			"POST /v1/locks/orders/release: %[1]s\nstream: %[2]s\n", tt.status, tt.stream)
		if got != want {
			t.Errorf("a page of %s gets\n%swant\n%s", tt.host, got, want)
		}
		if q, err := client.Queue(t.Context(), "orders"); err != nil || q.State != tt.state {
			t.Errorf("after the page of %s, the lock is %s, %v; want %s", tt.host, q.State, err, tt.state)
		}
	}
}

// browse opens the page in Chromium, under a name that points to a member, and returns the page's reports.
func browse(t *testing.T, m *clustertest.Member, host string) string {
	t.Helper()
	target, err := url.Parse(m.URL())
	if err != nil {
		t.Fatal(err)
	}
	finished := make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, page, wire.Subprotocol) })
	mux.HandleFunc("/finished", func(http.ResponseWriter, *http.Request) { close(finished) })
	mux.HandleFunc("/until-finished", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-finished:
		case <-r.Context().Done():
		}
	})
	// All other requests go to the member as the browser sends them.
	mux.Handle("/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host
	}})
	srv := httptest.NewServer(mux)
	defer srv.Close()
	_, port, _ := strings.Cut(srv.Listener.Addr().String(), ":")
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	browser := exec.CommandContext(ctx, "chromium", "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
		"--no-first-run", "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
		"--user-data-dir="+t.TempDir(), "--host-resolver-rules=MAP "+host+" 127.0.0.1, MAP * ~NOTFOUND",
		"--dump-dom", "http://"+host+":"+port+"/page")
	document, err := browser.Output()
	if err != nil {
		t.Fatalf("chromium: %v", err)
	}
	_, reports, _ := strings.Cut(string(document), "<pre>")
	reports, _, _ = strings.Cut(reports, "</pre>")
	return reports
}
