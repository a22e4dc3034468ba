package lock

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
)

// Blockers returns the chain of actors that keeps a contender from getting the lock called name. An actor is a
// session together with the owner that its requests name, and a contender is a holder or a waiter. The chain starts
// with the contender's own actor, and each actor waits for the next one. The last actor does not wait. In a cycle,
// the last link repeats an earlier actor instead, without its Waits.
//
// The contender is that of the ticket, or else the session's oldest waiter. If there is none, or session is 0,
// the chain starts with the lock's holder.
func (l *Locker) Blockers(ctx context.Context, name string, session lease.ID, ticket string, fresh store.Read) (Chain, error) {
	dir, err := Path(name)
	if err != nil {
		return Chain{}, err
	}
	var a *attempt.Contender // the ticket's contender; nil: none was given
	if ticket != "" {
		if a, err = parseTicket(ticket); err != nil {
			return Chain{}, err
		}
		if a.Dir != dir {
			return Chain{}, &lease.InputError{Field: "ticket", Problem: "is for another lock", Fix: "name the lock that it was given for"}
		}
	}
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return Chain{}, err
	}
	c := Chain{Name: name}
	var snapshots []linkSnapshot
	missing := false
	l.viewForSearch(func(t *znode.Tree, revision int64) {
		c.Revision = revision
		n, ok := t.Get(dir)
		var start *znode.Node
		if a != nil {
			start, ok = a.Locate(t)
			missing = !ok
		}
		if !ok {
			return
		}
		links, cycle, complete := l.blockerChain(t, n, session, start)
		snapshots, c.Cycle = l.snapshotLinks(t, links), cycle
		if !complete {
			c.Limit = l.cfg.DeadlockSearch
		}
	})
	if missing {
		return Chain{}, ErrNoTicket
	}
	c.Links = blockedActors(snapshots)
	return c, nil
}

// blockerChain locks l.mu and calls [deadlock.Chain].
func (l *Locker) blockerChain(t *znode.Tree, dir *znode.Node, session lease.ID, n *znode.Node) (_ []deadlock.Link, cycle, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.search(t, l.cfg.DeadlockSearch).Chain(dir, session, n)
}

// listLimitFactor limits how many contenders are examined to list all cycles, in multiples of
// Config.DeadlockSearch.
const listLimitFactor = 16

// Deadlocks returns up to limit cycles of actors that wait for each other, whatever their protocols and deadlock
// modes. An actor is a session together with the owner that its requests name. Actors that all wait for each other,
// directly or through others, are reported as one Cycle. If their waits form several cycles, Cycle.Links shows
// only one. An actor that waits only for itself is not a cycle.
func (l *Locker) Deadlocks(ctx context.Context, limit int, fresh store.Read) (Deadlocks, error) {
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return Deadlocks{}, err
	}
	var d Deadlocks
	var snapshots [][]linkSnapshot
	l.viewForSearch(func(t *znode.Tree, revision int64) {
		components, complete := l.deadlockComponents(t)
		d.Revision, d.Total = revision, len(components)
		if !complete {
			d.Limit = listLimitFactor * l.cfg.DeadlockSearch
		}
		for _, c := range components {
			if c.Cycle != nil && len(d.Cycles) < limit {
				d.Cycles = append(d.Cycles, Cycle{Actors: c.Actors})
				snapshots = append(snapshots, l.snapshotLinks(t, c.Cycle))
			}
		}
	})
	for i, links := range snapshots {
		c := &d.Cycles[i]
		c.Links = blockedActors(links)
		for j := range c.Links {
			if since := c.Links[j].Waits.Since; since.After(c.Since) {
				c.Since = since
			}
		}
	}
	return d, nil
}

// deadlockComponents locks l.mu and calls [deadlock.List].
func (l *Locker) deadlockComponents(t *znode.Tree) (list []deadlock.Component, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.search(t, listLimitFactor*l.cfg.DeadlockSearch).List()
}

// A linkSnapshot has the parts of a [deadlock.Link] that must be read while the tree is locked.
type linkSnapshot struct{ waits, blocker contenderSnapshot }

// snapshotLinks reads the links of a chain or cycle. The caller must not hold l.mu.
func (l *Locker) snapshotLinks(t *znode.Tree, cycle []deadlock.Link) []linkSnapshot {
	list := make([]linkSnapshot, len(cycle))
	for i, s := range cycle {
		list[i].waits = l.snapshotOrZero(t, s.Waits)
		list[i].blocker = l.snapshotOrZero(t, s.Blocker)
	}
	return list
}

func (l *Locker) snapshotOrZero(t *znode.Tree, n *znode.Node) contenderSnapshot {
	if n == nil {
		return contenderSnapshot{}
	}
	position := 0
	if n.IsWaiting() {
		position = 1 // the exact position is not used
	}
	return l.snapshot(t, n, position)
}

func blockedActors(list []linkSnapshot) []BlockedActor {
	actors := make([]BlockedActor, len(list))
	for i := range list {
		a := &actors[i]
		a.fill(&a.Holds, &list[i].blocker)
		a.fill(&a.Waits, &list[i].waits)
	}
	return actors
}

// fill sets the actor's identity and ref from one of its contenders, unless the snapshot is empty.
func (a *BlockedActor) fill(ref *LockRef, p *contenderSnapshot) {
	if p.path == "" {
		return
	}
	c := p.contender()
	dir, _ := znode.Split(p.path)
	a.Session, a.Owner, a.Protocol = c.Session, c.Owner, c.Protocol
	*ref = LockRef{Name: lockName(dir), Token: c.Token, State: c.State, Since: c.Since, SinceUnknown: c.SinceUnknown}
	if c.State == Waiting {
		ref.Since = c.Enqueued
	}
}
