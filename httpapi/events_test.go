package httpapi

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"

	"github.com/lockkeeper/lockkeeper/lock"
)

var acquired = lock.Event{
	ID: lock.EventID{Revision: 1042, Index: 1}, Kind: lock.EventAcquired, Name: "orders/42",
	Token: 9, Session: 7, Owner: "ann\nb", Time: noon,
}

const acquiredText = "id: 1042-1\nevent: acquired\ndata: " +
	`{"kind":"acquired","name":"orders/42","token":9,"session":"0000000000000007","owner":"ann\nb","time":"2026-03-04T12:00:00.0000005Z","revision":1042}` + "\n\n"

func TestEventsAreStreamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		a := b.start(t)
		var wg sync.WaitGroup
		ctx, hangUp := context.WithCancel(t.Context())
		rec := inBackground(&wg, a, http.MethodGet, "/v1/events?prefix=ord", ctx)
		b.sub.events <- acquired
		synctest.Wait()
		<-time.After(40 * time.Second) // two heartbeats of fake time
		lost := acquired
		lost.ID, lost.Kind, lost.Cause = lock.EventID{Revision: 1043}, lock.EventLost, "expired"
		b.sub.events <- lost
		synctest.Wait()
		hangUp()
		wg.Wait()

		// A heartbeat: the id after all events of revision 99, and a comment.
		// Each id has the field data, without which npm's eventsource discards it.
		const position = "id: 99-2147483647\nevent: position\ndata\n\n"
		const beat = position + ": still here\n\n"
		text := rec.Body.String()
		if want := "retry: 1000\n\n" + position + acquiredText + beat + beat + "id: 1043-0\nevent: lost\n"; !strings.HasPrefix(text, want) {
			t.Errorf("stream = %q; want it to begin with %q", text, want)
		}
		if got := rec.Header().Get("Content-Type"); got != "text/event-stream" || rec.Header().Get("Lockkeeper-Revision") != "99" {
			t.Errorf("header = %v; want an event stream at revision 99", rec.Header())
		}
		req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/events?prefix=ord", http.NoBody)
		checkResponse(t, req, "", rec.Code, rec.Header(), rec.Body.Bytes())
		select {
		case <-b.sub.closed:
		default:
			t.Error("the subscription is still open")
		}
		if n := a.eventStreams.Load(); n != 0 {
			t.Errorf("%d streams are open; want 0", n)
		}
	})
}

func TestEventsOfAnIntervalAreSentTogether(t *testing.T) {
	const many = 2 * maxCollected / len(acquiredText)
	for _, tt := range []struct {
		name         string
		events       int
		wantedAtOnce int // at least
	}{
		{"few events wait for the interval", 3, 0},
		{"a full buffer does not wait", many, many / 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newFixture()
				b.sub.events = make(chan lock.Event, tt.events+1)
				for range tt.events {
					b.sub.events <- acquired
				}
				var wg sync.WaitGroup
				ctx, hangUp := context.WithCancel(t.Context())
				rec := inBackground(&wg, b.start(t), http.MethodGet, "/v1/events?interval=1s", ctx)
				sentAfter := func(d time.Duration) int {
					<-time.After(d)
					synctest.Wait()
					return strings.Count(rec.Body.String(), acquiredText)
				}
				if n := sentAfter(0); n < tt.wantedAtOnce || tt.wantedAtOnce == 0 && n > 0 {
					t.Errorf("%d events were sent at once; want %d", n, tt.wantedAtOnce)
				}
				b.sub.events <- acquired
				if n := sentAfter(time.Second); n != tt.events+1 {
					t.Errorf("%d events were sent after the interval; want %d", n, tt.events+1)
				}
				hangUp()
				wg.Wait()
			})
		})
	}
}

func TestIntervalOfEventsIsLimited(t *testing.T) {
	for _, interval := range []string{"6s", "1", "-1s"} {
		rec := do(t, newFixture().start(t), http.MethodGet, "/v1/events?interval="+interval, "")
		if rec.Code != http.StatusBadRequest || !strings.Contains(rec.Body.String(), `"field":"interval"`) {
			t.Errorf("interval=%s: %d %s; want 400 with the field's name", interval, rec.Code, rec.Body)
		}
	}
}

