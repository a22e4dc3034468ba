//go:build linux

package consoletest

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestLongestWaitsHaveLocksAndSemaphores lets clients wait for a lock, for a semaphore of the same name, and for another lock.
func TestLongestWaitsHaveLocksAndSemaphores(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for i, path := range []string{"locks/z/enqueue?", "semaphores/z/enqueue?limit=2&permits=2&", "locks/a/enqueue?"} {
		for _, owner := range []string{"holder", "waiter"} {
			send(t, client, "POST", fmt.Sprintf("/v1/%sttl=30m&owner=%s%d", path, owner, i), nil)
		}
		clustertest.Sleep(t, 2*time.Millisecond) // waits are compared in milliseconds
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	p.waitMatch("tbody", `(?s)^z\s.*holder0\s+waiter0\s+1\s+z\s.*1 client \(2 of 2 permits\)\s+waiter1\s+1\s+a\s.*holder2\s+waiter2\s+1\s*$`)
	// Not with the mouse: the facts and charts above the table load by themselves, and move it.
	p.run(chromedp.Evaluate(`document.querySelector("tbody tr:nth-child(2) th a").click()`, nil))
	p.wait("2 of 2 permits in use by 1 client")
	p.goTo("#/semaphores")
	p.click("Longest waits")
	p.waitMatch("thead", `Longest wait\s*$`)
}

// TestNoticeHasOnlyTheDurationOfItsText shows a hold that began long before a member noticed it.
func TestNoticeHasOnlyTheDurationOfItsText(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	since := time.Now().Add(-time.Minute)
	console := withAnswer(t, c.Members[0], "/v1/notices", http.StatusOK, map[string]any{"notices": []notice.Notice{
		{Kind: notice.HoldLong, Since: since, Text: "ann has held a for 9m."},
		{Kind: notice.HoldLong, Since: since.Add(time.Second), Ended: time.Now(), Text: "bob has held b for 8m."},
	}})
	p := open(t, startBrowser(t), console)
	p.waitMatch(".notices", `^ann has held a for 9m\.\s+Noticed at [-\d :]+\s+`+
		`bob has held b for 8m\.\s+Noticed at [-\d :]+, ended at [-\d :]+$`)
}

// TestPhoneShowsTheQueueOnItsFirstScreen opens a lock and an election, whose holder has many details.
func TestPhoneShowsTheQueueOnItsFirstScreen(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	for _, owner := range []string{"ann", "bob"} {
		send(t, client, "POST", "/v1/locks/orders/42/enqueue?ttl=30m&reason=refund&owner="+owner, nil)
	}
	const height = 844
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	p.run(chromedp.EmulateViewport(390, height))
	for _, hash := range []string{"#/lock/orders/42", "#/election/orders/42"} {
		p.goTo(hash)
		p.waitMatch("main dl", `^reason\s+refund\s+address\s+\S+\s+keepalive\s+[^\n]+$`)
		if bottom := evaluate[float64](p, `document.querySelector("tbody tr").getBoundingClientRect().bottom`); bottom > height {
			t.Errorf("%s: the first waiter ends at %.0f pixels, on a screen of %d", hash, bottom, height)
		}
		p.click("All details")
		p.waitMatch("main dl", `(?s)^owner\s+ann.*\stoken\s`)
	}
}
