package sdk

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

const shortTTL = 2 * time.Second

func isCheck(f *wire.Frame) bool { return f.Kind == wire.Check }

// flood starts n goroutines that each send one request. The returned function waits until all have succeeded.
func flood(t *testing.T, c *Client, n int) (wait func()) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if err := c.Fence(fmt.Sprint("f", i)).Check(ctx, 1); err != nil {
				t.Error(err)
			}
		})
	}
	synctest.Wait()
	return wg.Wait
}

func wantOneStream(t *testing.T, f *fakeCluster) {
	t.Helper()
	f.locked(func() {
		if len(f.streams) != 1 {
			t.Errorf("the client has connected %d times; want once", len(f.streams))
		}
	})
}

func TestRenewalsAndReleasesDoNotWaitBehindTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(shortTTL)
		f.maxInFlight, f.delay = 64, isCheck // the member never answers these requests
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for range 2000 {
			go func() { _ = c.Fence("f").Check(ctx, 1) }()
		}
		time.Sleep(5 * shortTTL)
		if _, err := c.OpenSession(t.Context()); err != nil {
			t.Error(err)
		}
		wantState(t, h, Held)
		releaseNow(t, h)
		synctest.Wait()
		f.locked(func() { // answer one request, which frees one slot
			c.mu.Lock()
			defer c.mu.Unlock()
			for id, k := range c.calls {
				if k.inFlight {
					f.streams[0].sendLocked(&wire.Frame{Kind: wire.OK, ID: id})
					return
				}
			}
		})
		synctest.Wait()
		wantState(t, h, Released)
		wantOneStream(t, f)
	})
}

func TestKeepAlivesOvertakeLargeWritesOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(shortTTL)
		f.maxFrame, f.writeTime = 64<<10, 4*time.Millisecond
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		var wg sync.WaitGroup
		for range 50 { // 12 seconds of data
			wg.Go(func() {
				_, err := c.Data("big").Put(t.Context(), make([]byte, 60<<10))
				wantError(t, "Put", err, ErrUnsupported) // the answer of the fake member
			})
		}
		synctest.Wait()
		c.mu.Lock()
		if sent := c.stream.bytesInFlight; sent > maxBytesInFlight+64<<10 {
			t.Errorf("%d bytes are in flight", sent)
		}
		c.mu.Unlock()
		wg.Wait()
		wantState(t, h, Held)
		wantOneStream(t, f)
	})
}

func TestRejectedKeepAliveIsRepeatedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(shortTTL)
		keepAlives := 0
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind == wire.Touch {
				if keepAlives++; keepAlives%4 != 0 {
					return &wire.Frame{Code: wire.CodeTooManyRequests, RetryMS: 1000}
				}
			}
			return nil
		}
		h := lock(t, f.client(t).Mutex("x"))
		time.Sleep(time.Minute)
		wantState(t, h, Held)
		wantOneStream(t, f)
	})
}

func TestClientLeavesAMemberThatRejectsEveryKeepAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind == wire.Touch && len(f.streams) == 1 {
				return &wire.Frame{Code: wire.CodeTooManyRequests, RetryMS: 1000}
			}
			return nil
		}
		h := lock(t, f.client(t).Mutex("x"))
		time.Sleep(time.Minute)
		wantState(t, h, Held)
	})
}

func TestFloodDoesNotBecomeAStormOfRetries(t *testing.T) {
	const goroutines, limit = 5000, 256
	// Each case has the number of requests that the member works on at a time, for 10 ms each.
	for _, room := range []int{0, 1, 40} {
		t.Run(fmt.Sprint("room for ", room), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(shortTTL)
				f.maxInFlight = limit
				var running []uint64
				rejected := 0
				f.reject = func(r *wire.Frame) *wire.Frame {
					if !isCheck(r) || len(running) < room {
						return nil
					}
					rejected++
					return &wire.Frame{Code: wire.CodeTooManyRequests, RetryMS: 1000}
				}
				f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
					if id := r.ID; isCheck(r) {
						running = append(running, id)
						time.AfterFunc(10*time.Millisecond, func() {
							f.locked(func() {
								running = slices.DeleteFunc(running, func(o uint64) bool { return o == id })
								s.sendLocked(&wire.Frame{Kind: wire.OK, ID: id})
							})
						})
					}
					return !isCheck(r)
				}
				c := f.client(t)
				h := lock(t, c.Mutex("x"))
				wait := flood(t, c, goroutines)
				time.Sleep(time.Minute)
				f.locked(func() { room = limit })
				wait()
				f.locked(func() {
					if most := 2*limit + goroutines/answersPerSlot; rejected == 0 || rejected > most {
						t.Errorf("the member has rejected %d requests; want 1 to %d", rejected, most)
					}
				})
				wantState(t, h, Held)
				wantOneStream(t, f)
			})
		})
	}
}
