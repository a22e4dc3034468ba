package sdk_test

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// namedLocks implements a framework's interface whose Unlock gets only a name. An entry in taken is the local lock of its
// name. It stays until Unlock, even if the hold is lost, so Unlock always finds its caller's hold.
type namedLocks struct {
	client *sdk.Client
	mu     sync.Mutex
	taken  map[string]*namedLock
}

type namedLock struct {
	hold  *sdk.Hold
	freed chan struct{}
}

func newNamedLocks(c *sdk.Client) *namedLocks {
	return &namedLocks{client: c, taken: map[string]*namedLock{}}
}

// Lock waits for the other goroutines of this process, and then for the cluster's lock.
func (l *namedLocks) Lock(ctx context.Context, name string) error {
	local, err := l.lockLocally(ctx, name)
	if err != nil {
		return err
	}
	local.hold, err = l.client.Mutex(name).Lock(ctx)
	if err != nil {
		l.unlockLocally(name)
	}
	return err
}

// Unlock releases the lock, or reports its loss. Call it exactly once after each successful Lock.
func (l *namedLocks) Unlock(ctx context.Context, name string) error {
	return l.unlockLocally(name).hold.Unlock(ctx)
}

func (l *namedLocks) lockLocally(ctx context.Context, name string) (*namedLock, error) {
	for {
		l.mu.Lock()
		local, busy := l.taken[name]
		if !busy {
			local = &namedLock{freed: make(chan struct{})}
			l.taken[name] = local
			l.mu.Unlock()
			return local, nil
		}
		l.mu.Unlock()
		select {
		case <-local.freed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (l *namedLocks) unlockLocally(name string) *namedLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	local := l.taken[name]
	delete(l.taken, name)
	close(local.freed)
	return local
}

// An interface with Unlock(name) needs a local lock for each name. A plain map from names to holds is unsafe:
//
//  1. Goroutine A loses its lock, but is still working.
//  2. Goroutine B acquires the lock, and overwrites A's entry in the map.
//  3. A calls Unlock(name), which releases B's hold. B later does the same to the next goroutine.
//
// To prevent this, take the local lock before the cluster's lock. Keep it until Unlock, even if the hold is lost.
//
// Such an interface cannot confirm the hold before a step. So in an outage, the work can overlap with the next holder's.
func Example_unlockByName() {
	ctx := context.Background()
	c := client("web-1")
	defer c.Close(ctx)

	locks := newNamedLocks(c)
	fmt.Println("lock:", locks.Lock(ctx, "certificates/example.com"))
	fmt.Println("unlock:", locks.Unlock(ctx, "certificates/example.com"))
	// Output:
	// lock: <nil>
	// unlock: <nil>
}
