package sdk

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A fakeNetwork lies between a client and a fakeCluster.
type fakeNetwork struct {
	// before runs at the start of the nth attempt to connect, counted from 1. It may block; its error fails the attempt.
	before func(ctx context.Context, n int) error

	mu                     sync.Mutex
	attempts, open, atOnce int
}

// option must follow that of the cluster.
func (w *fakeNetwork) option() Option {
	return func(cfg *config) {
		dial := cfg.dial
		cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
			w.mu.Lock()
			w.attempts++
			w.open++
			n := w.attempts
			w.atOnce = max(w.atOnce, w.open)
			w.mu.Unlock()
			err := w.before(ctx, n)
			w.mu.Lock()
			w.open--
			w.mu.Unlock()
			if err != nil {
				return nil, err
			}
			return dial(ctx, endpoint)
		}
	}
}

// hang blocks for d, or until ctx ends.
func hang(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func TestASingleEndpointIsDialledAgain(t *testing.T) {
	for name, tt := range map[string]struct {
		delay        func(n int) time.Duration
		took         time.Duration
		wantAttempts int
	}{
		"a healthy member gets one attempt": {func(int) time.Duration { return 0 }, 0, 1},
		"a slow member gets a few":          {func(int) time.Duration { return 2 * time.Second }, 2 * time.Second, 4},
		"two attempts get no answer":        {func(n int) time.Duration { return time.Duration(max(3-n, 0)) * time.Hour }, 2 * hedgeDelay, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &fakeNetwork{before: func(ctx context.Context, n int) error { return hang(ctx, tt.delay(n)) }}
				began := time.Now()
				c, err := Dial(t.Context(), []string{memberA}, newFakeCluster(fakeTTL).option(), w.option())
				if err != nil {
					t.Fatal(err)
				}
				defer c.stop()
				if took := time.Since(began); took != tt.took || w.attempts != tt.wantAttempts || w.open != 0 {
					t.Errorf("Dial took %v and %d attempts, of which %d are open; want %v and %d", took, w.attempts, w.open, tt.took, tt.wantAttempts)
				}
			})
		})
	}
}

// A distantNetwork delays each attempt to connect by the distance of its endpoint, and records when the attempts began.
type distantNetwork struct {
	mu        sync.Mutex
	distances map[string]time.Duration
	attempts  map[string][]time.Time
}

// option must follow that of the cluster.
func (w *distantNetwork) option() Option {
	w.attempts = map[string][]time.Time{}
	return func(cfg *config) {
		dial := cfg.dial
		cfg.dial = func(ctx context.Context, endpoint string) (transport, error) {
			w.mu.Lock()
			w.attempts[endpoint] = append(w.attempts[endpoint], time.Now())
			distance := w.distances[endpoint]
			w.mu.Unlock()
			if err := hang(ctx, distance); err != nil {
				return nil, err
			}
			return dial(ctx, endpoint)
		}
	}
}

func TestANewClientPrefersANearMember(t *testing.T) {
	const near, far = 2 * time.Millisecond, 20 * time.Millisecond
	for name, tt := range map[string]struct {
		a, b time.Duration
		want []string
	}{
		"the first is nearer":     {near, far, []string{memberA}},
		"the second is nearer":    {far, near, []string{memberB}},
		"equal ones share":        {far, far, []string{memberA, memberB}},
		"slow ones share as well": {time.Second, time.Second, []string{memberA, memberB}},
	} {
		t.Run(name, func(t *testing.T) {
			chosen := map[string]bool{}
			for range 40 {
				synctest.Test(t, func(t *testing.T) {
					w := &distantNetwork{distances: map[string]time.Duration{memberA: tt.a, memberB: tt.b}}
					chosen[newFakeCluster(fakeTTL).client(t, w.option()).Endpoint()] = true
					for endpoint, began := range w.attempts {
						if len(began) > 1 && began[1].Sub(began[0]) < hedgeDelay {
							t.Errorf("%s was dialled again after %v", endpoint, began[1].Sub(began[0]))
						}
					}
				})
			}
			if got := slices.Sorted(maps.Keys(chosen)); !slices.Equal(got, tt.want) {
				t.Errorf("the clients have chosen %q; want %q", got, tt.want)
			}
		})
	}
}

func TestAClientLeavesANearMemberThatHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		w := &distantNetwork{distances: map[string]time.Duration{memberB: 20 * time.Millisecond}}
		c := f.client(t, w.option())
		f.cut()
		time.Sleep(hedgeDelay)
		if at := c.Endpoint(); at != memberB {
			t.Errorf("the client is at %q; want the far member", at)
		}
	})
}

