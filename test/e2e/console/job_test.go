//go:build linux

package consoletest

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestLockShowsTheLastRunOfItsJob follows a job through several runs, without loading the page again.
func TestLockShowsTheLastRunOfItsJob(t *testing.T) {
	t.Parallel()
	const name = "reports/daily"
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := dial(t, c, "report@c3")
	require := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	put := func(key, text string) {
		t.Helper()
		_, err := client.Data(name+"/"+key).Put(t.Context(), []byte(text))
		require(err)
	}
	start := func() *sdk.Run {
		t.Helper()
		put("not-before", "0")
		run, err := client.Mutex(name).StartRun(t.Context(), time.Hour)
		require(err)
		return run
	}
	host, err := os.Hostname()
	require(err)

	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/lock/"+name))
	p.wait("Nobody holds it.")
	if text := p.text(); strings.Contains(text, "Last run") {
		t.Errorf("a lock without a job has a last run:\n%s", text)
	}
	words := strings.NewReplacer(" ", `\s+`, "TIME", `(\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d`, "HOST", regexp.QuoteMeta(host))
	shows := func(text string) {
		t.Helper()
		p.waitMatch("main section", "^"+words.Replace(text)+`\s*$`)
	}
	opens := func(text string) {
		t.Helper()
		p.waitMatch("main .summary", "^"+words.Replace(text))
	}

	run := start()
	shows("Last run result running host HOST start TIME gap ends TIME")
	require(run.Finish(t.Context(), sdk.RunSucceeded, 0), run.Hold().Unlock(t.Context()))
	shows("Last run result succeeded host HOST start TIME end TIME last success TIME gap ends TIME")
	opens("free Nobody holds it.")

	run = start()
	require(run.Finish(t.Context(), sdk.RunFailed, 3), run.Hold().Unlock(t.Context()))
	shows("Last run result failed exit code 3 host HOST start TIME end TIME last success TIME gap ends TIME")
	opens(`failed The last run ended at TIME \(.* ago\) on HOST, with exit code 3. The last success was at TIME`)
	p.wait("Its lock is free.")
	if evaluate[bool](p, `!!document.querySelector("main .badge.ok")`) {
		t.Errorf("the page of a failed job has a green badge:\n%s", p.text())
	}

	run = start()
	opens("earlier run failed The last success was at TIME")
	require(run.Hold().Unlock(t.Context()))
	opens(`died or was cut off The last run started at TIME \(.* ago\) on HOST.`)
	shows("Last run result died or was cut off host HOST start TIME last success TIME gap ends TIME")

	// Any client of the name can write the record.
	run = start()
	put("not-before", "0")
	put("last-run", `{"token":1,"start_ms":1,"result":"hung","host":"<img src=x>`+strings.Repeat("x", 200)+`"}`)
	require(run.Hold().Unlock(t.Context()))
	shows("Last recorded run result hung host <img src=x>x+…? start TIME")
	opens("hung .* on <img src=x>x+…")
	p.run(chromedp.EmulateViewport(360, 740))
	if width := evaluate[int](p, `document.documentElement.scrollWidth`); width > 360 {
		t.Errorf("on a phone, the page is %d pixels wide", width)
	}
}
