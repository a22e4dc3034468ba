//go:build linux

package consoletest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestWaitIsNotShownAsAHold restarts the member after bob has got a lock for which he has waited. eve has never waited.
func TestWaitIsNotShownAsAHold(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	ann, bob := enqueue(t, client, "a", "ann"), enqueue(t, client, "a", "bob")
	enqueue(t, client, "b", "eve")
	if _, err := client.Release(t.Context(), "a", ann.Session, ann.Token); err != nil {
		t.Fatal(err)
	}
	m.Stop(t) // after SIGKILL, it may apply the grant again
	m.Restart(t)
	c.WaitReady(t)

	p := open(t, startBrowser(t), viewOf(m, "#/members"))
	for _, tt := range []struct{ hash, selector, want string }{
		{"#/lock/a", ".summary", `bob has held it for at most [\dms ]+\. This member knows only when it joined the queue`},
		{"#/lock/b", ".summary", `eve has held it for [\dms ]+\. Nobody waits`},
		{"#/election/a", "main", `(?s)bob has led for at most .*since\s+[-\d :]+ or later, for at most`},
		{"#/locks", "tbody", `^a\s+bob\s+at most [\dms]+\s+0\s+b\s+eve\s+[\dms]+\s+0`},
		{"#/", "tbody", `^a\s+at most [\dms]+\s+bob\s+0\s+b\s+[\dms]+\s+eve`},
		{"#/session/" + bob.Session, "tbody", `^a\s+holds\s+at most`},
	} {
		p.goTo(tt.hash)
		p.waitMatch(tt.selector, tt.want)
	}
	p.goTo("#/lock/a")
	p.waitMatch(".legend", "wait or hold")

	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"inspect", "a"}, `since: +\S+ or later \(at most [^;]+; this member knows only when the holder joined the queue\)`},
		{[]string{"inspect", "b"}, `since: +\S+ \(\w+\)`},
		{[]string{"locks"}, `a +bob +at most .*\nb +eve +(now|\d)`},
		{[]string{"leader", "a"}, `or later`},
		{[]string{"sessions", "show", bob.Session}, `held +at most`},
		{[]string{"lock", "a", "--try", "--", "true"}, `held by bob for at most`},
		{[]string{"release", "a", "--force"}, `who held it for at most`},
	} {
		if r := c.Run(t, tt.args...); !regexp.MustCompile(tt.want).MatchString(r.Out + r.Err) {
			t.Errorf("%q prints %s%s; want %s", tt.args, r.Out, r.Err, tt.want)
		}
	}
}

// TestAllViewsShowALockDelay lets a leader with a lock-delay expire, and ends the delay on the election's page.
func TestAllViewsShowALockDelay(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-lock-delay", "30m"}})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	send(t, client, "POST", "/v1/elections/scheduler/campaign?ttl=2s&lock_delay=30m&owner=ann", nil)
	send(t, client, "POST", "/v1/elections/scheduler/enqueue?ttl=30m&owner=bob", nil)
	send(t, client, "POST", "/v1/locks/orders/acquire?ttl=2s&lock_delay=30m&owner=ann", nil)
	enqueue(t, client, "orders", "bob")

	const delay = `lock-delay after ann \(until [-\d :]+\)`
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/members"))
	for _, tt := range []struct{ hash, selector, want string }{
		{"#/lock/orders", "main", `(?s)The session of ann expired\. Nobody gets the lock for another \d+m.*Former holder.*lock-delay\s+until`},
		{"#/", "tbody", `^orders\s[\dms\s]+` + delay + `\s+bob\s+1`},
		{"#/locks", "tbody", `^orders\s+` + delay + `\s+–\s+1\s+scheduler\s+` + delay},
		{"#/elections", "tbody", `^scheduler\s+` + delay + `\s+–\s+1\s*$`},
		{"#/names", "tbody", `^orders\s+lock\s+` + delay + ` \(1 waiting\)\s+scheduler\s+election\s+` + delay},
		{"#/names?owner=ann", "tbody", `^orders\s+` + delay + `\s+lock\s`},
		{"#/election/scheduler", ".summary", `Nobody leads during its lock-delay, for another \d+m.* 1 candidate waits`},
	} {
		p.goTo(tt.hash)
		p.waitMatch(tt.selector, tt.want)
	}
	p.click("End the lock-delay")
	p.waitMatch("dialog", `(?s)^End the lock-delay.*bob gets it next`)
	p.fill("reason", "OPS-7"+kb.Enter)
	p.wait("The lock-delay of ann on scheduler has ended.", "bob has led")
}

// TestPagesClaimNothingThatIsNotRecorded opens a closed barrier, whose waiters are not recorded, and an unknown semaphore.
func TestPagesClaimNothingThatIsNotRecorded(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	send(t, client, "PUT", "/v1/barriers/deploys?owner=ann", nil)
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/barrier/deploys"))
	p.wait("Clients that wait at a barrier are not recorded, so this page cannot show whether any do.")
	if out := c.MustRun(t, "inspect", "deploys"); !strings.Contains(out, "a barrier does not record them") {
		t.Errorf("inspect says nothing about the waiters:\n%s", out)
	}
	p.goTo("#/semaphore/misspelt")
	p.wait("There is no such semaphore")
	p.waitGone("All permits are free", "Nobody waits")
}
