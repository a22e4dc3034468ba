//go:build linux

package consoletest

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// ttl is long enough for a hold without keepalives to last for a whole test.
const ttl = 30 * time.Minute

// enqueue joins a queue, and returns the holder or waiter.
func enqueue(t *testing.T, c *clustertest.Client, name, owner string) clustertest.Hold {
	t.Helper()
	h, err := c.Enqueue(t.Context(), name, clustertest.Acquire{TTL: ttl, Owner: owner})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func viewOf(m *clustertest.Member, hash string) string { return m.URL() + "/console/" + hash }

// javaClassPath has the classes of Apache Curator, and those that it needs, from Debian's packages.
const javaClassPath = "/usr/share/java/zookeeper.jar:/usr/share/java/zookeeper-jute.jar:" +
	"/usr/share/java/curator-client.jar:/usr/share/java/curator-framework.jar:/usr/share/java/curator-recipes.jar:" +
	"/usr/share/java/guava.jar:/usr/share/java/failureaccess.jar:/usr/share/java/netty-all.jar:" +
	"/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-nop.jar:/usr/share/java/commons-cli.jar"

// holdWithCurator takes a lock with Curator. The result releases it.
func holdWithCurator(t *testing.T, m *clustertest.Member, path, owner string) (release func()) {
	t.Helper()
	skiptest.RequirePrograms(t, "java", "javac")
	if _, err := filepath.EvalSymlinks("/usr/share/java/curator-recipes.jar"); err != nil {
		skiptest.SkipMissing(t, "Apache Curator (libcurator-recipes-java)")
	}
	cmd := exec.CommandContext(t.Context(), "java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dzookeeper.sasl.client=false",
		"-cp", javaClassPath, "testdata/Hold.java", m.ZooKeeper, path, owner)
	return start(t, cmd)
}

// start starts a client that ends with its input. The result ends it, and waits until it has exited.
func start(t *testing.T, cmd *exec.Cmd) (end func()) {
	t.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out := &strings.Builder{}
	cmd.Stdout, cmd.Stderr = out, out
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		_ = in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v\n%s", cmd.Args[0], err, out)
		}
	}
}

