//go:build linux

package consoletest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// send sends a request that must succeed.
func send(t *testing.T, c *clustertest.Client, method, path string, body map[string]any) {
	t.Helper()
	if err := c.Do(t.Context(), method, path, body, 0, &struct{}{}); err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
}

// waitMatch waits until the text of the first element with the selector matches a regular expression.
func (p *tab) waitMatch(selector, pattern string) {
	p.Helper()
	want := regexp.MustCompile(pattern)
	p.until(selector+" matches "+pattern, func() bool {
		return want.MatchString(evaluate[string](p, fmt.Sprintf(`document.querySelector(%q)?.innerText ?? ""`, selector)))
	})
}

// withHandler returns the address of a member's console behind a proxy that passes the requests for a pattern to handle. Call
// it before startBrowser.
func withHandler(t *testing.T, m *clustertest.Member, pattern string,
	handle func(w http.ResponseWriter, r *http.Request, member http.Handler),
) string {
	t.Helper()
	target, err := url.Parse(m.URL())
	if err != nil {
		t.Fatal(err)
	}
	member := httputil.NewSingleHostReverseProxy(target)
	routes := http.NewServeMux()
	routes.Handle("/", member)
	routes.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { handle(w, r, member) })
	proxy := httptest.NewServer(routes)
	t.Cleanup(proxy.Close) // after the browser has closed its stream
	return proxy.URL + "/console/"
}

// withAnswer is like withHandler, but the proxy answers one path itself.
func withAnswer(t *testing.T, m *clustertest.Member, path string, status int, answer map[string]any) string {
	t.Helper()
	return withHandler(t, m, path, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(answer) // the page may be gone
	})
}

// TestHolderShowsItsAddressAndKeepalive looks at a holder of each protocol: on the lock's page, in the dialog, and on the
// session's page.
func TestHolderShowsItsAddressAndKeepalive(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	rest := enqueue(t, client, "rest", "ann")
	if _, err := client.KeepSessionAlive(t.Context(), rest.Session); err != nil {
		t.Fatal(err)
	}
	if _, err := dial(t, c, "bob").Mutex("stream").Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer holdWithCurator(t, c.Members[0], "/zookeeper-client", "eve")()

	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	for _, tt := range []struct{ name, owner, protocol string }{{"rest", "ann", "REST"}, {"stream", "bob", "stream"}, {"zookeeper-client", "eve", "ZooKeeper"}} {
		facts := `(?s)address\s+127\.0\.0\.1:\d+\s+keepalive\s+\d[^\n]* ago.*expires\s+in \d.*protocol\s+` + tt.protocol
		checkFacts := func() {
			t.Helper()
			p.waitMatch("main dl", facts)
			if rows := evaluate[string](p, `document.querySelector("main dl").innerText`); strings.Count(rows, "127.0.0.1") != 1 {
				t.Errorf("the address of the %s client is repeated:\n%s", tt.protocol, rows)
			}
		}
		p.goTo("#/lock/" + tt.name)
		checkFacts()
		p.click("Force release")
		p.waitMatch("dialog", facts+`.*The holder may still be running\. It sent a keepalive \d`)
		p.click("Cancel")
		p.click(tt.owner)
		p.wait("Locks and permits")
		checkFacts()
	}
}

