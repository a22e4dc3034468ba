package election

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A State says whether an election has a leader.
type State string

// The states.
const (
	HasLeader State = "leader"
	NoLeader  State = "none"
	Unknown   State = "unknown" // the tree, this member's copy of all znodes, may be out of date
)

// An Observation is the state of an election as an observer sees it.
type Observation struct {
	State             State
	Name              string         // the election's name
	Leader            lock.Contender // only if State is HasLeader
	HandOverCandidate lock.Contender // the waiting candidate to which the leader is asked to hand over; zero Token: none
	Revision          int64          // of this member's tree
}

// same reports whether o and p have the same state, leader, value of the leader and hand-over candidate. Next
// does not return an observation that is the same as the last one.
func (o *Observation) same(p *Observation) bool {
	return o.State == p.State && o.Leader.Token == p.Leader.Token && o.Leader.Value == p.Leader.Value && o.HandOverCandidate.Token == p.HandOverCandidate.Token
}

type observedElection struct {
	observers int
	changed   chan struct{} // closed and replaced when a candidate joins, leaves or changes its value
}

// wake makes all observers of the election read its state again.
func (w *observedElection) wake() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// An Observer follows one election. Only one goroutine at a time may use it, but any goroutine may call Close.
type Observer struct {
	e      *Elections
	dir    string
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	last   *Observation // the observation that Next returned last; nil: none
	closed bool         // guarded by e.mu
}

// Observe starts an Observer for the election called name. The caller must close it. Observe returns
// [lock.ErrTooManySubscribers] if [Config.MaxObservers] observers are open, and [lock.ErrSubscriptionEnded]
// after a Close of the Elections.
func (e *Elections) Observe(name string) (*Observer, error) {
	dir, err := lock.Path(name)
	if err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.ctx.Err() != nil:
		return nil, lock.ErrSubscriptionEnded
	case e.numObservers >= e.cfg.MaxObservers:
		return nil, lock.ErrTooManySubscribers
	}
	w := e.observed[dir]
	if w == nil {
		w = &observedElection{changed: make(chan struct{})}
		e.observed[dir] = w
	}
	w.observers++
	e.numObservers++
	o := &Observer{e: e, dir: dir}
	o.ctx, o.cancel = context.WithCancel(e.ctx)
	e.startChecksLocked()
	return o, nil
}

// Close ends the Observer. It may be called more than once.
func (o *Observer) Close() {
	e := o.e
	e.mu.Lock()
	defer e.mu.Unlock()
	if o.closed {
		return
	}
	o.closed = true
	o.cancel()
	w := e.observed[o.dir]
	if w.observers--; w.observers == 0 {
		delete(e.observed, o.dir)
	}
	e.numObservers--
}

// Next blocks until the state, the leader, its value or the hand-over candidate has changed since the last
// call, and returns the current observation. Several changes in a row can be reported as one. The first
// call returns as soon as the state is known, or Unknown after [Config.StaleAfter].
//
// If ctx ends, Next returns ctx's cause. After a Close of the Observer or of the Elections, it returns
// [lock.ErrSubscriptionEnded].
func (o *Observer) Next(ctx context.Context) (Observation, error) {
	e := o.e
	started := clock.Boot()
	for {
		e.mu.Lock()
		w := e.observed[o.dir]
		if o.closed || w == nil {
			e.mu.Unlock()
			return Observation{}, lock.ErrSubscriptionEnded
		}
		queueChanged, freshnessChecked := w.changed, e.freshness.checked
		e.mu.Unlock()
		now, validFor := o.Current()
		timeout := validFor
		// If no recent freshness check has succeeded, the first call waits up to StaleAfter for one, instead of
		// returning Unknown at once.
		unchecked := o.last == nil && now.State == Unknown
		if unchecked {
			timeout = started + e.cfg.StaleAfter - clock.Boot()
		}
		if (o.last == nil || !now.same(o.last)) && (!unchecked || timeout <= 0) {
			o.last = &now
			return now, nil
		}
		var expired <-chan time.Time
		if timeout > 0 {
			expired = time.After(timeout)
		}
		select {
		case <-queueChanged:
		case <-freshnessChecked:
		case <-expired:
		case <-o.ctx.Done():
		case <-ctx.Done():
		}
		switch {
		case ctx.Err() != nil:
			return Observation{}, context.Cause(ctx)
		case o.ctx.Err() != nil:
			return Observation{}, lock.ErrSubscriptionEnded
		}
	}
}

// Current returns the current observation without waiting. Its state becomes Unknown after validFor, unless another
// freshness check confirms before then that the tree is up to date. If the state is Unknown already, validFor is 0.
func (o *Observer) Current() (now Observation, validFor time.Duration) {
	e := o.e
	e.mu.Lock()
	fresh := e.freshness // copied first: a later check would not prove that the tree read below was up to date
	e.mu.Unlock()
	now = Observation{State: NoLeader, Name: o.dir[1:]}
	e.store.View(func(t *znode.Tree, revision int64) {
		now.Revision = revision
		n, ok := findLeader(t, o.dir)
		if !ok {
			return
		}
		now.State, now.Leader = HasLeader, e.locks.DescribeHolder(t, n)
		e.mu.Lock()
		defer e.mu.Unlock()
		if r, ok := e.handOverRequestLocked(t, o.dir); ok {
			now.HandOverCandidate = r.Candidate
		}
	})
	clearOwnerIfSameAsValue(&now.Leader)
	clearOwnerIfSameAsValue(&now.HandOverCandidate)
	if validFor = fresh.remaining(clock.Boot(), e.cfg.StaleAfter); validFor <= 0 {
		return Observation{State: Unknown, Name: now.Name, Revision: now.Revision}, 0
	}
	return now, validFor
}
