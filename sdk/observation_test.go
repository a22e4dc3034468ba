package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// The observation must continue on a new stream even if the client accepts no new requests.
func TestObservationResumesWhenTheRequestLimitIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			if r.Kind != wire.Observe {
				return true
			}
			s.sendLocked(&wire.Frame{Kind: wire.OK, ID: r.ID, TTLMS: time.Hour.Milliseconds()})
			s.sendLocked(&wire.Frame{Kind: wire.Leadership, ID: r.ID, Known: wire.NoLeader})
			return false
		}
		lock(t, f.client(t).Mutex("x"))
		c := f.client(t, WithMaxPending(1))
		o, err := c.Election("e").Observe(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		go func() {
			_, err := c.Mutex("x").Lock(t.Context())
			if err != nil && !errors.Is(err, ErrClosed) && !errors.Is(err, context.Canceled) { // both happen at the end of the test
				t.Error(err)
			}
		}()
		synctest.Wait()
		f.cut()
		synctest.Wait()
		time.Sleep(time.Minute)
		if l, err := o.Next(t.Context()); err != nil || l.State != LeaderNone {
			t.Errorf("Next = %+v, %v", l, err)
		}
	})
}

// A report is valid only for as long as the service has said.
func TestObservationBecomesUnknownWhenTheServiceIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silence = 6 * time.Second
		c := newFakeCluster(fakeTTL).client(t)
		o := newObservation(c, "e")
		o.started(&wire.Frame{TTLMS: silence.Milliseconds()})
		next := func(want LeaderState) {
			t.Helper()
			if l, err := o.Next(t.Context()); err != nil || l.State != want {
				t.Errorf("Next = %+v, %v; want %v", l, err, want)
			}
		}
		push := func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			o.handlePush(&wire.Frame{Known: wire.HasLeader, Contenders: []wire.Contender{{Token: 7}}})
		}
		push()
		next(LeaderKnown)
		time.Sleep(silence - time.Second)
		push() // the same report again
		said := time.Now()
		next(LeaderUnknown)
		if took := time.Since(said); took != silence {
			t.Errorf("unknown after %v without a report; want %v", took, silence)
		}
		push()
		next(LeaderKnown)
	})
}

func TestObservationDoesNotReturnToAnEarlierLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newObservation(newFakeCluster(fakeTTL).client(t), "e")
		o.started(&wire.Frame{TTLMS: time.Hour.Milliseconds()})
		for _, revision := range []int64{8, 7} {
			o.handlePush(&wire.Frame{Revision: revision, Known: wire.HasLeader, Contenders: []wire.Contender{{Token: revision}}})
		}
		if l, err := o.Next(t.Context()); err != nil || l.State != LeaderUnknown {
			t.Errorf("Next = %+v, %v; want an unknown leader", l, err)
		}
	})
}