func TestEventStreamResumesAfterAnEvent(t *testing.T) {
	tests := []struct {
		name, header, query string
		want                string // the event to resume after
		gone                bool
	}{
		{"without an id", "", "", "", false},
		{"with the header", "7-3", "", "7-3", false},
		{"with the parameter", "", "?last_event_id=8-0", "8-0", false},
		{"header overrides parameter", "7-3", "?last_event_id=2-0", "7-3", false},
		{"events are gone", "7-3", "", "7-3", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := newFixture()
			var subscribed []string
			b.Subscribe = func(_ string, after *lock.EventID) (service.Subscription, error) {
				if after == nil {
					subscribed = append(subscribed, "")
					return b.sub, nil
				}
				subscribed = append(subscribed, after.String())
				if tt.gone {
					return nil, lock.ErrEventsGone
				}
				return b.sub, nil
			}
			b.sub.broken <- errors.New("end of the test")
			var header []string
			if tt.header != "" {
				header = []string{"Last-Event-ID", tt.header}
			}
			rec := do(t, b.start(t), http.MethodGet, "/v1/events"+tt.query, "", header...)
			if subscribed[0] != tt.want {
				t.Errorf("subscribed after %q; want %q", subscribed[0], tt.want)
			}
			gap := strings.Contains(rec.Body.String(), "id: 99-2147483647\nevent: gap\ndata: {\"kind\":\"gap\",\"after\":\"7-3\",")
			if gap != tt.gone || (tt.gone && (len(subscribed) != 2 || subscribed[1] != "")) {
				t.Errorf("stream = %q after subscriptions %q; want a gap: %v", rec.Body, subscribed, tt.gone)
			}
		})
	}
}

func TestShutdownEndsEventStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture()
		b.Limits.MaxEventStreams = 1
		a := b.start(t)
		var wg sync.WaitGroup
		inBackground(&wg, a, http.MethodGet, "/v1/events", t.Context())
		wantProblem(t, do(t, a, http.MethodGet, "/v1/events", ""), http.StatusTooManyRequests, "too_many_streams")
		a.startShutdown()
		wg.Wait()
		wantProblem(t, do(t, a, http.MethodGet, "/v1/events", ""), http.StatusServiceUnavailable, "shutting_down")
	})
}

func TestSubscriberReturnsNilWithAnError(t *testing.T) {
	subscribe := service.Subscriber(func(string, *lock.EventID) (*fakeSubscription, error) { return nil, lock.ErrEventsGone })
	if s, err := subscribe("", nil); s != nil || !errors.Is(err, lock.ErrEventsGone) {
		t.Errorf("subscribe = %v, %v; want nil and the error", s, err)
	}
}

// A browser reconnects with the last id that it received. So the stream must send an id before the first
// event.
func TestEventStreamCanBeResumedBeforeItsFirstEvent(t *testing.T) {
	a, _ := newMemberAPI(t)
	server := httptest.NewServer(a.Handler())
	defer server.Close()
	// read opens the stream and returns the rest of the first line with the prefix begins. It stops after
	// the first event.
	read := func(begins, lastID string) string {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/v1/events?prefix=orders/", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		if lastID != "" {
			req.Header.Set("Last-Event-ID", lastID)
		}
		resp, err := server.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		for blocks := 0; blocks < 2 && lines.Scan(); {
			if text, ok := strings.CutPrefix(lines.Text(), begins); ok {
				return text
			}
			if lines.Text() == "" {
				blocks++
			}
		}
		return ""
	}
	wantFields(t, do(t, a, http.MethodPost, "/v1/locks/orders/1/acquire", ""), http.StatusOK, nil)
	id := read("id: ", "")
	if id == "" {
		t.Fatal("the stream does not begin with an id")
	}
	wantFields(t, do(t, a, http.MethodPost, "/v1/locks/orders/2/acquire", ""), http.StatusOK, nil)
	if data := read("data: ", id); !strings.Contains(data, `"name":"orders/2"`) {
		t.Errorf("first event after %s = %q; want that of orders/2", id, data)
	}
}
