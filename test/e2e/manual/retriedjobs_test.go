//go:build linux

package manual

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A supervisor repeats a program until it succeeds, so a skip may count as a success only if the work is done.
func TestRetriedJobsSucceedOnlyWhenTheWorkIsDone(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: withoutExpiry})
	for _, guide := range []example{
		{"docs/programs/sdk.md", "runImport", "import", skips, []edit{
			{`(?s)func runImport(.*})`, "err = func$1(ctx, c)"},
			{`importOrders`, "func(context.Context, sdk.Token) error { return ship() }"},
			{`fmt.Errorf.*`, `errors.New("skipped")`},
			dialGo,
		}},
		{"docs/programs/python.md", "client.last_run", "invoices", skips, []edit{
			{`send_invoices`, "ship"}, prepend("import sys\n"), pythonClient,
		}},
		{"docs/programs/typescript.md", "locks.lastRun", "billing", skips, []edit{{`\bbill\b`, "() => ship()"}, nodeClient}},
	} {
		t.Run(guide.page, func(t *testing.T) {
			t.Parallel()
			first := newRun(t, cluster, guide.programs(t)[0])
			retry := func(want outcome) {
				r := newRun(t, cluster, first.program)
				r.lock = first.lock
				r.start()
				r.want(want)
			}
			request := newPause()
			first.work = func() bool {
				request.wait(first)
				return false
			}
			stopRun{run: first}.startUntil(request)
			retry(outcome{}) // beside a run that can still fail
			close(request.resumed)
			first.want(outcome{worked: 1})
			retry(outcome{worked: 1, succeeded: true})
			retry(outcome{succeeded: true})
		})
	}
}
