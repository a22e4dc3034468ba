package sidecar

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// A connWriter writes a response's body to a connection, without a buffer.
type connWriter struct{ net.Conn }

func (connWriter) Header() http.Header { return http.Header{} }
func (connWriter) WriteHeader(int)     {}
func (connWriter) Flush()              {}

func TestUnreadStreamEndsOnlyAfterItsQueueHasOverflowed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.Limits.MaxHolds = 1
		s := &sidecar{notifier: must(newNotifier(&cfg, func(Event) {}))}
		defer s.notifier.close(t.Context())
		reader, writer := net.Pipe()
		defer reader.Close()
		ended := make(chan time.Time, 1)
		go func() {
			s.serveEvents(connWriter{writer}, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/events", nil))
			ended <- time.Now()
		}()
		for range minStreamQueue + 1 {
			time.Sleep(time.Minute)
			s.notifier.publish(Event{Event: Jeopardy})
		}
		overflow := time.Now()
		if after := (<-ended).Sub(overflow); after != streamGrace {
			t.Errorf("the stream has ended %v after the overflow; want %v", after, streamGrace)
		}
	})
}

func TestIdleStreamOutlastsAShortReadTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		s := &sidecar{notifier: must(newNotifier(&cfg, func(Event) {}))}
		defer s.notifier.close(t.Context())
		reader, writer := net.Pipe()
		defer reader.Close()
		go s.serveEvents(connWriter{writer}, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/events", nil))
		for range 10 {
			must(0, reader.SetReadDeadline(time.Now().Add(3*time.Second)))
			if _, err := reader.Read(make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
		}
	})
}
