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

	caller      Caller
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
		r.initialized, r.Tracked, r.Rules = true, c.store.SupportsAttempts(), rule.All
		r.caller = CallerOf(ctx)
		r.Caller = &r.caller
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
