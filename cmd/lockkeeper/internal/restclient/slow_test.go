package restclient

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A lateTransport delays each answer.
type lateTransport struct {
	member inMemory
	delay  time.Duration
}

func (l lateTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.member.RoundTrip(r)
	if !clock.Sleep(r.Context(), l.delay) {
		return nil, r.Context().Err()
	}
	return response, err
}

func TestPersistKeepsAWaitWhileAllAnswersAreLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var acquires atomic.Int64
		c := newTestClient(t, "http://127.0.0.1:1")
		c.http.Transport = lateTransport{delay: 3 * time.Second, member: func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				acquires.Add(1)
				clock.Sleep(r.Context(), time.Minute)
			}
			fmt.Fprint(w, `{}`)
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		err := c.Persist(ctx, http.MethodPost, "/v1/locks/x/acquire", nil, &struct{}{})
		if err != nil || acquires.Load() != 1 {
			t.Errorf("Persist = %v after %d acquires; want success after one", err, acquires.Load())
		}
	})
}