func TestADeadMemberDoesNotHideTheRejectionOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeNetwork{before: func(ctx context.Context, n int) error {
			if n%2 == 1 {
				return hang(ctx, time.Hour)
			}
			return newRemoteError(codeUnauthenticated, "the secret is not valid", "")
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := Dial(ctx, []string{memberA}, newFakeCluster(fakeTTL).option(), w.option())
		wantError(t, "Dial", err, ErrUnauthenticated)
	})
}

// A command with --ttl 15s and --grace 5s gets SIGTERM when 5.5 s are left, and learns of a renewal 150 ms late.
func TestEagerRenewalLeavesACommandItsGraceAfterAnOutage(t *testing.T) {
	const outage, needed = 7 * time.Second, 5650 * time.Millisecond
	for _, dropsPackets := range []bool{false, true} {
		for offset := time.Millisecond; offset < 5*time.Second; offset += 149 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(DefaultTTL)
				begin := time.Now().Add(offset)
				w := &fakeNetwork{before: func(ctx context.Context, _ int) error {
					if since := time.Since(begin); dropsPackets && since >= 0 && since < outage {
						return hang(ctx, time.Hour)
					}
					return nil
				}}
				h := lock(t, f.client(t, w.option(), WithEagerRenewal()).Mutex("a"))
				time.Sleep(offset)
				f.locked(func() {
					f.down[memberA], f.down[memberB], f.silent[memberA], f.silent[memberB] = true, true, true, true
				})
				if !dropsPackets {
					f.cut()
				}
				time.Sleep(outage)
				f.locked(func() { clear(f.down); clear(f.silent) })
				for range 300 {
					if left := time.Until(h.Deadline()); left < needed {
						t.Fatalf("dropped packets: %v, outage after %v: only %v are left", dropsPackets, offset, left)
					}
					time.Sleep(10 * time.Millisecond)
				}
				if w.atOnce > 4+2 { // the regular ones, an extra attempt, and the one that it replaces
					t.Errorf("%d attempts were open at once", w.atOnce)
				}
			})
		}
	}
}

func TestEagerRenewalBacksOffWithoutASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, w := newFakeCluster(fakeTTL), &fakeNetwork{before: func(context.Context, int) error { return nil }}
		lock(t, f.client(t, w.option(), WithEagerRenewal()).Mutex("a"))
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		count := func() int { w.mu.Lock(); defer w.mu.Unlock(); return w.attempts }
		time.Sleep(2 * fakeTTL)
		before := count()
		time.Sleep(time.Minute)
		if got, most := count()-before, 2*int(time.Minute/(DefaultRedialMax/2)); got > most {
			t.Errorf("%d attempts in a minute after the session's end; want at most %d", got, most)
		}
	})
}

func TestClientWithoutASessionLeavesAMemberThatCannotServe(t *testing.T) {
	lockIt := func(ctx context.Context, c *Client) error { _, err := c.Mutex("a").TryLock(ctx); return err }
	read := func(ctx context.Context, c *Client) error { _, err := c.Queue(ctx, "a"); return err }
	for name, call := range map[string]func(context.Context, *Client) error{"a lock": lockIt, "a read": read} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				c := f.client(t)
				at := c.Endpoint()
				f.locked(func() { f.silent[at] = true })
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				wantError(t, name, call(ctx, c), nil)
			})
		})
	}
	t.Run("keepalives fail", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			connected := make(chan string, 100)
			f.client(t, WithOnConnect(func(endpoint string) { connected <- endpoint }))
			first := <-connected
			f.locked(func() {
				f.reject = func(request *wire.Frame) *wire.Frame {
					if request.Kind == wire.Touch {
						return &wire.Frame{Code: wire.CodeUnavailable}
					}
					return nil
				}
			})
			time.Sleep(maxKeepAliveInterval + maxAnswerTimeout)
			if len(connected) != 1 || <-connected == first {
				t.Error("the client has not moved to the other member, once")
			}
		})
	})
}

func TestCallsThatGiveUpDuringAnOutageDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		f.locked(func() {
			for _, endpoint := range c.endpoints {
				f.down[endpoint] = true
			}
		})
		f.cut()
		synctest.Wait()
		for range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			_, err := c.query(ctx, wire.Frame{Kind: wire.Queue, Name: "orders"})
			cancel()
			wantError(t, "the read", err, context.DeadlineExceeded)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if n := len(c.awaitingStream); n == 0 || n > 10 {
			t.Errorf("the client keeps %d calls for the next stream; want only the last few", n)
		}
	})
}
