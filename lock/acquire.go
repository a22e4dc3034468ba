package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/acquire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// An acquisition is one request for a lock or for permits, from its submission until it is granted or has left the
// queue. Its contender is the znode that represents it as a waiter or holder. Calls such as Release also use an
// acquisition, to find and change an existing contender.
type acquisition struct {
	acquire.Acquisition // for permits in use, Path is the first of them

	recipe     recipe
	request    Request
	dir        string      // the lock's znode, or the directory with a semaphore's permits in use
	connection znode.Owner // a release or a downgrade fails unless the session is attached to this connection; zero: not checked

	uuid          string        // in the contender's name; empty for some ZooKeeper clients
	keepAliveSent time.Duration // time of the confirmed keepalive from which the deadline counts, by clock.Boot; 0: none

	entry        string         // identifies this acquire in the data of a reentrant contender; see reentrant.go
	useLastEntry bool           // return the ticket of the last reentrant acquire, because the request selects none
	others       []*acquisition // for the other locks of an AcquireAll

	rejectDeadlock  bool   // reject the request if its wait would close a cycle
	deadlockChecked bool   // the check at the start of the wait is done
	leaveReason     string // for the event when it leaves the queue; empty: none
}

// newAcquisition returns the acquisition for a request of the lock or semaphore at path.
func newAcquisition(recipe recipe, path string, r Request) *acquisition {
	a := &acquisition{recipe: recipe, request: r, dir: recipe.dir(path)}
	a.Session, a.Generation, a.Repeatable = r.Session, r.Generation, r.RequestID != ""
	return a
}

// forPermits reports whether the acquisition is for permits of a semaphore.
func (a *acquisition) forPermits() bool {
	_, ok := a.recipe.(semaphoreRecipe)
	return ok
}

// Acquire requests a lock and waits for it. With wait 0 it does not wait; a negative wait has no limit. If
// the lock is not granted in time, the error is a [*HeldError] and the request leaves the queue. If ctx
// ends, it leaves the queue, too. The hold's Deadline counts from a keepalive that was confirmed with the
// grant or after it.
func (l *Locker) Acquire(ctx context.Context, r Request, wait time.Duration) (Hold, error) {
	a, err := l.submit(ctx, r, wait == 0)
	if err != nil {
		return Hold{}, err
	}
	return l.awaitHold(ctx, a, wait)
}

// Enqueue joins the queue and returns without waiting. The result's State says whether the request already holds
// the lock. The result's Ticket is for Await and Leave.
func (l *Locker) Enqueue(ctx context.Context, r Request) (Hold, error) {
	a, err := l.submit(ctx, r, false)
	if err != nil {
		return Hold{}, err
	}
	h, err := l.currentHold(a)
	if err == nil && h.State == Waiting {
		if e := l.checkDeadlock(a, false); e != nil {
			return Hold{}, l.withdrawDeadlocked(ctx, a, e)
		}
	}
	return h, err
}

// submit adds a contender to the lock's queue. With try it does so only if the contender would then hold
// the lock at once.
func (l *Locker) submit(ctx context.Context, r Request, try bool) (*acquisition, error) {
	return l.submitAll(ctx, []string{r.Name}, r, try)
}

