package acquire

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// A Begun is an acquire or a release whose first request is on its way to the leader. Most need no other request, and so
// no goroutine that waits. The caller must call Finish, unless Poll returns the result.
type Begun[T any] interface {
	// Poll returns the result if the first request has succeeded and nothing is left to do. It does not block. Call it
	// at most once.
	Poll() (result T, ok bool)
	// Finish does the rest. Call it after the request was answered, or with a ctx that has ended.
	Finish(ctx context.Context) (T, error)
}

// A firstRequest is the state of a request that was sent by Begin or BeginRelease.
type firstRequest struct {
	call *store.Call  // nil: none was sent, or the state machine has its outcome
	step attempt.Step // the one after it, if a poll has asked the state machine for it; else zero
}

// Begin sends the first request of an acquisition without Confirm; see [store.Store.Begin]. Advance continues from there.
// After an error, nothing was sent.
func (c *Core) Begin(ctx context.Context, a *Acquisition, onAnswer func()) error {
	return c.begin(ctx, &a.first, a.Next, a.Generation, onAnswer)
}

// Poll returns the state of an acquisition after the request of Begin, or 0 if that has no outcome.
func (c *Core) Poll(a *Acquisition) attempt.State { return c.poll(&a.first, a.Outcome, a.Next) }

// BeginRelease is Begin for a release, which Release continues. It fails if this member's tree does not show what to
// release.
func (c *Core) BeginRelease(ctx context.Context, r *Release, onAnswer func()) error {
	c.initRelease(ctx, r)
	return c.begin(ctx, &r.first, r.look, r.Generation, onAnswer)
}

// PollRelease is Poll for a release.
func (c *Core) PollRelease(r *Release) attempt.State { return c.poll(&r.first, r.Outcome, r.look) }

func (c *Core) begin(ctx context.Context, f *firstRequest, next func(*znode.Tree) attempt.Step, generation int64, onAnswer func()) error {
	step := c.nextStep(f, next)
	if len(step.Ops) == 0 {
		return store.ErrUnavailable
	}
	request, err := c.request(ctx, step, generation)
	if err == nil {
		f.call, err = c.store.Begin(ctx, request, onAnswer)
	}
	return err
}

func (c *Core) poll(f *firstRequest, outcome func(*znode.Outcome), next func(*znode.Tree) attempt.Step) attempt.State {
	if out := f.call.Outcome(); out != nil {
		outcome(out)
		f.call, f.step = nil, c.nextStep(f, next)
	}
	return f.step.State
}

// nextStep returns a state machine's next step. It asks the machine only once for each step, because that changes it.
func (c *Core) nextStep(f *firstRequest, next func(*znode.Tree) attempt.Step) (step attempt.Step) {
	if step, f.step = f.step, step; step.State == 0 {
		c.store.View(func(t *znode.Tree, _ int64) { step = next(t) })
	}
	return step
}

// end passes the outcome of the first request to a state machine, unless it has it; see [store.Call.End].
func (f *firstRequest) end(ctx context.Context, outcome func(*znode.Outcome), cleanup func(znode.Outcome, error)) error {
	if f.call == nil {
		return nil
	}
	out, err := f.call.End(ctx, cleanup)
	if f.call = nil; err == nil {
		outcome(&out)
	}
	return err
}
