package sdk

import (
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestUnreportedLossEndsTheHoldWithinOneTTL(t *testing.T) {
	for after := time.Duration(0); after <= 2*fakeTTL; after += fakeTTL / 7 {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			var log strings.Builder
			c := f.client(t, WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))))
			kept, lost := lock(t, c.Mutex("kept")), lock(t, c.Mutex("lost"))
			time.Sleep(after)
			f.forceRelease("lost", false)
			time.Sleep(fakeTTL * 5 / 6)
			synctest.Wait()
			if e, ok := errors.AsType[*LostError](lost.Err()); !ok || e.Cause != CauseUnknown {
				t.Errorf("a loss after %v: Err() = %v; want the cause unknown", after, lost.Err())
			}
			wantState(t, kept, Held)
			if n := strings.Count(log.String(), "lock=lost"); n != 1 {
				t.Errorf("%d errors name the lock; want 1:\n%s", n, &log)
			}
		})
	}
}

// The sidecar's holds are adopted, and their releases go over REST.
func TestAdoptedHoldWarnsOnlyOfAReportedLoss(t *testing.T) {
	for _, reported := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			var log strings.Builder
			h := lock(t, f.client(t, WithLogger(slog.New(slog.NewTextHandler(&log, nil)))).Mutex("x"))
			h.Orphan()
			adopted, err := h.Session().Adopt(t.Context(), "x", h.Token(), 0)
			if err != nil {
				t.Fatal(err)
			}
			f.forceRelease("x", reported)
			time.Sleep(fakeTTL)
			synctest.Wait()
			wantState(t, adopted, Lost)
			if strings.Contains(log.String(), "lock=x") != reported {
				t.Errorf("the loss is reported: %t, but the log is %q", reported, &log)
			}
		})
	}
}

func TestKeepAlivesConfirmManyHoldsInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.maxFrame = 8 << 10
		confirmed := map[string]bool{}
		f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
			if size := len(wire.AppendFrame(nil, r)); size > int(f.maxFrame)/2 {
				t.Errorf("a request has %d bytes", size)
			}
			for _, h := range r.Holds {
				confirmed[h.Name] = true
			}
			return true
		}
		c := f.client(t)
		const holds = 500
		for i := range holds {
			lock(t, c.Mutex(strconv.Itoa(i)))
		}
		time.Sleep(5 * fakeTTL)
		f.locked(func() {
			if len(confirmed) != holds {
				t.Errorf("the client has asked about %d holds; want %d", len(confirmed), holds)
			}
		})
	})
}

func TestOnlyAProvenLossEndsAHoldAtOnceAfterAnAttach(t *testing.T) {
	for _, proven := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			f.cutsHolds = !proven // the client then asks for each lock
			f.reject = func(r *wire.Frame) *wire.Frame {
				if r.Kind == wire.Queue {
					return &wire.Frame{Code: wire.CodeNotPermitted}
				}
				return nil
			}
			c := f.client(t)
			kept, lost := lock(t, c.Mutex("kept")), lock(t, c.Mutex("lost"))
			f.forceRelease("lost", false)
			f.cut()
			time.Sleep(time.Second) // no keepalive is due yet
			wantState(t, kept, Held)
			if err := lost.Err(); (err != nil) != proven {
				t.Errorf("the loss is proven: %t, but Err() = %v", proven, err)
			}
		})
	}
}
