package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

func TestReadSlotsLimitLongReads(t *testing.T) {
	a := &API{readSlots: make(chan struct{}, 1)}
	local := lock.Read{}
	release, err := a.acquireReadSlot(t.Context(), maxShortPage+1, &local)
	if err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.acquireReadSlot(ended, maxShortPage+1, &local); !errors.Is(err, store.ErrBusy) {
		t.Errorf("second long read with an ended context: %v; want %v", err, store.ErrBusy)
	}
	if short, err := a.acquireReadSlot(ended, maxShortPage, &local); err != nil {
		t.Errorf("short read during a long one: %v; want no wait", err)
	} else {
		short()
	}
	release()
	release, err = a.acquireReadSlot(t.Context(), maxShortPage+1, &local)
	if err != nil {
		t.Errorf("long read after the first one: %v", err)
	} else {
		release()
	}
}

func TestRoutesWithLongListsNeedAReadSlot(t *testing.T) {
	b := newFixture()
	a := b.start(t)
	for len(a.readSlots) < cap(a.readSlots) {
		a.readSlots <- struct{}{}
	}
	for _, path := range longReads {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		w := httptest.NewRecorder()
		a.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path+"?limit=101", http.NoBody))
		if w.Code != http.StatusTooManyRequests {
			t.Errorf("GET %s without a free slot: status %d; want %d", path, w.Code, http.StatusTooManyRequests)
		}
	}
}

// longReads are the routes that can return long lists.
var longReads = []string{"/v1/sessions", "/v1/locks", "/v1/locks/a", "/v1/semaphores/a", "/v1/double-barriers/a", "/v1/deadlocks", "/v1/history/a", "/v1/sessions/0000000000000007/holds"}

// A slotWatcher records how many read slots are in use while a response is written.
type slotWatcher struct {
	http.ResponseWriter
	readSlots chan struct{}
	maxTaken  int
}

func (w *slotWatcher) Write(b []byte) (int, error) {
	w.maxTaken = max(w.maxTaken, len(w.readSlots))
	return w.ResponseWriter.Write(b)
}

// A client that reads its response slowly must not keep a read slot.
func TestReadSlotIsReleasedBeforeTheResponseIsSent(t *testing.T) {
	b := newFixture()
	a := b.start(t)
	for _, path := range longReads {
		for _, fail := range []error{nil, store.ErrUnavailable} {
			b.sessions.fail, b.locks.fail, b.barriers.fail = fail, fail, fail
			w := &slotWatcher{ResponseWriter: httptest.NewRecorder(), readSlots: a.readSlots}
			a.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path+"?limit=101", http.NoBody))
			if w.maxTaken > 0 || len(a.readSlots) > 0 {
				t.Errorf("GET %s, error %v: %d slots in use while the response was sent, %d afterwards; want 0", path, fail, w.maxTaken, len(a.readSlots))
			}
		}
	}
}
