package sidecar

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// An ownMember is a member with the settings of one test.
type ownMember struct {
	url, dir string
}

func startOwnMember(t *testing.T, tweak func(*server.Config)) ownMember {
	t.Helper()
	cfg, ports := server.DefaultConfig(), freeport.Ports(t, 3)
	for i, address := range []*string{&cfg.HTTPListen, &cfg.ClientListen, &cfg.PeerListen} {
		*address = fmt.Sprint("127.0.0.1:", ports[i])
	}
	cfg.DataDir = must(os.MkdirTemp("", "lk")) // the path of a socket must be short
	cfg.ZooKeeperListen, cfg.AuditFile = server.Off, filepath.Join(cfg.DataDir, "audit.json")
	cfg.Heartbeat, cfg.Election = 20*time.Millisecond, 100*time.Millisecond
	tweak(&cfg)
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() { // the cleanup waits for it
		defer close(ended)
		if err := server.Run(ctx, cfg, func(server.Addresses) { close(ready) }); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
		_ = os.RemoveAll(cfg.DataDir)
	})
	select {
	case <-ready:
	case <-ended:
		t.FailNow()
	}
	return ownMember{"http://" + cfg.HTTPListen, cfg.DataDir}
}

// admin sends a request over the admin socket, and returns the body of its response.
func (m ownMember) admin(t *testing.T, method, path, body string) string {
	t.Helper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(m.dir, "admin.sock"))
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}
	resp := httpcall.MustSend(t, httpcall.Request{Method: method, URL: "http://member" + path, Body: body, Via: client.Do})
	if resp.StatusCode/100 != 2 {
		t.Fatalf("%s %s = %s %s", method, path, resp.Status, resp.Body)
	}
	return string(resp.Body)
}

// newSecret gives the account "app" a new secret, and writes it to a file. The earlier secrets end after the grace.
func (m ownMember) newSecret(t *testing.T, file, grace string) {
	t.Helper()
	var created struct{ Secret string }
	must(0, json.Unmarshal([]byte(m.admin(t, post, "/v1/accounts/app/secrets", `{"grace":"`+grace+`"}`)), &created))
	must(0, os.WriteFile(file, []byte(created.Secret), 0o600))
}

// sum adds up the series of a metric that have the text in their labels.
func (m ownMember) sum(t *testing.T, metric, labels string) (total float64) {
	t.Helper()
	for line := range strings.Lines(m.admin(t, get, "/metrics", "")) {
		if strings.HasPrefix(line, metric) && strings.Contains(line, labels) {
			total += must(strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64))
		}
	}
	return total
}

// startWithAccount starts a member, and a sidecar with the account "app" for the names below "orders".
func startWithAccount(t *testing.T, tweaks ...func(*Config)) (m ownMember, app, secretFile string) {
	t.Helper()
	m = startOwnMember(t, func(c *server.Config) { c.RequireAccount, c.Audit = true, "all" })
	m.admin(t, put, "/v1/accounts/app", `{"role":"user","names":["orders"]}`)
	secretFile = filepath.Join(t.TempDir(), "secret")
	m.newSecret(t, secretFile, "0s")
	own := func(c *Config) { c.Endpoints, c.SecretFile, c.TTL = []string{m.url}, secretFile, time.Hour }
	app = startSidecar(t, append([]func(*Config){own}, tweaks...)...).appURL
	openAppSession(t, app)
	return m, app, secretFile
}

// The application cannot correct the sidecar's credentials, so it must not get status 401.
func TestRejectedSidecarIsUnavailable(t *testing.T) {
	t.Parallel()
	m, app, file := startWithAccount(t, func(c *Config) {
		c.Endpoints, c.Limits.RetryTimeout = append(c.Endpoints, fakemember.ClosedEndpoint(t)), testTimeout
	})
	m.newSecret(t, file+".new", "0s")
	const reason = "the secret is not valid"
	first := request(t, get, app+"/v1/locks/orders/1", "") // it finds the stream still open
	if checkProblem(t, first, http.StatusServiceUnavailable, "unavailable"); !strings.Contains(first.string("detail"), reason) {
		t.Errorf("the first error is %s; want %q in it", first.text, reason)
	}
	wantUnavailable(t, app, reason)

	must(0, os.Rename(file+".new", file))
	waitUntilHeld(t, app+"/readyz")
	requestOK(t, get, app+"/v1/locks/orders/1", "")
}

func TestRequestsContinueWithAReplacedSecret(t *testing.T) {
	t.Parallel()
	m, app, file := startWithAccount(t, func(c *Config) { c.Limits.RetryTimeout = testTimeout })
	lock := app + "/v1/locks/orders/1"
	hold := requestOK(t, post, lock+"/acquire", "")
	waiter := acquireInBackground(t, lock+"/acquire?wait=10m", "")
	eventually(t, "a thread waits", func() bool { return requestOK(t, get, lock, "").fields["waiting"] == 1.0 })
	m.newSecret(t, file, "0s")
	if got := requestOK(t, put, app+"/v1/data/orders/v", "one"); got.fields["version"] != 0.0 { // the sidecar must not repeat it
		t.Errorf("the write = %s; want the first version", got.text)
	}
	requestOK(t, post, lock+"/release"+hold.tokenQuery(), "")
	next := <-waiter
	if next.status != http.StatusOK {
		t.Fatalf("the wait = %d %s", next.status, next.text)
	}
	requestOK(t, post, lock+"/release"+next.tokenQuery(), "")
}

