package fence

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// ErrTooManyNames is returned by the methods of a [Local] for a new fence if the Local already has
// [LocalConfig].MaxNames fences. A Local with a [Store] and without MaxNames never returns it.
var ErrTooManyNames = errors.New("too many fences")

const defaultMaxNames = 1 << 16

// A Store saves the tokens of a [Local], so that they survive a restart, and need not all stay in memory. Calls for
// different names may run concurrently. Calls for the same name run one at a time.
type Store interface {
	// Load returns the highest token that was saved for name, or 0 if there is none.
	Load(ctx context.Context, name string) (sdk.Token, error)
	// Save saves token for name, unless a higher one is saved. It returns when the token is durable.
	Save(ctx context.Context, name string, token sdk.Token) error
}

// LocalConfig configures a [Local]. With the zero value, tokens are kept only in memory.
type LocalConfig struct {
	// Store saves the tokens. If it is nil, a restart forgets them, and stale tokens pass until the first
	// newer one arrives.
	Store Store
	// MaxNames limits the number of fences. When it is reached, a check with a new name returns an error that
	// matches [ErrTooManyNames]. With 0 and no Store, the limit is 65,536.
	//
	// With 0 and a Store, there is no limit. Beyond 65,536 fences, the Local evicts the least recently used idle
	// one from memory, and loads its token again at its next check.
	MaxNames int
}

// A Local is a [Gate] for a resource that only one process writes to, for example a service with a single
// instance. It keeps the highest token of each fence in memory and sends no requests to the cluster. Its
// methods are safe for concurrent use.
//
// Do not use a Local if several processes write to the resource: each process would miss the tokens that the
// others have seen, even if all of them share a Store. Check the tokens in the database that the processes
// share, or use [Cluster].
type Local struct {
	store  Store
	fences fenceTable
}

// NewLocal returns a Local.
func NewLocal(cfg LocalConfig) *Local {
	evicts := cfg.Store != nil && cfg.MaxNames <= 0
	if cfg.MaxNames <= 0 {
		cfg.MaxNames = defaultMaxNames
	}
	return &Local{store: cfg.Store, fences: fenceTable{limit: cfg.MaxNames, evicts: evicts, byName: map[string]*localFence{}}}
}

// Check implements [Checker]. Unlike Enter, it does not wait until work with lower tokens has ended.
func (l *Local) Check(ctx context.Context, name string, token sdk.Token) error {
	f, err := l.admit(ctx, name, token)
	if err != nil {
		return fmt.Errorf("check fence %q: %w", name, err)
	}
	l.leave(f, token)
	return nil
}

// Enter implements [Gate].
func (l *Local) Enter(ctx context.Context, name string, token sdk.Token) (leave func(), err error) {
	f, err := l.admit(ctx, name, token)
	if err != nil {
		return nil, fmt.Errorf("enter fence %q: %w", name, err)
	}
	if err := f.waitForOlder(ctx, name, token); err != nil {
		l.leave(f, token)
		return nil, fmt.Errorf("enter fence %q: %w", name, err)
	}
	return sync.OnceFunc(func() { l.leave(f, token) }), nil
}

// Highest returns the highest token that the fence called name has seen. It never reads the Store, so it returns 0
// if the fence was not used since NewLocal, or was evicted since its last use: see [LocalConfig].MaxNames.
func (l *Local) Highest(name string) sdk.Token {
	f := l.fences.find(name)
	if f == nil {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.highest
}

// admit checks a token and counts it as active, that is, as used by work that has not ended. If there is no
// error, the caller must call l.leave with the returned fence.
func (l *Local) admit(ctx context.Context, name string, token sdk.Token) (*localFence, error) {
	if err := checkArguments(name, token); err != nil {
		return nil, err
	}
	f, err := l.fences.pin(name)
	if err != nil {
		return nil, err
	}
	if err := l.pass(ctx, f, name, token); err != nil {
		l.fences.unpin(f)
		return nil, err
	}
	return f, nil
}

func (l *Local) leave(f *localFence, token sdk.Token) {
	f.leave(token)
	l.fences.unpin(f)
}

// pass is admit for a pinned fence.
func (l *Local) pass(ctx context.Context, f *localFence, name string, token sdk.Token) error {
	select {
	case f.updating <- struct{}{}:
		defer func() { <-f.updating }()
	case <-ctx.Done():
		return fmt.Errorf("%w: waiting for another check: %w", sdk.ErrUncertain, context.Cause(ctx))
	}
	if l.store != nil && !f.loaded {
		saved, err := l.store.Load(ctx, name)
		if err != nil {
			return fmt.Errorf("%w: load the highest token: %w", sdk.ErrUncertain, err)
		}
		f.setSaved(saved)
	}
	if passed, err := f.enterIfHighest(name, token); passed || err != nil {
		return err
	}
	// The token is higher than all earlier ones. It must be saved before any work with it begins.
	if l.store != nil {
		if err := l.store.Save(ctx, name, token); err != nil {
			return fmt.Errorf("%w: save the highest token: %w", sdk.ErrUncertain, err)
		}
	}
	f.raise(token)
	return nil
}
