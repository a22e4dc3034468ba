//go:build linux

package consoletest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestReservationShowsItsEndAndIsNeverLate gives the page a session whose last renewal was 50 minutes ago.
func TestReservationShowsItsEndAndIsNeverLate(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	c.MustRun(t, "acquire", "staging", "--ttl", "1h", "--owner", "<b>ci</b>", "--timeout", "1m")
	console := withAnswer(t, c.Members[0], "/v1/sessions/{id}", http.StatusOK, map[string]any{
		"ttl": "1h", "keepalive_age_ms": 3_000_000, "expires_in_ms": 600_000, "labels": lifetime.Reservation("ci-1"),
	})
	p := open(t, startBrowser(t), console+"#/")
	p.run(chromedp.EmulateViewport(360, 740))
	shows := func(selector, pattern string) {
		t.Helper()
		p.waitMatch(selector, pattern)
		if faults := evaluate[[]string](p, layoutFaults); len(faults) > 0 || strings.Contains(p.text(), " late") {
			t.Errorf("the page calls the holder late, or has the faults %q:\n%s", faults, p.text())
		}
	}
	for _, hash := range []string{"#/", "#/locks", "#/names"} {
		p.goTo(hash)
		shows("tbody", `<b>ci</b>\s+\(reservation until [\d :-]+\)`)
	}
	p.click("staging")
	shows(".summary", `^reservation <b>ci</b> has held it .* reserved until [\d :-]+, unless`)
	shows("main dl", `renewal\s+50m ago`)
	p.click("Force release")
	p.waitMatch("dialog", `(?s)50m ago.*The holder may still be running\. A reservation`)
	p.click("Cancel")
	p.click("<b>ci")
	shows("main", `(?s)reservation It sends no keepalives.*in 10m, without another renewal`)
	p.click("Close the session")
	p.waitMatch("dialog", `The client may still be running\. A reservation`)
}

func TestReservationIsLostWhenTheConsoleClosesItsSession(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	ticket := c.MustRun(t, "acquire", "staging", "--ttl", "1h", "--owner", "pipeline", "--timeout", "1m")
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/lock/staging"), "status of 410")
	p.click("pipeline")
	p.click("Close the session")
	p.waitMatch("dialog", "Its client loses everything")
	p.click("Close the session")
	p.wait("This session has ended")
	if r := c.Run(t, "release", "--ticket", ticket, "--timeout", "1m"); !strings.Contains(r.Err, "session closed by another client") {
		t.Errorf("release --ticket: %+v; want the loss and its reason", r)
	}
}
