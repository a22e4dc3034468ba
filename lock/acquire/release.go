package acquire

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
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
		r.initialized, r.Rules = true, rule.All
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
	return c.runRelease(ctx, r, r.Generation, func() attempt.Step { return c.nextStep(&r.first, r.look) })
}

// ReleaseJointly runs a release of several locks, and returns Done or Separately. generation is as in an [Acquisition].
func (c *Core) ReleaseJointly(ctx context.Context, r *attempt.JointRelease, generation int64) (attempt.State, error) {
	caller := CallerOf(ctx)
	for i := range r.Parts {
		r.Parts[i].Caller = &caller
	}
	return c.runRelease(ctx, r, generation, func() (step attempt.Step) {
		c.store.View(func(t *znode.Tree, _ int64) { step = r.Next(t) })
		return step
	})
}

// A releaseMachine is an [attempt.Release] or an [attempt.JointRelease].
type releaseMachine interface {
	Synced()
	Outcome(*znode.Outcome)
}

// runRelease runs the steps that next returns for r, until r has a verdict.
func (c *Core) runRelease(ctx context.Context, r releaseMachine, generation int64, next func() attempt.Step) (attempt.State, error) {
	for {
		step := next()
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
		request, err := c.request(ctx, step, generation)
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
