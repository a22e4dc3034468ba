//go:build linux

package operations

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestManyJobsLeaveNothing runs jobs to forget, half of which fail, and kills the leader. With LK_TEST_JOBS, which
// 'make many-jobs' sets, it runs that many, measures the idle leader and waits the real ten minutes. Without it, it stores
// 300 jobs whose ten minutes are nearly over.
func TestManyJobsLeaveNothing(t *testing.T) {
	const forgetAfter, limit = 10 * time.Minute, 15 * time.Minute
	count, _ := strconv.Atoi(os.Getenv("LK_TEST_JOBS"))
	fullSize, options := count > 0, clustertest.Options{}
	if !fullSize {
		count, options.Flags = 300, []string{"--zookeeper-container-check-interval=1s"}
	}
	c := clustertest.Start(t, 3, options)
	leader := c.WaitLeader(t)
	c.Run(t, "once", "stays", "--gap", "1ms", "--expect", "1s", "--timeout", "30s", "--", "false")
	znodes := func() float64 { return c.Metric(t, leader, "lockkeeper_store_znodes") }
	awaitJobNotices(t, c, leader)
	before, emptyLoad := znodes(), 0.0
	if fullSize {
		emptyLoad = idleLoad(t, c, leader)
	}

	gapsEnd := time.Now().Add(8*time.Second - forgetAfter)
	if fullSize {
		gapsEnd = time.Now().Add(time.Duration(count) * 2 * time.Millisecond) // all at once, if the machine is fast enough
	}
	forEachJob(t, c, count, func(client *sdk.Client, name string, fails bool) error {
		if fullSize {
			return runJob(t.Context(), client, name, max(time.Until(gapsEnd), time.Second), fails)
		}
		return storeJob(t.Context(), client, name, gapsEnd)
	})
	if fullSize {
		gapsEnd = slices.MaxFunc([]time.Time{gapsEnd, time.Now().Add(time.Second)}, time.Time.Compare)
		stored, load := znodes(), idleLoad(t, c, leader)
		t.Logf("the idle leader uses %.1f %% of a core with %v znodes, and %.1f %% with %v", 100*emptyLoad, before, 100*load, stored)
		if load > emptyLoad+0.01 || stored < before+3*float64(count) {
			t.Errorf("want all %d jobs stored, at a cost of less than 1 %% of a core", count)
		}
		awaitJobNotices(t, c, leader)
		clustertest.EventuallyEvery(t, 200*time.Millisecond, time.Until(gapsEnd.Add(limit)), "the leader begins to forget", func() bool {
			return znodes() < stored
		})
	}

	leader.Kill(t)
	leader = c.WaitLeader(t, leader)
	t.Logf("the new leader has %v znodes", znodes())
	awaitJobNotices(t, c, leader)
	clustertest.EventuallyEvery(t, 200*time.Millisecond, time.Until(gapsEnd.Add(limit)), "the tree is as large as before", func() bool {
		return znodes() == before
	})
	t.Logf("the tree has %v znodes again, %v after the last gap", before, time.Since(gapsEnd).Round(time.Second))
}

// awaitJobNotices waits until the member has exactly one active notice of each kind about jobs.
func awaitJobNotices(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) {
	t.Helper()
	for _, kind := range []string{"job_failed", "job_overdue"} {
		clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" has one notice "+kind, func() bool {
			return c.Metric(t, m, fmt.Sprintf("lockkeeper_notice_active{kind=%q}", kind)) == 1 &&
				c.Metric(t, m, fmt.Sprintf("lockkeeper_jobs_troubled{trouble=%q}", kind[len("job_"):])) > 0
		})
	}
}

// idleLoad returns the share of a core that the member uses in the quietest of three periods, which has no checkpoint.
func idleLoad(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) float64 {
	t.Helper()
	const period = 10 * time.Second
	least := math.Inf(1)
	for range 3 {
		before := c.Metric(t, m, "process_cpu_seconds_total")
		clustertest.Sleep(t, period)
		least = min(least, c.Metric(t, m, "process_cpu_seconds_total")-before)
	}
	return least / period.Seconds()
}

func forEachJob(t *testing.T, c *clustertest.Cluster, count int, do func(client *sdk.Client, name string, fails bool) error) {
	t.Helper()
	const workers = 128
	client, err := sdk.Dial(t.Context(), c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	errs := make([]error, workers)
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := w; i < count && errs[w] == nil; i += workers {
				errs[w] = do(client, fmt.Sprintf("orders/%d/mail", i), i%2 == 0)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(append(errs, client.Close(t.Context()))...); err != nil {
		t.Fatal(err)
	}
}

func runJob(ctx context.Context, client *sdk.Client, name string, gap time.Duration, fails bool) error {
	var result error
	if fails {
		result = errors.New("the job fails")
	}
	ran, err := client.Once(ctx, name, gap, func(context.Context, sdk.Token) error { return result }, sdk.WithForget())
	if !ran || !errors.Is(err, result) {
		return errors.Join(fmt.Errorf("job %s: ran is %v", name, ran), err)
	}
	return nil
}

func storeJob(ctx context.Context, client *sdk.Client, name string, gapEnd time.Time) error {
	end := gapEnd.UnixMilli()
	if _, err := client.Data(name+job.NotBefore).Put(ctx, strconv.AppendInt(nil, end, 10)); err != nil {
		return err
	}
	record := job.Record{Token: 7, StartMS: end - 1000, NotBeforeMS: end, Result: job.Failed, Forget: true}
	_, err := client.Data(name+job.LastRun).Put(ctx, record.Encode())
	return err
}