func TestForwardedRequestHasItsAccountsRightsAndCountsOnce(t *testing.T) {
	t.Parallel()
	m, app, _ := startWithAccount(t)
	counts := func() (list [4]float64) {
		for i, series := range [][2]string{
			{"lockkeeper_http_requests_total", "/v1/locks/"},
			{"lockkeeper_stream_requests_total", `kind="rest"`},
			{"lockkeeper_account_requests_total", `account="app",protocol="rest"`},
			{"lockkeeper_account_requests_total", `account="app",protocol="stream"`},
		} {
			list[i] = m.sum(t, series[0], series[1])
		}
		list[3] -= m.sum(t, "lockkeeper_stream_requests_total", "") - list[1] // such as the keepalives of the stream
		return list
	}
	want := counts()
	want[0], want[2] = want[0]+3, want[2]+3
	hold := requestOK(t, post, app+"/v1/locks/orders/1/acquire", "")
	requestOK(t, post, app+"/v1/locks/orders/1/release"+hold.tokenQuery(), "")
	checkProblem(t, request(t, post, app+"/v1/locks/stock/acquire", ""), http.StatusForbidden, "not_permitted")
	got := counts()
	for range 3 { // a keepalive may have come between two readings
		if got != want {
			got = counts()
		}
	}
	if got != want {
		t.Errorf("the counts of HTTP, of the stream, and of the account for each are %v; want %v", got, want)
	}

	var entries []string
	eventually(t, "the audit log has the requests", func() bool {
		entries = nil
		for line := range strings.Lines(string(must(os.ReadFile(filepath.Join(m.dir, "audit.json"))))) {
			var e map[string]any
			if json.Unmarshal([]byte(line), &e) == nil && e["account"] == "app" {
				entries = append(entries, fmt.Sprint(e["protocol"], " ", e["proof"], " ", e["action"], " ", e["names"], " ", e["result"]))
			}
		}
		return len(entries) >= 3
	})
	audited := []string{
		"rest secret acquire [orders/1] ok", "rest secret release [orders/1] ok", "rest secret acquire [stock] not_permitted",
	}
	if !slices.Equal(entries, audited) {
		t.Errorf("the audit log has %q; want %q", entries, audited)
	}
}

func TestLargestValuePassesInBothDirections(t *testing.T) {
	const size = 1_000_000
	m := startOwnMember(t, func(c *server.Config) { c.Limits.MaxValueBytes, c.Limits.MaxStreamFrameBytes = size, 64<<10 })
	const path = "/v1/data/large"
	app, value := startSidecar(t, withEndpoints(m.url)).appURL, make([]byte, size)
	rand.Read(value)
	requestOK(t, put, app+path, string(value))
	for _, url := range []string{app, m.url} {
		if got := requestOK(t, get, url+path, ""); got.text != string(value) {
			t.Errorf("%s returns another value, of %d bytes", url, len(got.text))
		}
	}
	got := request(t, put, app+path, string(value)+"x")
	if checkProblem(t, got, http.StatusRequestEntityTooLarge, "body_too_large"); !strings.Contains(got.text, "--max-value-bytes") {
		t.Errorf("one more byte gets %s; want the member's own error", got.text)
	}
}

func TestOnlyTheLimitOfRESTAppliesToWaitingThreads(t *testing.T) {
	t.Parallel()
	const maxWaiting = 12
	m := startOwnMember(t, func(c *server.Config) {
		c.Limits.MaxStreamInFlight, c.Limits.MaxStreamWaiting, c.Limits.MaxWaiting = 4, 2, maxWaiting
	})
	r := startSidecar(t, withEndpoints(m.url), withClaims(Claim{Kind: Lock, Name: "claim"}), func(c *Config) { c.TTL = time.Hour })
	lock, claim := r.appURL+"/v1/locks/l", m.url+"/v1/locks/claim"
	waitUntilHeld(t, r.statusURL+"/held")
	hold := requestOK(t, post, lock+"/acquire", "")
	granted := make(chan response, maxWaiting)
	startWaiters := func(n int, total float64) {
		for range n {
			answer := acquireInBackground(t, lock+"/acquire?wait=10m", "")
			go func() { granted <- <-answer }() // ends with the request
		}
		eventually(t, "the threads wait", func() bool { return requestOK(t, get, lock, "").fields["waiting"] == total })
	}
	startWaiters(8, 8)

	// The configured lock has to wait again, with a request of the stream's own.
	other := request(t, post, claim+"/enqueue?ttl=1h", "")
	requestOK(t, post, claim+"/release?force=true", "")
	eventually(t, "the configured lock is awaited", func() bool { return m.sum(t, "lockkeeper_http_waiting", "") == 9 })
	requestOK(t, del, m.url+"/v1/tickets/"+other.string("ticket"), "")
	waitUntilHeld(t, r.statusURL+"/held")

	startWaiters(maxWaiting-8, maxWaiting)
	eventually(t, "all waits count", func() bool { return m.sum(t, "lockkeeper_http_waiting", "") == maxWaiting })
	checkProblem(t, request(t, post, lock+"/acquire?wait=10m", ""), http.StatusTooManyRequests, "too_many_waits")
	ticket := r.appURL + "/v1/tickets/" + request(t, post, lock+"/enqueue", "").string("ticket")
	checkProblem(t, request(t, get, ticket+"?wait=10m", ""), http.StatusTooManyRequests, "too_many_waits")
	requestOK(t, del, ticket, "")
	requestOK(t, post, lock+"/keepalive"+hold.tokenQuery(), "")
	for range maxWaiting {
		requestOK(t, post, lock+"/release"+hold.tokenQuery(), "")
		if hold = <-granted; hold.status != http.StatusOK {
			t.Fatalf("a wait = %d %s", hold.status, hold.text)
		}
	}
	requestOK(t, post, lock+"/release"+hold.tokenQuery(), "")
}