// TestForceReleaseOffersToCloseAZooKeeperSession releases two locks of Curator, and closes the session of the second one.
func TestForceReleaseOffersToCloseAZooKeeperSession(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"), "status of 410")
	for _, closes := range []bool{false, true} {
		name, outcome := "open", "Its session is open, so it does not know that."
		if closes {
			name, outcome = "closed", "Its session was closed."
		}
		defer holdWithCurator(t, c.Members[0], "/"+name, "eve")()
		p.goTo("#/election/" + name)
		p.wait("eve has led")
		q, err := client.Queue(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		enqueue(t, client, name, "ann")
		p.wait("1 candidate waits")
		p.click("End the term")
		p.waitMatch("dialog", "A ZooKeeper client does not notice this. It continues as the leader until its session ends")
		if closes {
			p.run(chromedp.Click(`[name="closeSession"]`, chromedp.ByQuery))
		}
		p.fill("reason", "host is gone")
		p.click("End the term")
		p.wait(outcome, "ann has led")
		if _, err := client.Session(t.Context(), q.Holder.Session); (clustertest.ErrorCode(err) == "session_lost") != closes {
			t.Errorf("the session of the lock %q: %v", name, err)
		}
		p.click("End the term")
		p.waitMatch("dialog", `(?s)^End the term.*is led by`)
		if evaluate[bool](p, `!!document.querySelector("[name=closeSession]")`) {
			t.Error("the dialog offers to close the session of a REST client")
		}
		p.click("Cancel")
	}
}

// TestDialogFollowsTheKeepalives keeps the dialog open while the holder is late, sends a keepalive, and closes its session.
func TestDialogFollowsTheKeepalives(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/lock/orders/42"))
	p.wait("Nobody holds it")
	h, err := client.Enqueue(t.Context(), "orders/42", clustertest.Acquire{TTL: 50 * time.Second, Owner: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	p.click("Force release")
	p.waitMatch("dialog", `keepalive\s+[^\n]*late`)
	if evaluate[bool](p, `!!document.querySelector("dialog .alive")`) {
		t.Error("the dialog warns about a holder whose keepalive is late")
	}
	if _, err := client.KeepSessionAlive(t.Context(), h.Session); err != nil {
		t.Fatal(err)
	}
	p.waitMatch("dialog", "The holder may still be running")
	if err := client.CloseSession(t.Context(), h.Session); err != nil {
		t.Fatal(err)
	}
	p.waitMatch("dialog", `keepalive\s+unknown\. The session has ended`)
}

// TestListsMarkLateHolders gives the page notices about one late session, and about several on one host. A real notice lasts
// only for a third of a TTL.
func TestListsMarkLateHolders(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	ann := enqueue(t, client, "a", "ann")
	bob := enqueue(t, client, "b", "bob")
	enqueue(t, client, "c", "eve")
	joe := enqueue(t, client, "d", "joe")
	since := time.Now().Add(time.Second)
	notices := []notice.Notice{
		{Kind: notice.KeepAliveLate, Since: since, Session: ann.Session},
		{Kind: notice.KeepAliveLate, Since: since, Session: bob.Session, Names: []string{"b", "c"}},
		{Kind: notice.KeepAliveLate, Since: since, Session: joe.Session, Ended: since},
		{Kind: notice.KeepAliveLate, Since: since.Add(-time.Hour), Session: "0000000000000001", Names: []string{"d"}}, // an earlier holder
		{Kind: notice.HoldLong, Since: since, Session: joe.Session},
	}
	console := withAnswer(t, c.Members[0], "/v1/notices", http.StatusOK, map[string]any{"notices": notices})
	p := open(t, startBrowser(t), console+"#/members")
	p.wait("1 of 1 voter")
	for _, hash := range []string{"#/", "#/locks", "#/names"} {
		p.goTo(hash)
		p.waitMatch("tbody", `(?s)ann late.*bob late.*eve late.*joe[\s\dms]*$`)
	}
}

// TestHolderWithoutAQuorumSaysWhyTheKeepaliveIsUnknown stops the two other members while a follower shows a holder.
func TestHolderWithoutAQuorumSaysWhyTheKeepaliveIsUnknown(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	member := c.Others(c.WaitLeader(t))[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "orders/42", "ann")
	p := open(t, startBrowser(t), viewOf(member, "#/lock/orders/42"), "status of 503", "ERR_")
	p.waitMatch("main dl", `keepalive\s+\d[^\n]* ago`)
	p.click("Force release")
	for _, m := range c.Others(member) {
		m.Kill(t)
	}
	p.waitMatch("main dl", `address\s+127\.0\.0\.1:\d+\s+keepalive\s+unknown\. [^\n]*leader`)
	p.wait("but the member's data may be older", "The holder may still be running. Its last keepalive is not known.")
	// The member cannot tell stopped members from a partition, whose other side continues.
	p.waitMatch(".trouble", `(?s)this member cannot grant.*If the others have a quorum, they still expire sessions`)
}

// TestChartsShowHoldsWaitsAndLosses compares the overview's totals and the lock's time line with a known sequence.
func TestChartsShowHoldsWaitsAndLosses(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "earlier", "zoe") // the charts must not count it
	opened := time.Now()
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	p.wait("Grants 0/s")

	holds := map[string]clustertest.Hold{}
	for _, owner := range []string{"ann", "bob", "eve", "joe", "kim"} {
		holds[owner] = enqueue(t, client, "orders/42", owner)
	}
	for _, owner := range []string{"joe", "ann"} {
		if _, err := client.Release(t.Context(), "orders/42", holds[owner].Session, holds[owner].Token); err != nil {
			t.Fatal(err)
		}
	}
	send(t, client, "POST", "/v1/locks/orders/42/release", map[string]any{"force": true, "reason": "gone"})
	for chart, total := range map[string]int{"grants": 3, "waits": 4, "losses": 1} {
		p.waitMatch(".rates ."+chart+" p", fmt.Sprintf(`^%d in total`, total))
		if !evaluate[bool](p, fmt.Sprintf(`document.querySelector(".%s path").getBBox().height > 0`, chart)) {
			t.Errorf("the chart of %s is empty", chart)
		}
	}
	// The first samples take only their share of the time axis, and the peak does not reach the top.
	const covered = `(b => [b.width, b.height])(document.querySelector(".grants path").getBBox())`
	if box := evaluate[[2]float64](p, covered); box[0] > 100*time.Since(opened).Minutes()/5+1 || box[1] > 90 {
		t.Errorf("after %v, the grants cover %v percent of their chart's width and height", time.Since(opened), box)
	}

	p.goTo("#/lock/orders/42")
	p.wait("eve has held it")
	lanes := evaluate[[]string](p, `[...document.querySelectorAll(".lane")].map(l => [l.previousElementSibling.innerText, ...[...l.children].map(s => s.className)].join(" ")).sort()`)
	if want := []string{"ann hold", "bob wait lost", "eve wait hold", "joe wait", "kim wait"}; !slices.Equal(lanes, want) {
		t.Errorf("the time line has %q; want %q", lanes, want)
	}
}

// TestListsFindEveryKind pages through a list, and searches by a part of the name and by owner.
func TestListsFindEveryKind(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	var group errgroup.Group
	group.SetLimit(16)
	for i := range 130 {
		group.Go(func() error {
			return client.Do(t.Context(), "PUT", fmt.Sprintf("/v1/semaphores/pool/%03d", i), map[string]any{"limit": 4}, 0, &struct{}{})
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	hold := enqueue(t, client, "orders/42", "ann@a1")
	enqueue(t, client, "orders/42", "bob@host7")
	enqueue(t, client, "orders/43", "ann@a1")
	send(t, client, "POST", "/v1/fences/orders/42/check", map[string]any{"token": hold.Token})
	send(t, client, "POST", "/v1/semaphores/pool/129/enqueue?ttl=30m&owner=encoder@host7", nil)
	send(t, client, "POST", "/v1/elections/scheduler/enqueue?ttl=30m&owner=cron@a1", nil)
	send(t, client, "PUT", "/v1/barriers/deploys?owner=release@a1", nil)

	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/locks"))
	p.click("Semaphores")
	p.wait("100 semaphores; more on the next page", "pool/099")
	p.click("Next page")
	p.wait("30 semaphores, after pool/099", "pool/129", "1 of 4")
	p.fill("contains", "L/12"+kb.Enter)
	p.waitMatch("caption", "^10 semaphores$")
	for _, tt := range []struct{ hash, row string }{
		{"#/elections", `^scheduler\s+cron@a1`},
		{"#/barriers", `^deploys\s+release@a1`},
		{"#/fences", fmt.Sprintf(`^orders/42\s+%d`, hold.Token)},
		{"#/locks?owner=host7", `^orders/42\s+bob@host7\s+waits\s+ann@a1[^/]*$`},
	} {
		p.goTo(tt.hash)
		p.waitMatch("tbody", tt.row)
	}
	p.click("All kinds")
	p.waitMatch("tbody", `(?s)^orders/42\s+bob@host7\s+waits.*pool/129\s+encoder@host7\s+holds`)

	p.fill("text", "host7"+kb.Enter)
	p.wait("By owner or address", "2 results")
	p.fill("text", "-nothing"+kb.Enter)
	p.wait("No name or owner in use contains this text")
	p.goTo("#/find/eploy") // the only result opens at once
	p.wait("Clients wait until it is opened")
}

// TestClustersUnderOneHostHaveTheirOwnStreams opens two clusters behind one proxy.
func TestClustersUnderOneHostHaveTheirOwnStreams(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	proxy := httptest.NewServer(routes)
	t.Cleanup(proxy.Close) // after the browser has closed its streams
	browser := startBrowser(t)
	for _, path := range []string{"/a", "/b"} {
		c := clustertest.Start(t, 1, clustertest.Options{})
		target, err := url.Parse(c.Members[0].URL())
		if err != nil {
			t.Fatal(err)
		}
		routes.Handle(path+"/", http.StripPrefix(path, httputil.NewSingleHostReverseProxy(target)))
		p := open(t, browser, proxy.URL+path+"/console/#/lock/orders/42")
		p.run(page.BringToFront())
		p.wait("Nobody holds it", "Receives live events")
		clustertest.Eventually(t, clustertest.WaitTimeout, "the cluster at "+path+" serves an event stream", func() bool {
			return metric(t, c.Members[0], "lockkeeper_http_event_streams") == "1"
		})
	}
}
