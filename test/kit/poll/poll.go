// Package poll waits in tests for a condition that nothing announces.
package poll

import (
	"context"
	"testing"
	"time"
)

// Timeout is how long a test waits for an event that must happen. It only ends tests that hang, and is no requirement
// on speed. If a TTL or another timer could cause the same event, the test must make that timer longer than Timeout.
const Timeout = 2 * time.Minute

// Until calls done at once and then at each interval, until it returns true or ctx ends. It reports whether done
// returned true.
func Until(ctx context.Context, interval time.Duration, done func() bool) bool {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// Require is like [Until], and fails the test after the timeout. The condition completes the message "waiting
// until …", for example "the queue is empty".
func Require(tb testing.TB, interval, timeout time.Duration, condition string, done func() bool) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // the context of tb has ended in a cleanup
	defer cancel()
	if !Until(ctx, interval, done) {
		tb.Fatalf("timed out after %v waiting until %s", timeout, condition)
	}
}
