package acquire

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/internal/rule"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A Release is an [attempt.Release] with its connection.
type Release struct {
	attempt.Release
	Generation int64                          // as in an [Acquisition]
	Look       func(*znode.Tree) attempt.Step // is called in place of Next, which it must call; nil: Next

	first       firstRequest
	initialized bool
}

func (r *Release) look(t *znode.Tree) attempt.Step {
	if r.Look != nil {
		return r.Look(t)
	}
	return r.Next(t)
}

func (c *Core) initRelease(ctx context.Context, r *Release) {
	if !r.initialized {
		r.initialized, r.Tracked, r.Foreign, r.Rules = true, c.store.SupportsAttempts(), IsForeign(ctx), rule.All
	}
}

// Release runs a release, and returns Done, Gone or Rejected.
func (c *Core) Release(ctx context.Context, r *Release) (attempt.State, error) {
	c.initRelease(ctx, r)
	if err := r.first.end(ctx, r.Outcome, nil); err != nil {
		return 0, err
	}
	for {
		step := c.nextStep(&r.first, r.look)
		if step.State == attempt.Sync {
			if err := c.store.Sync(ctx); err != nil {
				return 0, err
			}
			r.Synced()
			continue
		}
		if len(step.Ops) == 0 {
			return step.State, nil
		}
		request, err := c.request(ctx, step, r.Generation)
		if err != nil {
			return 0, err
		}
		out, err := c.store.Do(ctx, request)
		if err != nil {
			return 0, err
		}
		r.Outcome(&out)
	}
}

type foreignKey struct{}

// AsForeign returns a context for a request that names the session of another client. A hold that such a request ends
// is lost, not released.
func AsForeign(ctx context.Context) context.Context {
	return context.WithValue(ctx, foreignKey{}, true)
}

// IsForeign reports whether ctx comes from [AsForeign].
func IsForeign(ctx context.Context) bool { return ctx.Value(foreignKey{}) != nil }
