package sidecar

import (
	"math"
	"strings"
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
		cfg.Limits.MaxHolds, cfg.Claims = tt.maxHolds, make([]Claim, tt.claims)
		n := must(newNotifier(&cfg, func(Event) {}))
		stream, _, _ := n.subscribe()
		for range tt.stream {
			n.publish(Event{Event: Jeopardy})
		}
		if stream.open.Err() != nil {
			t.Errorf("%+v: the stream is closed", tt)
		}
		unblocked, handled := make(chan struct{}), 0
		n.addSink(func(Event) {
			<-unblocked
			handled++
		}, func() {})
		for range tt.sink {
			n.publish(Event{Event: Lost})
		}
		close(unblocked)
		n.close(t.Context())
		if handled != tt.sink || n.dropped.Load() != 0 {
			t.Errorf("%+v: %d events were handled, and %d dropped", tt, handled, n.dropped.Load())
		}
	}
}
