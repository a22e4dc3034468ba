//go:build linux

package consoletest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// dial returns a client of the Go SDK, which is closed when the test ends.
func dial(t *testing.T, c *clustertest.Cluster, owner string) *sdk.Client {
	t.Helper()
	client, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithOwner(owner))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close(context.Background()) })
	return client
}

// TestDoubleBarrierIsListedAndShown follows a double barrier from the list to its page, where it opens.
func TestDoubleBarrierIsListedAndShown(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	ann, bob := dial(t, c, "ann@a1"), dial(t, c, "bob@b2")
	if err := bob.DoubleBarrier("warmup", 1).Enter(t.Context()); err != nil {
		t.Fatal(err)
	}
	var entering sync.WaitGroup
	t.Cleanup(entering.Wait) // the test's context ends first
	entered := make(chan error, 1)
	entering.Go(func() { entered <- ann.DoubleBarrier("import/7", 2).Enter(t.Context()) })

	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/locks"))
	p.click("Double barriers")
	p.waitMatch("tbody", `^import/7\s+closed\s+1 of 2\s+warmup\s+open\s+1 of 1\s*$`)
	p.fill("owner", "@a1"+kb.Enter)
	p.waitMatch("caption", "^1 double barrier$")
	p.click("import/7")
	p.wait("1 participant is inside. It opens when 2 have entered.", "ann@a1")
	if text := p.text(); strings.Contains(text, "Clients wait until") || strings.Contains(text, "Open…") {
		t.Errorf("the page takes the double barrier for a barrier that an operator can open:\n%s", text)
	}

	if err := bob.DoubleBarrier("import/7", 2).Enter(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := <-entered; err != nil {
		t.Fatal(err)
	}
	p.waitMatch(".summary", `^open 2 participants are inside\.$`)
}

// TestElectionNamesCandidatesByTheirValues shows a leader without an owner, and more candidates than the page lists.
func TestElectionNamesCandidatesByTheirValues(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := dial(t, c, "ann").Election("scheduler").Campaign(t.Context(), "192.0.2.7:8080"); err != nil {
		t.Fatal(err)
	}
	for i := range 105 {
		send(t, client, "POST", fmt.Sprintf("/v1/elections/scheduler/enqueue?ttl=30m&owner=billing-worker-7d9f8b6c5d-%d@host1.example.com:41877", i), nil)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/elections"))
	p.waitMatch("tbody", `^scheduler\s+192\.0\.2\.7:8080\s`)
	p.click("scheduler")
	p.wait("192.0.2.7:8080 has led for", "105 candidates wait")
	p.waitMatch("caption:not(.heard)", `^The first 100 of 105 waiting candidates$`)

	p.run(chromedp.EmulateViewport(360, 740))
	if lines := evaluate[int](p, `Math.max(...[...document.querySelectorAll("td button")].map(b => (r => (r.selectNodeContents(b), r.getClientRects().length))(new Range())))`); lines != 1 {
		t.Errorf("beside long owners on a phone, the text of a button has %d lines", lines)
	}
}

// TestElectionShowsEachValueOnce shows a candidate with only a value, whose protocol is not recorded, and one with an owner.
func TestElectionShowsEachValueOnce(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for _, query := range []string{"value=a1:80", "value=b2:80", "value=c3:80&owner=eve"} {
		send(t, client, "POST", "/v1/elections/scheduler/enqueue?ttl=30m&"+query, nil)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/election/scheduler"))
	p.waitMatch("tbody", `^b2:80\s[\dms\s]+Remove…\s+eve\s+c3:80\s[\dms\s]+Remove…\s*$`)
	p.goTo("#/lock/scheduler")
	p.waitMatch("main dl", `protocol\s+REST`)
	if text := p.text(); strings.Contains(text, "unknown") {
		t.Errorf("the page shows an unknown protocol:\n%s", text)
	}
	if rows := evaluate[string](p, `document.querySelector("main dl").innerText`); strings.Count(rows, "a1:80") != 1 {
		t.Errorf("the leader's value is repeated:\n%s", rows)
	}
}

// TestElectionOffersNoHandOver checks that the only way to end a term is the forced release, which warns and asks for a reason.
func TestElectionOffersNoHandOver(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for _, value := range []string{"ann", "bob"} {
		send(t, client, "POST", "/v1/elections/scheduler/enqueue?ttl=30m&value="+value, nil)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/election/scheduler"))
	p.wait("1 candidate waits")
	buttons := evaluate[string](p, `[...document.querySelectorAll("main button:not(.unfold)")].map(b => b.innerText).join(" ")`)
	if want := "End the term… Remove…"; buttons != want {
		t.Errorf("the buttons are %q; want %q", buttons, want)
	}
	p.click("End the term")
	p.wait("The holder may still be running", "bob gets it next")
	p.fill("reason", "OPS-7"+kb.Enter)
	p.wait("bob has led", "released by force (OPS-7)")
}

// TestDialogPromisesNoGrantWhileOthersHold releases one of two holders of a semaphore, whose waiter needs both permits.
func TestDialogPromisesNoGrantWhileOthersHold(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for _, query := range []string{"owner=ann&limit=2", "owner=bob", "owner=eve&permits=2"} {
		send(t, client, "POST", "/v1/semaphores/encoders/enqueue?ttl=30m&"+query, nil)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/semaphore/encoders"))
	p.click("Release the permits of ann")
	p.wait("eve is first in the queue.")
	p.fill("reason", "gone"+kb.Enter)
	p.wait("ann no longer holds encoders.", "1 of 2 permits", "1 client waits")
}

// TestLabelsDoNotLookLikeTheMembersRows opens a session whose labels have the names of rows.
func TestLabelsDoNotLookLikeTheMembersRows(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	var hold clustertest.Hold
	body := map[string]any{"ttl": ttl.String(), "labels": map[string]string{"account": "admin", "address": "192.0.2.9:1"}}
	if err := client.Do(t.Context(), "POST", "/v1/locks/orders/42/enqueue", body, 0, &hold); err != nil {
		t.Fatal(err)
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/session/"+hold.Session))
	p.waitMatch("main dl", `(?s)^address\s+127\.0\.0\.1:\d+.*\slabels\s+account=admin\s+address=192\.0\.2\.9:1\s*$`)
}
