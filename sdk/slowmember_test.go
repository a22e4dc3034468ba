package sdk

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestTimeoutDoublesOnceUntilAnAnswerIsTimely(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct{ ttl, interval, timeout time.Duration }{
		{2000 * ms, 200 * ms, 500 * ms},
		{2500 * ms, 500 * ms, 500 * ms},
		{3000 * ms, 1000 * ms, 500 * ms},
		{DefaultTTL, 5000 * ms, 2500 * ms},
		{time.Hour, 10_000 * ms, 5000 * ms},
	} {
		p := patience{ttl: tt.ttl}
		want := func(timeout time.Duration) {
			t.Helper()
			if p.interval(false) != tt.interval || p.timeout() != timeout {
				t.Errorf("TTL %v: interval %v, timeout %v; want %v, %v", tt.ttl, p.interval(false), p.timeout(), tt.interval, timeout)
			}
		}
		want(tt.timeout)
		for range 2 {
			p.timedOut()
			p.answered(tt.timeout + ms)
			want(2 * tt.timeout)
		}
		p.answered(tt.timeout - ms)
		want(tt.timeout)
	}
}

// A lateTransport delays each message from the member, except the answer to HELLO.
type lateTransport struct {
	transport
	delay   *atomic.Int64
	greeted bool
}

func (l *lateTransport) Read() ([]byte, error) {
	message, err := l.transport.Read()
	if l.greeted {
		select {
		case <-time.After(time.Duration(l.delay.Load())):
		case <-l.transport.(*fakeStream).closed:
			return nil, ErrClosed
		}
	}
	l.greeted = true
	return message, err
}

// Commands and the sidecar are eager. With the default TTL, they end their work when 5.65 s are left.
func TestLateAnswersLeaveACommandItsGrace(t *testing.T) {
	for _, delay := range []time.Duration{3 * time.Second, 4 * time.Second} {
		for _, roundTripsPerDial := range []int64{0, 2} { // slow members, or a slow network
			t.Run(fmt.Sprintf("%v late, %d times for a dial", delay, roundTripsPerDial), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(DefaultTTL)
					var late, dials atomic.Int64
					c := f.client(t, WithEagerRenewal(), func(cfg *config) {
						cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
							dials.Add(1)
							if err := hang(ctx, time.Duration(roundTripsPerDial*late.Load())); err != nil {
								return nil, err
							}
							s, err := f.dial(ctx, endpoint)
							return &lateTransport{transport: s, delay: &late}, err
						}
					})
					h := lock(t, c.Mutex("a"))
					late.Store(int64(delay))
					for i := range 600 {
						time.Sleep(100 * time.Millisecond)
						if left := time.Until(h.Deadline()); left < 5650*time.Millisecond {
							t.Fatalf("only %v are left", left)
						}
						if i == 100 {
							dials.Store(0)
						}
					}
					if n := dials.Load(); n > 0 {
						t.Errorf("the client has dialled %d times after the first ten seconds", n)
					}
				})
			})
		}
	}
}

// The readiness of commands and the sidecar depends on Endpoint.
func TestEndpointIsEmptyWhileAnAnswerIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSlowMember(wire.Touch)
		c := f.client(t)
		lock(t, c.Mutex("a"))
		at := c.Endpoint()
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		time.Sleep(fakeTTL * 6 / 10)
		if got := c.Endpoint(); got != "" {
			t.Errorf("Endpoint() = %q before the answer; want none", got)
		}
		f.answer(wire.Touch)
		if got := c.Endpoint(); got != at {
			t.Errorf("Endpoint() = %q after the answer; want %q", got, at)
		}
	})
}

func TestOpenSessionOutlastsAMemberThatIsFrozenForItsTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSlowMember(wire.Open)
		c := f.client(t)
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		var thaw sync.WaitGroup
		defer thaw.Wait()
		thaw.Go(func() {
			time.Sleep(fakeTTL)
			f.answer(wire.Open)
			f.locked(func() { clear(f.down) })
		})
		s, err := c.OpenSession(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if left := time.Until(s.Deadline()); left < fakeTTL/2 {
			t.Errorf("the new session has %v left", left)
		}
	})
}

// The warning about another TTL is logged while the client applies the response.
func TestOpenSessionReturnsOnlyWhenItsDeadlineIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *Client
		checked := 0
		check := func(_ []string, a slog.Attr) slog.Attr {
			if a.Key != "granted" {
				return a
			}
			for _, s := range c.sessions {
				checked++
				select {
				case <-s.opened:
					t.Error("OpenSession can return before the session has its deadline")
				default:
				}
			}
			return a
		}
		c = newSlowMember(wire.Touch).client(t, WithLogger(slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: check}))))
		if _, err := c.OpenSession(t.Context(), WithSessionTTL(2*fakeTTL)); err != nil || checked != 1 {
			t.Errorf("OpenSession = %v after %d checks; want one", err, checked)
		}
	})
}

// An overdue attach has all the session's time, unless another connection answers HELLO.
func TestClientAwaitsAnOverdueAttachWhileDialsAreAsSlow(t *testing.T) {
	for _, ttl := range []time.Duration{2 * time.Second, 3 * time.Second, 5 * time.Second, DefaultTTL} {
		for _, eager := range []bool{false, true} {
			t.Run(fmt.Sprintf("TTL %v, eager %v", ttl, eager), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(ttl)
					var late atomic.Int64
					h := lock(t, f.client(t, withLateDials(f, &late), func(cfg *config) { cfg.eager = eager }).Mutex("a"))
					answer := wire.Frame{TTLMS: ttl.Milliseconds(), Total: 1, Names: []string{"a"}}
					answer.Contenders = []wire.Contender{{Token: int64(h.Token())}}
					delay := ttl * 6 / 10
					defer delayAttaches(f, answer, func() time.Duration {
						late.Store(int64(delay))
						return delay
					})()
					f.cut()
					time.Sleep(2 * ttl)
					wantState(t, h, Held)
				})
			})
		}
	}
}

func withLateDials(f *fakeCluster, delay *atomic.Int64) func(*config) {
	return func(cfg *config) {
		cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
			if err := hang(ctx, time.Duration(delay.Load())); err != nil {
				return nil, err
			}
			return f.dial(ctx, endpoint)
		}
	}
}

// Under a flood, all members answer late. The other clients of the overload benchmark have this TTL.
func TestShortTTLOutlastsAnOverload(t *testing.T) {
	const ms = time.Millisecond
	for _, answerTime := range []time.Duration{450 * ms, 600 * ms, 850 * ms} {
		for _, dialTime := range []time.Duration{0, 300 * ms, time.Second} {
			t.Run(fmt.Sprintf("answers take %v, dials %v", answerTime, dialTime), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFakeCluster(2 * time.Second)
					var answers, dials atomic.Int64
					h := lock(t, f.client(t, withLateDials(f, &dials), withLateAnswers(&answers)).Mutex("a"))
					answers.Store(int64(answerTime))
					dials.Store(int64(dialTime))
					time.Sleep(20 * time.Second)
					if err := h.Err(); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

func withLateAnswers(delay *atomic.Int64) func(*config) {
	return func(cfg *config) {
		dial := cfg.dial
		cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
			s, err := dial(ctx, endpoint)
			return &lateTransport{transport: s, delay: delay}, err
		}
	}
}
