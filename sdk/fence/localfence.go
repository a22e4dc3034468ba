package fence

import (
	"container/list"
	"context"
	"fmt"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A localFence is one fence of a Local.
type localFence struct {
	pins int           // running checks, and callers that have entered and not left; guarded by fenceTable.mu
	idle *list.Element // its element of fenceTable.idle, or nil; guarded by fenceTable.mu
	name string

	updating chan struct{} // a lock with one slot: the goroutine that fills it may load, save and raise the token
	loaded   bool          // the token was loaded from the store; guarded by updating

	mu            sync.Mutex
	highest       sdk.Token         // highest token that was checked or loaded
	active        map[sdk.Token]int // number of callers that have entered and not left, by token
	activeChanged chan struct{}     // closed and replaced when a token is no longer active
}

// setSaved applies the token that was loaded from the store. The caller must hold updating.
func (f *localFence) setSaved(saved sdk.Token) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.highest = max(f.highest, saved)
	f.loaded = true
}

// enterIfHighest counts token as active if it equals the highest token, and returns true. It returns an error
// for a lower token, and false for a higher one.
func (f *localFence) enterIfHighest(name string, token sdk.Token) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if token < f.highest {
		return false, &StaleError{Fence: name, Token: token, Highest: f.highest}
	}
	if token > f.highest {
		return false, nil
	}
	f.active[token]++
	return true, nil
}

// raise makes token the highest, and counts it as active. The caller must hold updating.
func (f *localFence) raise(token sdk.Token) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.highest = token
	f.active[token]++
}

// waitForOlder waits until no lower token is active. The caller has counted token as active, and must call
// leave even after an error. The error is a [*StaleError] if a higher token has arrived in the meantime. It
// matches [sdk.ErrUncertain] if ctx ends, because the fence has already stored token.
func (f *localFence) waitForOlder(ctx context.Context, name string, token sdk.Token) error {
	for {
		changed, highest := f.older(token)
		switch {
		case highest > token:
			return &StaleError{Fence: name, Token: token, Highest: highest}
		case changed == nil:
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: waiting for work with lower tokens: %w", sdk.ErrUncertain, context.Cause(ctx))
		}
	}
}

// older returns nil if no token below token is active, and otherwise a channel that is closed when any token
// stops being active. It also returns the highest token.
func (f *localFence) older(token sdk.Token) (changed <-chan struct{}, highest sdk.Token) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for other := range f.active {
		if other < token {
			changed = f.activeChanged
		}
	}
	return changed, f.highest
}

func (f *localFence) leave(token sdk.Token) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active[token]--
	if f.active[token] == 0 {
		delete(f.active, token)
		close(f.activeChanged)
		f.activeChanged = make(chan struct{})
	}
}
