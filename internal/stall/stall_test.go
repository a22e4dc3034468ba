package stall_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/stall"
)

func TestOnlyACheckThatWaitsBeyondTheLimitIsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var log strings.Builder
		calls := 0
		w := stall.Watch{Log: slog.New(slog.NewTextHandler(&log, nil)), Limit: 3 * time.Second, WhileStalled: func() { calls++ }}
		delays, stopped := make(chan time.Duration), make(chan struct{})
		go func() {
			defer close(stopped)
			w.Run(ctx,
				stall.Check{Part: "tree", Wait: func(context.Context) {}},
				stall.Check{Part: "disk", Wait: func(context.Context) { time.Sleep(<-delays) }})
		}()
		stalledAfter := func(d time.Duration) bool {
			time.Sleep(d)
			synctest.Wait()
			return w.Stalled()
		}
		for range 10 {
			delays <- 2900 * time.Millisecond
			if stalledAfter(2800 * time.Millisecond) {
				t.Fatal("a slow part counts as stalled")
			}
		}
		delays <- time.Minute
		if !stalledAfter(3*time.Second) || !stalledAfter(56*time.Second) {
			t.Error("a part that waits beyond the limit does not count as stalled")
		}
		if stalledAfter(time.Second) {
			t.Error("the stall has not ended with the wait")
		}
		cancel()
		close(delays)
		<-stopped
		if calls < 2*56 || calls > 2*58 {
			t.Errorf("WhileStalled was called %d times in 57 s; want two calls a second", calls)
		}
		if text := log.String(); strings.Count(text, "\n") != 2 || strings.Count(text, "part=disk") != 2 {
			t.Errorf("the log has\n%s\nwant one line about the disk at the start of the stall, and one at its end", text)
		}
	})
}