// TestQueueIsUpToDateWhileTheLeaderFails shows clients of two protocols without a reload, before and after the leader is
// killed.
func TestQueueIsUpToDateWhileTheLeaderFails(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	leader := c.WaitLeader(t)
	member := c.Others(leader)[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()

	// The member answers 503 to /readyz, and may end the event stream, while there is no leader.
	p := open(t, startBrowser(t), viewOf(member, "#/lock/orders/42"), "status of 503", "ERR_")
	p.wait("Nobody holds it", "The service works", "Receives live events")
	p.run(chromedp.Evaluate(`document.body.dataset.sameDocument = "yes"`, nil))

	release := holdWithCurator(t, member, "/orders/42", "stock-sync@d4")
	p.wait("stock-sync@d4 has held it", "ZooKeeper", "Nobody waits.")
	enqueue(t, client, "orders/42", "billing@a1")
	p.wait("1 client waits", "billing@a1")

	leader.Kill(t)
	c.WaitLeader(t, leader)
	p.wait("The service works without " + leader.Name)
	release()
	p.wait("billing@a1 has held it", "released it")
	if !evaluate[bool](p, `document.body.dataset.sameDocument === "yes"`) {
		t.Error("the page was loaded again")
	}
}

// TestForceReleaseEndsOnlyTheHoldThatWasSeen releases a lock in one browser while another shows it, too.
func TestForceReleaseEndsOnlyTheHoldThatWasSeen(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for _, owner := range []string{"ann", "bob", "eve"} {
		enqueue(t, client, "orders/42", owner)
	}
	browser := startBrowser(t)
	first := open(t, browser, viewOf(c.Members[0], "#/lock/orders/42"))
	second := openOther(t, browser, viewOf(c.Members[0], "#/lock/orders/42"), "status of 409")
	first.wait("ann has held it")
	second.wait("ann has held it")

	first.click("Force release")
	first.wait("bob gets it next")
	first.fill("reason", "host a1 is gone, OPS-7")
	first.click("Release by force")
	first.wait("orders/42 was released", "bob has held it")
	second.wait("bob has held it", "released by force (host a1 is gone, OPS-7)")

	// Now the holder changes while the dialog is open.
	second.click("Force release")
	second.wait("eve gets it next")
	queue, err := client.Queue(t.Context(), "orders/42")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Release(t.Context(), "orders/42", queue.Holder.Session, queue.Holder.Token); err != nil {
		t.Fatal(err)
	}
	second.fill("reason", "too late")
	second.click("Release by force")
	second.wait("bob no longer holds orders/42. No other client was affected.")
	second.click("Close")
	second.wait("eve has held it")
	if queue, err = client.Queue(t.Context(), "orders/42"); err != nil || queue.Holder.Owner != "eve" {
		t.Errorf("the holder is %+v, %v; want eve", queue.Holder, err)
	}

	// Now a waiter becomes the holder, with the same token, while the dialog is open.
	enqueue(t, client, "orders/42", "zoe")
	second.click("Remove zoe")
	second.wait("is awaited by")
	if _, err := client.Release(t.Context(), "orders/42", queue.Holder.Session, queue.Holder.Token); err != nil {
		t.Fatal(err)
	}
	second.fill("reason", "too late")
	second.click("Remove")
	second.wait("zoe holds orders/42 by now, so it was not removed.")
	second.click("Close")
	second.wait("zoe has held it")
	if queue, err = client.Queue(t.Context(), "orders/42"); err != nil || queue.Holder.Owner != "zoe" {
		t.Errorf("the holder is %+v, %v; want zoe", queue.Holder, err)
	}
}

// TestTabsShareAnEventStream opens more tabs than the connections that a browser opens to a host. With an event stream for
// each, the last ones would hang.
func TestTabsShareAnEventStream(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	browser := startBrowser(t)
	var tabs []*tab
	for range 8 {
		p := open(t, browser, viewOf(c.Members[0], "#/lock/orders/42"))
		p.wait("Nobody holds it", "Receives live events")
		tabs = append(tabs, p)
	}
	enqueue(t, client, "orders/42", "ann")
	for _, p := range tabs {
		p.run(page.BringToFront()) // hidden tabs do not load anything
		p.wait("ann has held it")
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member serves one event stream", func() bool {
		return metric(t, c.Members[0], "lockkeeper_http_event_streams") == "1"
	})
}

// TestPageAsksForChangesWithoutWebLocks covers addresses such as http://192.0.2.1:7070, where browsers have no Web Locks.
func TestPageAsksForChangesWithoutWebLocks(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	p := open(t, startBrowser(t), "about:blank")
	p.run(chromedp.ActionFunc(func(ctx context.Context) error {
		_, err := page.AddScriptToEvaluateOnNewDocument(`Object.defineProperty(Navigator.prototype, "locks", {value: undefined})`).Do(ctx)
		return err
	}), chromedp.Navigate(viewOf(c.Members[0], "#/lock/orders/42")))
	p.wait("Nobody holds it", "Polls for changes")
	enqueue(t, client, "orders/42", "ann")
	p.wait("ann has held it")
	if streams := metric(t, c.Members[0], "lockkeeper_http_event_streams"); streams != "0" {
		t.Errorf("the page opened %s event streams", streams)
	}
}

// TestPageFollowsAnAddressThatChangesAsItAppears changes the address before the browser has painted the first view.
func TestPageFollowsAnAddressThatChangesAsItAppears(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	p := open(t, startBrowser(t), "about:blank")
	p.run(chromedp.ActionFunc(func(ctx context.Context) error {
		_, err := page.AddScriptToEvaluateOnNewDocument(`new MutationObserver((_, observer) => {
			if (!document.querySelector("main")) return
			observer.disconnect()
			location.hash = "#/lock/orders/42"
		}).observe(document, {childList: true, subtree: true})`).Do(ctx)
		return err
	}), chromedp.Navigate(viewOf(c.Members[0], "#/")))
	p.wait("orders/42", "Nobody holds it")
}

