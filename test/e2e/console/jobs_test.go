//go:build linux

package consoletest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// storeRun writes the values of a run that began 90 minutes ago, with a gap of six hours.
func storeRun(t *testing.T, client *sdk.Client, name, host, result string) error {
	start := time.Now().Add(-90 * time.Minute)
	r := job.Record{Token: 1, Host: host, Result: result, StartMS: start.UnixMilli(), EndMS: start.UnixMilli()}
	r.NotBeforeMS = start.Add(6 * time.Hour).UnixMilli()
	if result == job.Succeeded {
		r.LastSuccessMS = r.EndMS
	}
	record, err := json.Marshal(r)
	if err == nil {
		_, err = client.Data(name+job.NotBefore).Put(t.Context(), []byte(strconv.FormatInt(r.NotBeforeMS, 10)))
	}
	if err == nil {
		_, err = client.Data(name+job.LastRun).Put(t.Context(), record)
	}
	return err
}

// TestJobsAreListedFoundAndReported follows a failed and an overdue job from their notices to the list and to their pages.
func TestJobsAreListedFoundAndReported(t *testing.T) {
	t.Parallel()
	const evil = `<img src=x onerror=alert(1)>`
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := dial(t, c, "cron@a1")
	var group errgroup.Group
	group.SetLimit(16)
	for i := range 110 {
		group.Go(func() error { return storeRun(t, client, fmt.Sprintf("invoices/%03d", i), "web-1", job.Succeeded) })
	}
	group.Go(func() error { return storeRun(t, client, "x"+evil+"?#%", evil+strings.Repeat("h", 300), job.Hung) })
	group.Go(func() error { // a job that has never run
		_, err := client.Data("zone/report"+job.Expect).Put(t.Context(), []byte(`{"expect_ms":1000}`))
		return err
	})
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}

	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	p.wait("1 job failed", "1 job recorded no success", "2 of 112 jobs are troubled.")
	p.click("zone/report")
	p.waitMatch("main .summary", `^overdue A success is expected every 1s\. No success is recorded\.$`)
	p.waitMatch("main section", `result\s+overdue unknown\s+expected\s+a success every 1s`)
	if text := p.text(); strings.Contains(text, "What blocks it") {
		t.Errorf("the page takes a notice about jobs for a blocker:\n%s", text)
	}
	p.goTo("#/")
	p.click("all jobs")
	p.waitMatch("caption", `^112 jobs, 2 troubled; the first 100 on this page$`)
	p.waitMatch("tbody", `(?s)^x<img src=x onerror=alert\(1\)>\?#%\s+hung\s+<img src=x[^\n]*\s+none\s+in 4h \d+m\s+–\s+`+
		`zone/report\s+overdue\s+unknown\s+–\s+none\s+–\s+every 1s\s+invoices/000\s+succeeded\s+web-1\s+1h 3\dm ago\s+in 4h \d+m\s`)
	for _, width := range []int64{360, 900} {
		p.run(chromedp.EmulateViewport(width, 900))
		if faults := append(evaluate[[]string](p, layoutFaults), evaluate[[]string](p, lowContrast)...); len(faults) > 0 {
			t.Errorf("the jobs at %d pixels: %q", width, faults)
		}
		p.waitMatch("tbody tr:nth-child(3)", `(?s)succeeded.*ago.*in 4h`)
	}
	p.checkNames("#/jobs")
	p.click("x<img")
	p.waitMatch("main section", `result\s+hung\s+host\s+<img src=x`)

	p.goTo("#/jobs")
	p.click("Next page")
	p.waitMatch("caption", `^12 jobs on this page$`)
	p.fill("contains", "S/10"+kb.Enter)
	p.waitMatch("caption", `^10 jobs, none troubled$`)

	p.fill("text", "WEB-1"+kb.Enter)
	p.wait("Jobs by host", "20 of 110 jobs")
	p.click("Show all")
	p.wait("110 jobs, none troubled")
	p.goTo("#/find/ces/042") // the only result opens at once
	p.waitMatch("h1", `^invoices/042 job$`)
}

// TestAccountSeesItsOwnJobsAndShare logs in with an account that may not read the notice about all failed jobs, and then as an admin.
func TestAccountSeesItsOwnJobsAndShare(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-sessions", "20", "--account-share", "50%"}})
	m := c.Members[0]
	admin := []string{"--endpoints", "unix:" + filepath.Join(m.DataDir, "admin.sock")}
	create := func(name, role string) string {
		return strings.TrimSpace(c.MustRun(t, append([]string{"account", "create", name, "--role", role, "--names", name}, admin...)...))
	}
	billing, root := create("billing", "user"), create("root", "admin")
	client := dial(t, c, "cron@a1")
	for _, name := range []string{"billing/invoices", "stock/count"} {
		if err := storeRun(t, client, name, "web-1", job.Failed); err != nil {
			t.Fatal(err)
		}
	}
	if err := client.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.Stop(t)
	m.AddFlags("--require-account")
	m.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member is ready", func() bool {
		return c.Run(t, append([]string{"health", "--ready"}, admin...)...).Code == 0
	})

	p := open(t, startBrowser(t), viewOf(m, "#/"), "status of 401")
	p.fill("secret", billing+kb.Enter)
	p.wait("1 of 1 job is troubled.")
	p.run(chromedp.Evaluate(`for (let i = 0; i < 9; i++) fetch("../v1/sessions?ttl=30m", {method: "POST"})`, nil))
	p.waitMatch(".notices", `(?s)The account billing uses \d+% of its share of the sessions`)
	p.click("Jobs")
	p.wait("1 job, 1 troubled", "billing/invoices", "The list has only the names that your account may read.")
	p.click("Log out")
	p.fill("secret", root+kb.Enter)
	p.wait("2 jobs, 2 troubled")
	p.goTo("#/")
	p.click("accounts")
	p.waitMatch("tbody", `^billing\s+near its share\s`)
}
