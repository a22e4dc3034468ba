package sidecar

import (
	"math"
	"strings"
	"syscall"
	"testing"
)

func TestFullQueueDropsLossesLast(t *testing.T) {
	t.Parallel()
	for pushed, want := range map[string]string{
		"lost jeopardy held lost":       "lost held lost",
		"gained held lost lost":         "gained lost lost",
		"lost gained released jeopardy": "lost gained released",
		"lost gained lost lost":         "lost lost lost",
		"jeopardy held jeopardy held":   "held jeopardy held",
	} {
		q := newEventQueue(3)
		for event := range strings.FieldsSeq(pushed) {
			q.pushOrDrop(Event{Event: event})
		}
		var got []string
		for _, e := range q.events {
			got = append(got, e.Event)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("after %q, the queue has %q; want %q", pushed, got, want)
		}
	}
}

func TestBlockedReceiversMissNothingOfABurst(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ maxHolds, claims, stream, sink int }{
		{1, 0, 64, 256}, {1000, 0, 4000, 4000}, {1, 99, 400, 400}, {math.MaxInt, 1, 5000, 5000},
	} {
		cfg := DefaultConfig()
		cfg.Limits.MaxHolds, cfg.Claims, cfg.Notify.Signal = tt.maxHolds, make([]Claim, tt.claims), syscall.SIGTERM
		unblocked, signals := make(chan struct{}), 0
		n := must(newNotifier(&cfg, func(syscall.Signal) error {
			<-unblocked
			signals++
			return nil
		}, func(Event) {}))
		stream, _, _ := n.subscribe()
		for range tt.stream {
			n.publish(Event{Event: Jeopardy})
		}
		if stream.open.Err() != nil {
			t.Errorf("%+v: the stream is closed", tt)
		}
		for range tt.sink {
			n.publish(Event{Event: Lost})
		}
		close(unblocked)
		n.close(t.Context())
		if signals != tt.sink || n.dropped.Load() != 0 {
			t.Errorf("%+v: %d signals were sent, and %d events dropped", tt, signals, n.dropped.Load())
		}
	}
}
