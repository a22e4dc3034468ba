package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestHolderLearnsOfAForcedRelease(t *testing.T) {
	for _, notified := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			h := lock(t, f.client(t).Mutex("x"))
			f.forceRelease("x", notified)
			if !notified {
				f.cut() // the answer to the next attach shows the loss
			}
			<-h.Lost()
			wantState(t, h, Lost)
			lost, ok := errors.AsType[*LostError](context.Cause(h.Context()))
			if !ok || lost.Name != "x" || lost.Token != h.Token() || lost.Whole {
				t.Errorf("the cause is %v", context.Cause(h.Context()))
			}
			if notified && (lost.Cause != CauseForced || lost.Reason != "maintenance") {
				t.Errorf("the cause is %q with reason %q", lost.Cause, lost.Reason)
			}
			if err := h.Session().Err(); err != nil {
				t.Errorf("Err of the session = %v; want nil", err)
			}
		})
	}
}

func TestHoldsAreCheckedOneByOneIfAnAttachHasNoRoomForThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.cutsHolds = true
		c := f.client(t)
		x, y := lock(t, c.Mutex("x")), lock(t, c.Mutex("y"))
		f.forceRelease("x", false)
		f.cut()
		<-x.Lost()
		time.Sleep(time.Second)
		wantState(t, x, Lost)
		wantState(t, y, Held)
		if lost, ok := errors.AsType[*LostError](context.Cause(x.Context())); !ok || lost.Name != "x" || lost.Whole || lost.Cause != CauseUnknown {
			t.Errorf("the cause is %v", context.Cause(x.Context()))
		}
		f.forceRelease("y", false)
		f.cut() // the session holds nothing now, so one answer is enough
		<-y.Lost()
	})
}

func TestLostSessionEndsAllItsHolds(t *testing.T) {
	for _, notified := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			c := f.client(t)
			s, err := c.OpenSession(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			x, y := lock(t, s.Mutex("x")), lock(t, s.Mutex("y"))
			f.endSessions(notified)
			if !notified {
				f.cut()
			}
			<-s.Lost()
			for _, h := range []*Hold{x, y} {
				<-h.Context().Done()
				wantState(t, h, Lost)
				wantError(t, "cause", context.Cause(h.Context()), ErrSessionLost)
			}
			_, err = s.Mutex("z").Lock(t.Context())
			wantError(t, "Lock in a lost session", err, ErrSessionLost)
			wantError(t, "Close of a lost session", s.Close(t.Context()), ErrSessionLost)
		})
	}
}

// A member replaces a grant that a loss has overtaken, but not the answer to the QUEUE of Adopt.
func TestAdoptFailsWhenALossOvertakesItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			if r.Kind == wire.Queue {
				s.sendLocked(&wire.Frame{Kind: wire.HoldLost, Session: r.Session, Name: r.Name, Token: r.Token, Cause: "forced"})
			}
			return true
		}
		h := lock(t, f.client(t).Mutex("x"))
		h.Orphan()
		_, err := h.Session().Adopt(t.Context(), "x", h.Token(), 0)
		wantError(t, "Adopt", err, ErrLost)
	})
}

func TestWaiterQueuesAgainWhenTheDefaultSessionIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		a, b := f.client(t), f.client(t)
		h := lock(t, a.Mutex("x"))
		got := make(chan *Hold)
		go func() { got <- lock(t, b.Mutex("x")) }()
		synctest.Wait()
		f.endSessions(true)
		next := <-got
		synctest.Wait() // until a has read its notification, too
		wantState(t, h, Lost)
		wantState(t, next, Held)
	})
}

func TestSessionEndsWhenTheAnswerToAKeepAliveListsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			if r.Kind == wire.Touch {
				s.sendLocked(&wire.Frame{Kind: wire.OK, ID: r.ID, Lost: []wire.Lost{{Session: f.lastID, Cause: "closed"}}})
			}
			return r.Kind != wire.Touch
		}
		h := lock(t, f.client(t).Mutex("x"))
		time.Sleep(fakeTTL / 2)
		wantState(t, h, Lost)
	})
}

func TestContextOfDoEndsWithItsHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		err := f.client(t).Do(t.Context(), "x", func(ctx context.Context, _ Token) error {
			f.forceRelease("x", true)
			synctest.Wait()
			wantError(t, "the cause of the context", context.Cause(ctx), ErrLost)
			return nil
		})
		wantError(t, "Do", err, ErrLost)
	})
}
