//go:build linux

package clienttest

import (
	"os"
	"sync"
	"time"
)

// Between faults, the clients pause in each round, because they would otherwise use all CPU time of the machine.
const (
	roundPause   = 150 * time.Millisecond // after an SDK or REST client releases a lock that no other client uses
	holdPause    = 40 * time.Millisecond  // while an SDK or REST client holds the shared lock
	curatorPause = 30 * time.Millisecond  // Curator's roundPause; it is short because it applies during faults, too
)

// burstTime is how long the clients continue without pauses after [Load.WaitProgress]. Tests stop or start the next
// member in that time.
const burstTime = 500 * time.Millisecond

// fullLoadVariable is the environment variable that turns all pauses off if it is not empty. scripts/soak.sh sets it.
const fullLoadVariable = "LK_TEST_FULL_LOAD"

func fullLoad() bool { return os.Getenv(fullLoadVariable) != "" }

// A pacer lets clients pause, except during bursts. It is safe for concurrent use.
type pacer struct {
	mu       sync.Mutex
	burstEnd time.Time
	wake     chan struct{} // closed and replaced when a burst starts
}

func newPacer() *pacer { return &pacer{wake: make(chan struct{})} }

// burst ends the current pauses, and turns pauses off for d from now.
func (p *pacer) burst(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.burstEnd = time.Now().Add(d)
	close(p.wake)
	p.wake = make(chan struct{})
}

// pause waits for d, or until a burst starts. During a burst, it returns at once.
func (p *pacer) pause(d time.Duration) {
	p.mu.Lock()
	inBurst, wake := time.Now().Before(p.burstEnd), p.wake
	p.mu.Unlock()
	if inBurst || fullLoad() {
		return
	}
	select {
	case <-wake:
	case <-time.After(d):
	}
}