// metric returns the value of a member's metric.
func metric(t *testing.T, m *clustertest.Member, name string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, m.URL()+"/metrics", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return value
		}
	}
	return ""
}

// TestLongQueueStaysFast shows a queue of 10,000 waiters.
func TestLongQueueStaysFast(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-waiters", "20000"}})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	const waiters = 10_000
	enqueue(t, client, "orders/42", "holder")
	var next atomic.Int64
	group, ctx := errgroup.WithContext(t.Context())
	for range 64 {
		group.Go(func() error {
			for n := next.Add(1); n <= waiters; n = next.Add(1) {
				if _, err := client.Enqueue(ctx, "orders/42", clustertest.Acquire{TTL: ttl, Owner: fmt.Sprint("client ", n)}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/lock/orders/42"))
	p.run(performance.Enable().WithTimeDomain(performance.EnableTimeDomainThreadTicks), chromedp.Reload())
	p.wait("10,000 clients wait", "The first 50 of 10,000 waiting clients")
	var metrics []*performance.Metric
	p.run(chromedp.ActionFunc(func(ctx context.Context) (err error) {
		metrics, err = performance.GetMetrics().Do(ctx)
		return err
	}))
	for _, m := range metrics {
		if m.Name == "ScriptDuration" {
			t.Logf("scripts needed %.0f ms of CPU time", m.Value*1000)
		}
	}
	p.click("Show more")
	p.wait("The first 250 of 10,000 waiting clients")
	p.click("Show more")
	p.wait("The first 999 of 10,000 waiting clients", "The API lists no more.")
	if rows := evaluate[int](p, `document.querySelectorAll("tr").length`); rows > 1100 {
		t.Errorf("the page has %d rows", rows)
	}
}

// TestClientsTextsAreNotMarkup gives each text that a client chooses a value that would run a script as HTML.
func TestClientsTextsAreNotMarkup(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	const evil = `<img src=x onerror=alert(1)>`
	var hold clustertest.Hold
	for range 2 { // a holder and a waiter
		body := map[string]any{"owner": evil, "reason": evil, "ttl": ttl.String(), "metadata": map[string]string{evil: evil}, "labels": map[string]string{evil: evil}}
		if err := client.Do(t.Context(), "POST", "/v1/locks/"+evilName+"/enqueue", body, 0, &hold); err != nil {
			t.Fatal(err)
		}
	}
	send(t, client, "POST", "/v1/elections/election/enqueue", map[string]any{"value": evil, "ttl": ttl.String()})
	send(t, client, "POST", "/v1/semaphores/semaphore/enqueue?limit=1&ttl=30m&owner="+evilName, nil)
	send(t, client, "PUT", "/v1/barriers/barrier?owner="+evilName, nil)
	send(t, client, "POST", "/v1/double-barriers/double/enter?count=1&ttl=30m&owner="+evilName, nil)
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	for _, hash := range []string{
		"#/", "#/locks", "#/lock/" + evilName, "#/election/" + evilName, "#/session/" + hold.Session, "#/find/%3Cimg", "#/locks/%3Cimg", "#/names?owner=%3Cimg",
		"#/elections", "#/election/election", "#/semaphore/semaphore", "#/barriers", "#/barrier/barrier", "#/barrier/double",
	} {
		p.goTo(hash)
		p.wait("<img src=x onerror=alert(1)>")
		if images := evaluate[int](p, `document.querySelectorAll("main img, main script").length`); images != 0 {
			t.Errorf("%s has %d images or scripts from the texts of clients", hash, images)
		}
	}
}

// evilName is the name <img src=x onerror=alert(1)> in a path.
const evilName = "%3Cimg%20src=x%20onerror=alert(1)%3E"
