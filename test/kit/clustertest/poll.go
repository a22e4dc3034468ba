//go:build linux

package clustertest

import (
	"context"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// WaitTimeout is how long the functions of this package wait before they fail the test. It only ends tests
// that hang: a test that measures the speed of the service needs a limit of its own.
const WaitTimeout = poll.Timeout

const pollInterval = 20 * time.Millisecond

// Poll calls done repeatedly until it returns true or ctx ends, and reports whether it returned true. The
// first call is immediate.
func Poll(ctx context.Context, done func() bool) bool { return PollEvery(ctx, pollInterval, done) }

// PollEvery is like [Poll] with another interval between the calls. A long interval saves CPU time if done is
// expensive or the wait takes seconds.
func PollEvery(ctx context.Context, interval time.Duration, done func() bool) bool {
	return poll.Until(ctx, interval, done)
}

// Eventually waits until done returns true. If that takes longer than the timeout, it fails the test. The
// condition completes the message "waiting until …", for example "the queue is empty".
func Eventually(tb testing.TB, timeout time.Duration, condition string, done func() bool) {
	tb.Helper()
	EventuallyEvery(tb, pollInterval, timeout, condition, done)
}

// EventuallyEvery is like [Eventually] with the interval of [PollEvery].
func EventuallyEvery(tb testing.TB, interval, timeout time.Duration, condition string, done func() bool) {
	tb.Helper()
	poll.Require(tb, interval, timeout, condition, done)
}

// Sleep sleeps for d, or until the test ends. Use it for the duration of a fault, or to show that something
// does not happen.
func Sleep(tb testing.TB, d time.Duration) {
	tb.Helper()
	clock.Sleep(tb.Context(), d)
}
