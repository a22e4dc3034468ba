package fence

import (
	"container/list"
	"fmt"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A fenceTable has the fences that a Local keeps in memory.
//
// Eviction lets no stale token pass, for two reasons. A token passes only after the Store has saved it, so an idle fence has
// nothing that the Store lacks. And a pinned fence stays, so all concurrent callers with one name share one fence.
type fenceTable struct {
	limit  int
	evicts bool // beyond the limit, it evicts idle fences instead of rejecting new ones

	mu     sync.Mutex
	byName map[string]*localFence
	idle   list.List // if it evicts: the fences without pins, least recently used first
}

// find returns the fence called name, or nil if it is not in memory.
func (t *fenceTable) find(name string) *localFence {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byName[name]
}

// pin finds or creates the fence called name, and keeps it in memory until unpin.
func (t *fenceTable) pin(name string) (*localFence, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.byName[name]
	if f == nil {
		if !t.evicts && len(t.byName) >= t.limit {
			return nil, fmt.Errorf("%w: the limit is %d; set LocalConfig.Store without MaxNames, or raise MaxNames", ErrTooManyNames, t.limit)
		}
		f = &localFence{name: name, updating: make(chan struct{}, 1), active: map[sdk.Token]int{}, activeChanged: make(chan struct{})}
		t.byName[name] = f
	}
	if f.idle != nil {
		t.idle.Remove(f.idle)
		f.idle = nil
	}
	f.pins++
	return f, nil
}

func (t *fenceTable) unpin(f *localFence) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.pins--; f.pins > 0 || !t.evicts {
		return
	}
	f.idle = t.idle.PushBack(f)
	if len(t.byName) > t.limit {
		oldest, _ := t.idle.Remove(t.idle.Front()).(*localFence)
		delete(t.byName, oldest.name)
	}
}
