package sdk

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// serveData makes the fake members store values. They date grants and writes by the bubble's clock plus *offset.
func serveData(f *fakeCluster, offset *time.Duration) {
	values := map[string]wire.Frame{}
	f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
		now := time.Now().Add(*offset).UnixMilli()
		answer := values[r.Name]
		switch r.Kind {
		case wire.Acquire:
			answer = *s.executeLocked(r) // it can be repeated
			answer.Kind, answer.SinceMS = wire.OK, now
		case wire.PutValue:
			answer = wire.Frame{Kind: wire.OK, Data: append([]byte{}, r.Data...), TimeMS: now}
			values[r.Name] = answer
		case wire.GetValue:
			if answer.Kind == 0 {
				answer = wire.Frame{Kind: wire.Error, Code: wire.CodeNoValue}
			}
		default:
			return true
		}
		answer.ID = r.ID
		s.sendLocked(&answer)
		return false
	}
}

func TestOnceFollowsTheLeadersClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, test := range []struct {
		name          string
		gap           time.Duration
		first, second time.Duration // by how much the leader's clock is ahead of the client's at each call
		runsAgain     bool
	}{
		{"a gap from a clock that was a year ahead does not count", time.Hour, year, 0, true},
		{"a gap from a clock that was an hour ahead does not stop a frequent job", 30 * time.Second, time.Hour, 0, true},
		{"a short gap counts if the next leader is minutes behind", time.Second, 0, -4 * time.Minute, false},
		{"a long gap counts if the next leader is hours behind", 12 * time.Hour, 0, -11 * time.Hour, false},
		{"a client that is a year ahead does not run early", time.Hour, -year, -year, false},
		{"a client that is a year behind does not skip", time.Hour, year, year + time.Hour, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, offset := newFakeCluster(fakeTTL), test.first
				serveData(f, &offset)
				c := f.client(t)
				wantRun := func(call string, want bool) {
					t.Helper()
					ran, err := c.Once(t.Context(), "job", test.gap, func(context.Context, Token) error { return nil })
					if ran != want || err != nil {
						t.Errorf("the %s Once = %v, %v; want %v, nil", call, ran, err, want)
					}
				}
				wantRun("first", true)
				f.locked(func() { offset = test.second })
				wantRun("second", test.runsAgain)
				wantRun("third", false)
			})
		})
	}
}

func TestOnceDoesNotCountARunThatIsCancelledBeforeItBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		serveData(f, new(time.Duration))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		serve, gap := f.afterRequest, ""
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			switch {
			case r.Kind == wire.GetValue && r.Name == "job/last-run":
				cancel()
			case r.Kind == wire.PutValue && r.Name == "job/not-before":
				gap = string(r.Data)
			}
			return serve(s, r)
		}
		ran, err := f.client(t).Once(ctx, "job", time.Hour, func(context.Context, Token) error { return nil })
		wantError(t, "Once", err, context.Canceled)
		if _, queued := f.queue("job"); ran || queued != 0 || gap != "0" {
			t.Errorf("ran = %v, %d clients have the lock, and the gap ends at %q; want false, 0 and 0", ran, queued, gap)
		}
	})
}

// The leader may have forgotten the job by then, and the record of its next run could have the expected version.
func TestTheEndOfARunLongAfterItsGapNeedsTheHoldIfTheJobIsToBeForgotten(t *testing.T) {
	for took, wantGuard := range map[time.Duration]bool{time.Minute: false, 7 * time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			serveData(f, new(time.Duration))
			serve, guarded := f.afterRequest, false
			f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.PutValue {
					guarded = r.Lock != ""
				}
				return serve(s, r)
			}
			ran, err := f.client(t).Once(t.Context(), "job", time.Second, func(context.Context, Token) error {
				time.Sleep(took)
				return nil
			}, WithForget())
			if !ran || err != nil || guarded != wantGuard {
				t.Errorf("after %v, Once = %v, %v, and its last write is guarded: %v", took, ran, err, guarded)
			}
		})
	}
}

// Another client can run the job between a client's first look at the gap and its grant, or after it has lost its hold.
func TestGapIsCheckedAndStoredUnderTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		serveData(f, new(time.Duration))
		serve := f.afterRequest
		f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
			switch isFree := len(f.queues["job"]) == 0; {
			case r.Kind == wire.GetValue && isFree:
				s.sendLocked(&wire.Frame{Kind: wire.Error, ID: r.ID, Code: wire.CodeNoValue})
				return false
			case r.Kind == wire.PutValue && (r.Lock != "job" || r.Token != f.token):
				t.Errorf("the write of %s does not depend on the hold", r.Name)
			}
			return serve(s, r)
		}
		m := f.client(t).Mutex("job")
		wantError(t, "the first TryLockOnce", errorOf(m.TryLockOnce(t.Context(), time.Hour)), nil)
		wantError(t, "Unlock", m.Unlock(t.Context()), nil)
		wantError(t, "the second TryLockOnce", errorOf(m.TryLockOnce(t.Context(), time.Hour)), ErrTooSoon)
	})
}