// submitAll is submit for several locks, all in one request. It returns the first lock's acquisition, which
// refers to those of the others.
func (l *Locker) submitAll(ctx context.Context, names []string, r Request, try bool) (*acquisition, error) {
	if err := l.validate(&r); err != nil {
		return nil, err
	}
	content := contenderData{Owner: r.Owner, Reason: r.Reason, Metadata: r.Metadata, Protocol: r.Protocol}
	uuid, entry := l.uuidAndEntry(&r)
	if entry != "" {
		content.Entries = []string{entry}
	}
	data, err := r.encodeData(&content)
	if err != nil {
		return nil, err
	}
	a := newAcquisition(lockRecipe{}, "", r) // the loop sets its name and dir
	ops := make([]znode.Op, 0, countOps(len(names), r.Session == 0, try))
	if r.Session == 0 {
		op, err := l.oneShotOp(ctx, a, strings.Join(names, "\x00"))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	for i, name := range names {
		b := a
		if i > 0 {
			b = &acquisition{Acquisition: a.Acquisition, recipe: a.recipe, request: r}
			a.others = append(a.others, b)
		}
		if b.dir, err = PathForCreate(ctx, l.store, name); err != nil {
			return nil, err
		}
		b.request.Name, b.uuid, b.entry, b.rejectDeadlock = name, uuid, entry, !try && l.rejectsDeadlock(r.Deadlock)
		err = l.store.Confirm(ctx, func() error {
			if !try && l.queueFull(b, b.dir) {
				return ErrTooManyWaiters
			}
			return l.checkLockPath(b.dir)
		})
		if err != nil {
			return nil, err
		}
		if try {
			ops = append(ops, checkFreeOp(b.dir, uuid, r.Mode))
		}
	}
	ops = append(ops, createOp(a.dir, uuid, data, &r))
	for _, b := range a.others {
		ops = append(ops, createOp(b.dir, uuid, data, &r))
	}
	if err := l.propose(ctx, a, ops); err != nil {
		return nil, err
	}
	if a.Repeated && modeOf(a.Path) != r.Mode {
		return nil, a.modeMismatchError()
	}
	if a.Repeated && entry != "" {
		// All reentrant acquires of a session and owner have one uuid, so this may be a new acquire or a repeated
		// one. addEntry finds out which, and corrects a.Repeated.
		return l.addEntry(ctx, a, try)
	}
	return a, nil
}

// countOps returns the number of operations with which submitAll requests a number of locks.
func countOps(locks int, opensSession, try bool) int {
	n := locks
	if try {
		n += locks
	}
	if opensSession {
		n++
	}
	return n
}

// modeMismatchError returns the error for a request that found its earlier contender in another mode.
func (a *acquisition) modeMismatchError() error {
	first := cmp.Or(modeOf(a.Path), "exclusive")
	e := &lease.InputError{Field: "mode", Problem: fmt.Sprintf("was %s when this request_id was first used", first), Fix: "repeat the request unchanged, or use a new request_id"}
	if a.entry != "" {
		e.Problem = fmt.Sprintf("differs from %s, the mode in which this owner already has the lock", first)
		e.Fix = "use the same mode, release the lock first, or downgrade it from write to read"
	}
	return e
}

// validate checks the fields that select how to acquire a lock.
func (l *Locker) validate(r *Request) error {
	if r.Compat != CompatCurator && r.Compat != CompatAll && (r.Compat != CompatLatch || r.Candidacy == nil) {
		return &lease.InputError{Field: "compat", Problem: fmt.Sprintf("is %.20q", string(r.Compat)), Fix: `use "all", or omit it`}
	}
	if r.LockDelay < 0 || r.LockDelay > l.cfg.MaxLockDelay {
		return &lease.InputError{Field: "lock_delay", Problem: fmt.Sprintf("is %v; this server takes up to %v", r.LockDelay, l.cfg.MaxLockDelay), Fix: "use a delay from 0s to that limit"}
	}
	if r.Reentrant && r.Session == 0 {
		return &lease.InputError{Field: "session", Problem: "is missing", Fix: "open a session first; reentrant acquires are counted per session and owner"}
	}
	if r.Candidacy != nil && (r.Mode != ModeExclusive || r.Reentrant) {
		return &lease.InputError{Field: "mode", Problem: "is not supported in elections, and neither is reentrant", Fix: "omit both"}
	}
	return errors.Join(r.Mode.validate(), r.Deadlock.validate())
}

// checkFreeOp returns the operation that fails unless a new contender would hold the lock at once. It succeeds
// for a repeated request, which it finds by the uuid.
func checkFreeOp(dir, uuid string, mode Mode) znode.Op {
	return znode.Op{Kind: znode.OpCheckFree, Node: znode.Ephemeral, Path: dir, Protected: uuid, Shared: mode == ModeRead}
}

func createOp(dir, uuid string, data []byte, r *Request) znode.Op {
	return znode.Op{
		Kind: znode.OpCreate, Path: contenderPrefix(dir, uuid, r.infix()), Data: data, ACL: znode.OpenACL,
		Node: znode.Ephemeral, Sequential: true, Parents: true, Protected: uuid,
		KazooAlias: r.Compat == CompatAll, LockDelay: (r.LockDelay + time.Millisecond - 1).Milliseconds(), // rounded up: 0 means none
	}
}

// queueFull reports whether the queue in dir has no place for an acquisition. A repeated or reentrant request
// needs none, because it adds no contender.
func (l *Locker) queueFull(a *acquisition, dir string) (full bool) {
	l.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(dir)
		limit := l.cfg.MaxWaiters
		if a.request.MaxQueue > 0 {
			limit = min(limit, a.request.MaxQueue)
		}
		full = ok && n.QueueLen() >= limit && a.recipe.find(t, a.dir, a.Session, a.uuid, 0) == nil
	})
	return full
}

// oneShotOp gives the acquisition a session of its own, and returns the operation that opens it. name identifies the
// locks or the semaphore, so that a repeated request for them gets the same session.
func (l *Locker) oneShotOp(ctx context.Context, a *acquisition, name string) (znode.Op, error) {
	r := &a.request
	return l.core.OneShotOp(ctx, &a.Acquisition, lease.Options{TTL: r.TTL, Labels: r.Labels, Protocol: r.Protocol}, name+"\x00"+r.RequestID)
}

