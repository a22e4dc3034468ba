package sdk

import (
	"context"
	"fmt"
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
		h, err := m.TryLockOnce(t.Context(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		wantError(t, "Unlock", h.Unlock(t.Context()), nil)
		wantError(t, "the second TryLockOnce", errorOf(m.TryLockOnce(t.Context(), time.Hour)), ErrTooSoon)
	})
}

// jobStarts has a call for each write that a job makes before it has a session, by the name of the value.
var jobStarts = map[string]func(context.Context, *Client) error{
	"expect": func(ctx context.Context, c *Client) error {
		return c.Mutex("job", WithExpect(2*time.Hour)).storeExpectation(ctx)
	},
	"last-check": func(ctx context.Context, c *Client) error {
		if _, ok := c.Mutex("job").leaderTime(ctx); !ok {
			return ErrUnavailable
		}
		return nil
	},
	"last-run": func(ctx context.Context, c *Client) error {
		return c.Mutex("job", WithForget()).RecordFailedStart(ctx, time.Hour, 127)
	},
}

// dialForWrites returns a client of n endpoints, and the attempts of its writes. delay returns the time after which an
// attempt has its answer. The first attempt has the number 1.
func dialForWrites(t *testing.T, n int, delay func(attempt int) time.Duration) (c *Client, attempts func() int) {
	t.Helper()
	f, count := newFakeCluster(DefaultTTL), 0
	f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
		answer := &wire.Frame{Kind: wire.OK, ID: r.ID}
		switch r.Kind {
		case wire.GetValue:
			s.sendLocked(&wire.Frame{Kind: wire.Error, ID: r.ID, Code: wire.CodeNoValue})
		case wire.PutValue:
			count++
			timer := time.AfterFunc(delay(count), func() { f.locked(func() { s.sendLocked(answer) }) })
			t.Cleanup(func() { timer.Stop() })
		default:
			return true
		}
		return false
	}
	var endpoints []string
	for i := range n {
		endpoints = append(endpoints, fmt.Sprint("http://member", i))
	}
	c, err := Dial(t.Context(), endpoints, f.option())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) }) // it holds nothing
	return c, func() (n int) {
		f.locked(func() { n = count })
		return n
	}
}

func TestWritesOfAJobTestTheMember(t *testing.T) {
	slow := func(int) time.Duration { return 6 * time.Second }
	answersOnly := func(n int) func(int) time.Duration {
		return func(attempt int) time.Duration {
			if attempt < n {
				return time.Hour
			}
			return 0
		}
	}
	for _, test := range []struct {
		name                string
		endpoints, attempts int
		delay               func(attempt int) time.Duration
	}{
		{"only the last member reaches the leader", 3, 3, answersOnly(3)},
		{"one endpoint stands for several members", 1, 2, answersOnly(2)},
		{"the last of three slow members has time to answer", 3, 3, slow},
		{"many slow members do not use up the request timeout", 9, 5, slow},
	} {
		for value, start := range jobStarts {
			t.Run(test.name+"/"+value, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, attempts := dialForWrites(t, test.endpoints, test.delay)
					if err := start(t.Context(), c); err != nil || attempts() != test.attempts {
						t.Errorf("got %v after %d attempts; want success after %d", err, attempts(), test.attempts)
					}
				})
			})
		}
	}
}

// The late copy of a program's write could undo its next one, whatever the value is called.
func TestOtherWritesAreNotRepeatedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, attempts := dialForWrites(t, 3, func(int) time.Duration { return 6 * time.Second })
		if _, err := c.Data("job/last-check").Put(t.Context(), nil); err != nil || attempts() != 1 {
			t.Errorf("Put = %v after %d attempts; want success after one", err, attempts())
		}
	})
}
