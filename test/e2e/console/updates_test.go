//go:build linux

package consoletest

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// becomeVisible lets the page load its data again, as after its tab was hidden.
func (p *tab) becomeVisible() {
	p.Helper()
	p.run(chromedp.Evaluate(`document.dispatchEvent(new Event("visibilitychange"))`, nil))
}

// TestDialogKeepsItsActionWhenTheBarrierChanges closes a barrier that another client has closed meanwhile.
func TestDialogKeepsItsActionWhenTheBarrierChanges(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/barrier/deploys"))
	p.click("Close…")
	p.wait("Clients will wait at")
	if err := client.Do(t.Context(), "PUT", "/v1/barriers/deploys?owner=ann", nil, 0, &struct{}{}); err != nil {
		t.Fatal(err)
	}
	p.becomeVisible()
	p.wait("ann closed it", "Clients will wait at")
	p.fill("owner", "bob")
	p.click("Close the barrier")
	p.until("the dialog has an answer", func() bool { return evaluate[bool](p, `!!document.querySelector("dialog .problem, .outcome .ok")`) })
	var barrier struct{ State string }
	if err := client.Do(t.Context(), "GET", "/v1/barriers/deploys", nil, 0, &barrier); err != nil || barrier.State != "closed" {
		t.Errorf("the barrier is %q, %v; want closed", barrier.State, err)
	}
}

// TestPageSaysWhichDataMayBeOld covers a member that answers only some requests, and one that does not answer.
func TestPageSaysWhichDataMayBeOld(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/session/../snapshot"))
	p.wait("cannot be a name", "The service works")
	p.goTo("#/lock/orders/42")
	p.wait("Nobody holds it")
	p.run(chromedp.Evaluate(`{
		const send = fetch
		window.failing = "notices"
		window.fetch = (path, options) => path.includes(failing) ? Promise.reject(new TypeError()) : send(path, options)
	}`, nil))
	p.becomeVisible()
	p.wait("This member answers only some requests; the rest may be old")
	p.run(chromedp.Evaluate(`failing = "/"`, nil))
	p.becomeVisible()
	p.wait("This member does not answer", "These data are", "but the member's data may be older")
	p.until("the footer counts the age of the view", func() bool {
		var age int
		_, err := fmt.Sscanf(evaluate[string](p, `document.querySelector(".freshness").innerText`), "Loaded %d", &age)
		return err == nil && age >= 3
	})
}

// TestTableWithTheFocusForgetsRows ends most waits of a queue while one of its rows has the focus.
func TestTableWithTheFocusForgetsRows(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	var waiters []clustertest.Hold
	for i := range 200 {
		waiters = append(waiters, enqueue(t, client, "orders/42", fmt.Sprint("client ", i)))
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/lock/orders/42"))
	p.click("Show more")
	p.wait("199 clients wait", "client 199")
	p.run(chromedp.Evaluate(`document.querySelector(".queue tbody button").focus()`, nil))
	for _, w := range waiters[2:] {
		if _, err := client.Release(t.Context(), "orders/42", w.Session, w.Token); err != nil {
			t.Fatal(err)
		}
	}
	p.wait("1 client waits")
	p.waitFocus("Remove client 1 ")
	if gone := evaluate[int](p, `document.querySelectorAll(".queue .gone").length`); gone != 100 {
		t.Errorf("the table has %d rows that are gone; want the 100 next to the focus", gone)
	}
}