// checkLastToken returns an error if the cluster could issue a token that is not above last. The client then has last
// from another cluster, for example from one whose data was lost.
func (l *Locker) checkLastToken(ctx context.Context, last Token) error {
	reached := func() (ok bool) {
		l.store.View(func(t *znode.Tree, _ int64) { ok = int64(last) <= t.Zxid() })
		return ok || uint64(last)>>32 < l.store.Epoch() // a token's high 32 bits are its epoch
	}
	if last == 0 || reached() {
		return nil
	}
	if err := l.store.Barrier(ctx); err != nil || reached() { // this member may have been behind
		return err
	}
	return &lease.InputError{Field: "last_token", Problem: fmt.Sprintf("is %d, which this cluster has not reached", last), Fix: "use the cluster that issued the token; if its data is lost, start the new one with --first-token-above"}
}

// propose submits the operations of an acquisition and reads their outcome.
func (l *Locker) propose(ctx context.Context, a *acquisition, ops []znode.Op) error {
	if err := l.checkLastToken(ctx, a.request.LastToken); err != nil {
		return err
	}
	out, sent, err := l.core.Send(ctx, &a.Acquisition, ops, !a.request.ClientKeepsAlive, func(o znode.Outcome, err error) {
		if err == nil && o.Code == znode.OK {
			a.readOutcome(&o)
		}
		l.withdrawLate(a, o.Code, err)
	})
	switch {
	case err != nil:
		return err
	case out.Code == znode.ErrSessionExists:
		// The request was repeated and its session is open: continue in it.
		return l.propose(ctx, a, ops[1:])
	case out.Code != znode.OK:
		return a.recipe.rejectedError(l, a, ops, out)
	}
	a.readOutcome(&out)
	a.keepAliveSent = sent
	return nil
}

// readOutcome reads the contenders that the last operations created or found, for this acquisition and those in
// a.others.
func (a *acquisition) readOutcome(out *znode.Outcome) {
	own := len(out.Results) - len(a.others) - 1
	for i, b := range a.others {
		b.ReadResult(out, own+1+i)
	}
	a.ReadResult(out, own)
}

// tryResult returns the hold of an acquisition that was submitted with try, or the recipe's waitingError if its
// contender waits. In that case an earlier request without try has created the contender, so the contender stays in
// the queue. If this request has added an entry to a reentrant contender, tryResult removes that entry. A repeated
// request has added none.
func (l *Locker) tryResult(ctx context.Context, a *acquisition) (Hold, error) {
	h, err := l.currentHold(a)
	if err == nil && h.State != Held {
		err = a.recipe.waitingError(l, a)
		if a.entry != "" && !a.Repeated {
			err = l.withdrawAndReturn(ctx, a, err)
		}
		return Hold{}, err
	}
	return h, err
}

// currentHold returns the state of the acquisition's contender in this member's tree.
func (l *Locker) currentHold(a *acquisition) (Hold, error) {
	h := Hold{Name: a.request.Name, Revision: a.Revision, Repeated: a.Repeated}
	var p contenderSnapshot
	l.store.View(func(t *znode.Tree, _ int64) {
		n, ok := a.locate(t)
		if !ok {
			return
		}
		p = a.recipe.snapshot(l, t, n)
		if s, ok := t.Session(n.Owner()); ok {
			h.TTL, h.OneShot = s.TTL, s.OneShot
		}
	})
	if p.path == "" {
		if _, _, ok := l.sessions.GetLocal(a.Session); !ok {
			return Hold{}, l.sessions.Lost(a.Session)
		}
		return Hold{}, l.notHeldError(a, Token(a.Stat.Czxid))
	}
	h.Contender = p.contender()
	if p.permits == 0 {
		entries := entriesOf(p.data)
		h.Count = max(1, len(entries))
		if a.useLastEntry && len(entries) > 0 {
			a.entry = entries[len(entries)-1]
		}
	}
	h.Ticket = addEntryToTicket(encodeTicket(h.Token, p.path, h.Session), a.entry)
	if a.keepAliveSent != 0 {
		h.Deadline = lease.Deadline(a.keepAliveSent, h.TTL)
	}
	return h, nil
}

// matches reports whether n, at the acquisition's path, is its znode and not a later one. If the
// acquisition does not know its czxid, any n matches.
func (a *acquisition) matches(n *znode.Node) bool {
	return a.Stat.Czxid == 0 || a.Stat.Czxid == n.Czxid()
}
