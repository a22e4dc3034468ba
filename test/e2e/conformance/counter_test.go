//go:build linux

package conformance

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A counter is a resource behind a fence: it rejects tokens below the highest that it has seen.
type counter struct {
	mu       sync.Mutex
	highest  int64
	value    int
	accepted int // writes
	rejected int
}

// read returns the value, and whether the token is the highest so far.
func (c *counter) read(token int64) (value int, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.highest = max(c.highest, token)
	return c.value, token == c.highest
}

func (c *counter) write(token int64, value int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if token < c.highest {
		c.rejected++
		return false
	}
	c.value = value
	c.accepted++
	return true
}

// fencedCounter lets two tasks of each driver increment a counter, while their connections fail and their processes
// pause.
func fencedCounter(s *scene) {
	eachClient(staleWrite)(s)

	const ttl, duration = 3 * time.Second, 15 * time.Second
	var count counter
	var wg sync.WaitGroup
	l, end := lock(), time.Now().Add(duration)
	for i, c := range s.clients {
		d := s.start(c, ttl)
		var fault sync.RWMutex // locked during a fault
		work := func() {
			clustertest.Sleep(s.t, 100*time.Millisecond)
			fault.RLock() // a holder works on until the fault has ended, perhaps after its loss
			defer fault.RUnlock()
		}
		for task := range 2 {
			wg.Go(func() {
				s.run(fmt.Sprintf("%s task %d", c.name, task), func(s *scene) {
					// Each task must also succeed once after the faults.
					for last := false; !last; {
						last = time.Now().After(end)
						last = increment(s, d, l, &count, work) && last
					}
				})
			})
		}
		wg.Go(func() {
			for random := rand.New(rand.NewPCG(23, uint64(i))); time.Now().Before(end); {
				clustertest.Sleep(s.t, time.Duration(random.Int64N(int64(time.Second))))
				fault.Lock()
				injectFault(d, random, ttl)
				fault.Unlock()
			}
		})
	}
	wg.Wait()
	if count.value != count.accepted {
		s.t.Errorf("the counter is %d after %d increments", count.value, count.accepted)
	}
	s.awaitFree(l)
	s.t.Logf("the fence has accepted %d writes and rejected %d", count.accepted, count.rejected)
}

// staleWrite pauses a holder between its read and its write, until the next holder has incremented the counter. Random
// faults seldom do that.
func staleWrite(s *scene, c client) {
	var count counter
	d, l := s.start(c, shortTTL), lock()
	accepted := increment(s, d, l, &count, func() {
		s.require(d.process.Signal(syscall.SIGSTOP))
		token := s.rival(l).held()
		value, _ := count.read(token)
		count.write(token, value+1)
		s.require(d.process.Signal(syscall.SIGCONT))
	})
	if accepted || count.accepted != 1 || count.rejected != 1 {
		s.t.Fatalf("the fence has accepted %d writes and rejected %d, want only the paused holder's rejected", count.accepted, count.rejected)
	}
}

// increment reports whether the counter has accepted the write.
func increment(s *scene, d *driver, l command, count *counter, work func()) bool {
	k := d.send(l)
	k.t = s.t
	if e := k.next("held", "error"); e.Event == "error" {
		if e.Kind != "lost" {
			s.t.Fatalf("%s: a wait without a limit ends with %s", d.name, e)
		}
		return false
	}
	defer k.releaseLost()
	value, _ := count.read(k.token)
	work()
	_, latest := count.read(k.token)
	if k.do("check").next("done", "error").Event == "done" && !latest {
		s.t.Fatalf("the check of %s succeeds with token %d, after a later hold has begun", d.name, k.token)
	}
	return count.write(k.token, value+1)
}

func injectFault(d *driver, random *rand.Rand, ttl time.Duration) {
	heal := func() {}
	length := time.Duration(random.Int64N(int64(ttl * 3 / 2)))
	switch random.IntN(5) {
	case 0:
		d.proxy.cut()
		length = 0
	case 1:
		heal = d.proxy.disconnect()
	case 2:
		heal = d.proxy.silence(everything)
	case 3:
		heal = d.proxy.silence(func(k *packet) bool { return !k.toMember })
	default:
		_ = d.process.Signal(syscall.SIGSTOP) // the tasks report a driver that has exited
		heal = func() { _ = d.process.Signal(syscall.SIGCONT) }
	}
	clustertest.Sleep(d.t, length)
	heal()
}
