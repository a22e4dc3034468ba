package store_test

import (
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

const windowMetric = "lockkeeper_store_commit_window_requests"

// The test is not parallel, because its goroutines shrink the windows of all members in this process.
func TestMetricAndLogShowEachChangeOfTheWindow(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const whole, shrunk = 800, 200 // MaxInFlight limits the whole window
	var log quorumtest.LogBuffer
	m := membertest.Start(t, 1, func(c *membertest.Config) {
		c.Store.Window, c.Store.MaxInFlight = 5*shrunk, whole
		c.Store.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})[0]
	checkMetric := func(want float64) {
		t.Helper()
		if got := metric(t, m, windowMetric); got != want {
			t.Errorf("%s = %v; want %v", windowMetric, got, want)
		}
	}
	const message = `level=INFO msg="commit window changed"`
	awaitChange := func(previous, window int) {
		t.Helper()
		line := fmt.Sprintf("%s window=%d previous=%d goroutines=", message, window, previous)
		quorumtest.Eventually(t, "the member logs "+line, func() bool { return strings.Contains(log.String(), line) })
	}
	checkMetric(whole)

	var goroutines sync.WaitGroup
	leave := make(chan struct{})
	dismiss := sync.OnceFunc(func() { close(leave) })
	defer goroutines.Wait()
	defer dismiss()
	for range store.CrowdPerProcessor {
		goroutines.Go(func() { <-leave })
	}
	awaitChange(whole, shrunk)
	checkMetric(shrunk)

	dismiss()
	awaitChange(shrunk, whole)
	checkMetric(whole)
	if n := strings.Count(log.String(), message); n != 2 {
		t.Errorf("the log has %d changes of the window; want 2:\n%s", n, log.String())
	}
}
