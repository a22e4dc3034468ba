package barrier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/internal/acquire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

// An Entry is a request to enter a double barrier.
type Entry struct {
	Name       string
	ID         string            // the participant's name, needed to repeat the request; empty: a new UUID
	Session    lease.ID          // 0: open a one-shot session, which ends when the participant leaves
	Generation int64             // sequence number of the session's connection, see [znode.Owner]; an old number is rejected; 0: not checked
	TTL        time.Duration     // of the one-shot session; see [lease.Options]
	Labels     map[string]string // of the one-shot session
	Count      int               // number of participants that the barrier opens for
	Owner      string            // shown to people
	Protocol   string            // the client's protocol: "rest" or "stream"

	// ClientKeepsAlive means that the client sends keepalives itself, and computes from them how long its
	// session lives. Enter then does not wait for a confirmed keepalive, and returns no Deadline. It
	// requires a Session.
	ClientKeepsAlive bool
	// OnWait, if not nil, is called once if Enter has to wait. It must not block.
	OnWait func()
}

// A ParticipantState describes a participant of a double barrier.
type ParticipantState struct {
	Name         string
	ID           string
	Session      lease.ID
	Open         bool // enough participants have entered
	Count        int  // number of participants that the barrier opens for; 0 after Leave
	Participants int  // current number

	// TTL is the session's TTL. The session cannot expire before Deadline, by this member's clock. Both are zero
	// with ClientKeepsAlive and after Leave.
	TTL      time.Duration
	Deadline time.Time

	OneShot  bool // the session was opened for this participant
	Revision int64
	Repeated bool // the participant had entered, or left, before this call
}

// A participation is the state of one Enter or Leave.
type participation struct {
	acquire.Acquisition // of the participant's znode; it is repeatable if the client has chosen the ID

	request        Entry
	client         *access.Client // that sent the request; nil: the listener requires no account
	dir, readyPath string         // of the barrier and of its child "ready"
	data           []byte         // of the participant's znode
	joined         bool           // this request has created the participant, or found it already there in the same session
	open           bool
}

func newParticipation(ctx context.Context, dir string, r Entry) *participation {
	e := &participation{request: r, dir: dir, readyPath: znode.Join(dir, readyName), client: access.ClientOf(ctx)}
	e.Session, e.Generation, e.Path = r.Session, r.Generation, znode.Join(dir, r.ID)
	return e
}

// Enter enters a double barrier and blocks until r.Count participants have entered, for at most wait. If
// wait is 0, it does not wait for other participants; if wait is negative, there is no time limit.
//
// If the time runs out, Enter withdraws the participant, that is, deletes its znode, and returns a
// [*ClosedError]. If ctx ends during the wait, it withdraws the participant and returns the cause. It returns a
// [*CountError] if the other participants give a different count, and a [*lease.LostError] if the session ends
// first.
//
// While the participant is at the barrier, an Entry with the same ID can be repeated at any member.
func (b *Barriers) Enter(ctx context.Context, r Entry, wait time.Duration) (ParticipantState, error) {
	e, err := b.checkEntry(ctx, r)
	if err != nil {
		return ParticipantState{}, err
	}
	if err := b.store.Confirm(ctx, func() error { return errors.Join(b.checkCount(e), b.checkOtherUse(e)) }); err != nil {
		return ParticipantState{}, err
	}
	w := b.addWaiter(e.dir, untilReady, e.Path) // before join, so that openedSince knows of each opening
	defer b.removeWaiter(e.dir, w)
	if err := b.join(ctx, e); err != nil {
		return ParticipantState{}, err
	}
	if err := b.checkCount(e); err != nil { // a participant with another count has joined at the same time
		b.withdrawInBackground(e)
		return ParticipantState{}, err
	}
	if err := b.waitUntilOpen(ctx, e, w, wait); err != nil {
		return ParticipantState{}, err
	}
	return b.openState(ctx, e)
}

// checkEntry checks the fields of a request, and returns its participation.
func (b *Barriers) checkEntry(ctx context.Context, r Entry) (*participation, error) {
	dir, err := lock.PathForCreate(ctx, b.store, r.Name)
	if err != nil {
		return nil, err
	}
	if r.Count <= 0 || r.Count > b.cfg.MaxParticipants {
		return nil, &lease.InputError{Field: "count", Problem: fmt.Sprintf("%d is not between 1 and %d", r.Count, b.cfg.MaxParticipants), Fix: "give the number of participants that the barrier opens for, the same for all of them"}
	}
	repeatable := r.ID != ""
	if !repeatable {
		r.ID = lock.UUIDFor("")
	}
	if err := checkID(dir, r.ID); err != nil {
		return nil, err
	}
	e := newParticipation(ctx, dir, r)
	e.Repeatable = repeatable
	e.data, err = (&znodeData{Count: r.Count, Owner: r.Owner, Protocol: r.Protocol}).encode()
	return e, err
}

// maxCountChecks is the maximum number of participants that checkCount reads to find one with a count.
// It skips ZooKeeper clients, which store no count. All other participants have the same count, so checkCount
// stops at the first of them.
const maxCountChecks = 64

// checkCount returns an error if another participant gives a different count, or if MaxParticipants have entered.
func (b *Barriers) checkCount(e *participation) error {
	others, full := 0, false
	b.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(e.dir)
		if !ok {
			return
		}
		_, entered := t.Get(e.Path) // by an earlier attempt of a repeated request
		full = !entered && countParticipants(t, e.dir) >= b.cfg.MaxParticipants
		checked := 0
		for c := range n.Children() {
			if c.Path() == e.Path || !c.IsParticipant() {
				continue
			}
			if others = decodeZnodeData(c.Data()).Count; others != 0 {
				return
			}
			if checked++; checked == maxCountChecks {
				return
			}
		}
	})
	switch {
	case others != 0 && others != e.request.Count:
		return &CountError{Name: e.request.Name, Count: e.request.Count, Others: others}
	case full:
		return ErrTooManyParticipants
	}
	return nil
}

// checkOtherUse rejects a name whose child "ready" is itself in use as a barrier or a value (see package data).
// Enter would delete that child, or mistake it for the sign that the double barrier is open. A "ready" that remains
// from earlier participants is accepted: it is empty or contains the IP address of a Curator client. checkOtherUse
// also rejects the directory of a semaphore's permits, because each participant would count as a permit.
func (b *Barriers) checkOtherUse(e *participation) (err error) {
	b.store.View(func(t *znode.Tree, _ int64) {
		if lock.KeepsPermits(t, e.dir) {
			err = &lease.InputError{Field: "name", Problem: "is where a semaphore keeps its permits", Fix: `choose a name that does not end in "/leases"`}
			return
		}
		n, ok := getUnlessDirectory(t, e.readyPath)
		if !ok || len(n.Data()) == 0 || lock.HasDoubleBarrier(n.Parent()) {
			return
		}
		if _, notAddress := netip.ParseAddr(string(n.Data())); notAddress != nil {
			err = &lease.InputError{Field: "name", Problem: fmt.Sprintf("needs %.100q, which is in use as a barrier or a value", e.readyPath[1:]), Fix: "choose another name for the double barrier"}
		}
	})
	return err
}

// join creates the participant's znode. If that completes the count, the same transaction opens the
// barrier. It first deletes a stale "ready", which remains if all earlier participants have died.
func (b *Barriers) join(ctx context.Context, e *participation) error {
	deleteOld := znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath}
	create := znode.Op{Kind: znode.OpCreate, Path: e.Path, Data: e.data, ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true}
	// In this operation, Version is the count: the raft leader creates "ready" if at least that many have entered.
	open := znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath, Version: int32(e.request.Count), Data: []byte{}, ACL: znode.OpenACL}
	var openSession []znode.Op
	if e.Session == 0 {
		r := &e.request
		op, err := b.core.OneShotOp(ctx, &e.Acquisition, lease.Options{TTL: r.TTL, Labels: r.Labels, Protocol: r.Protocol}, "barrier\x00"+r.Name+"\x00"+r.ID)
		if err != nil {
			return err
		}
		openSession = []znode.Op{op}
	}
	// If the znode exists, writing it increments its version. The cleanup of an earlier Enter then does not
	// delete it.
	exists := false
	for range maxTries {
		ops := append(openSession[:len(openSession):len(openSession)], deleteOld, create, open)
		if exists {
			ops = []znode.Op{{Kind: znode.OpSetData, Path: e.Path, Data: e.data, Version: -1, Own: true}, open}
		}
		out, _, err := b.core.Send(ctx, &e.Acquisition, ops, false, func(o znode.Outcome, err error) {
			if err == nil && o.Code == znode.OK {
				e.recordJoin(&o, exists)
			}
			b.core.WithdrawLate(&e.Acquisition, o.Code, err, e.find, func(ctx context.Context) error { return b.withdraw(ctx, e) })
		})
		switch {
		case err != nil:
			return err
		case out.Code == znode.OK:
			e.recordJoin(&out, exists)
			return nil
		case out.Code == znode.ErrSessionExists: // a repeated request: use the session of the first one
			openSession = nil
		case out.Code == znode.ErrNodeExists, out.Code == znode.ErrNotOwner:
			if exists, err = b.isOwnParticipant(e); err != nil {
				return err
			}
		case out.Code == znode.ErrNoNode && exists:
			exists = false // the cleanup of an earlier attempt has just deleted the znode
		default:
			return b.codeError(out.Code, e.Session)
		}
	}
	return store.ErrUnavailable // other clients have changed the znode before each attempt
}

// recordJoin stores the result of a successful join. repeated means that the znode existed before.
func (e *participation) recordJoin(out *znode.Outcome, repeated bool) {
	e.joined, e.Revision, e.Repeated = true, out.Revision, repeated
	last := len(out.Results) - 1
	e.open = out.Results[last].Path != "" // the path of "ready", if it exists
	e.Stat = out.Results[last-1].Stat
}

// find returns the participant's znode if it belongs to the caller's session.
func (e *participation) find(t *znode.Tree) *znode.Node {
	if n, ok := t.Get(e.Path); ok && n.Owner() == e.Session {
		return n
	}
	return nil
}

// isOwnParticipant reports whether the existing participant belongs to the caller's session. It returns
// false if the znode has disappeared, and an error if the participant belongs to another session.
func (b *Barriers) isOwnParticipant(e *participation) (own bool, err error) {
	b.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(e.Path)
		switch {
		case !ok: // own stays false
		case n.Owner() == e.Session:
			own = true
		default:
			err = &lease.InputError{Field: "id", Problem: fmt.Sprintf("%.40q is in use by another session", e.request.ID), Fix: "choose another id, or leave it out"}
		}
	})
	return own, err
}

// waitUntilOpen waits until the barrier is open. On any error it withdraws the participant.
func (b *Barriers) waitUntilOpen(ctx context.Context, e *participation, w *waiter, wait time.Duration) error {
	c := b.core.NewTimer(wait, e.request.OnWait)
	c.KeepAlive(&e.Acquisition)
	for !e.open {
		deleted := false
		b.store.View(func(t *znode.Tree, _ int64) {
			n, ok := t.Get(e.Path)
			deleted = !ok || n.Czxid() != e.Stat.Czxid
			_, e.open = getUnlessDirectory(t, e.readyPath)
		})
		e.open = !deleted && e.open || b.openedSince(e.dir, e.Stat.Czxid)
		switch {
		case e.open:
			return nil
		case deleted:
			if e.OwnsSession() {
				b.core.CloseInBackground(e.Session)
			}
			return b.deletedError(e)
		case c.Expired:
			return b.withdrawUnlessOpen(ctx, e)
		}
		if _, err := c.Wait(ctx, w.woken, nil); err != nil {
			b.withdrawInBackground(e)
			return err
		}
	}
	return nil
}

func (b *Barriers) deletedError(e *participation) error {
	if _, _, ok := b.sessions.GetLocal(e.Session); !ok {
		return b.sessions.Lost(e.Session)
	}
	return fmt.Errorf("participant %s was deleted by another client: %w", e.request.ID, ErrClosed)
}

// withdrawUnlessOpen deletes a participant whose time has run out. It returns nil if the barrier has opened
// first.
func (b *Barriers) withdrawUnlessOpen(ctx context.Context, e *participation) error {
	closed := &ClosedError{Name: e.request.Name, Count: e.request.Count}
	b.store.View(func(t *znode.Tree, revision int64) {
		closed.Participants, closed.Revision = countParticipants(t, e.dir), revision
	})
	checkClosed := znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath, Version: -1} // fails if "ready" exists
	out, err := b.store.Do(ctx, e.leaveRequest(checkClosed))
	switch {
	case err != nil, out.Code == znode.ErrNoAuth: // ErrNoAuth: the ACL or the client's account does not allow the deletion, or no longer does
		b.withdrawInBackground(e)
	case out.Code == znode.ErrNodeExists:
		e.open = true
		return nil
	case out.Code == znode.OK && e.OwnsSession():
		b.core.CloseInBackground(e.Session)
	}
	return closed
}

// leaveRequest returns the request that deletes the participant, and also "ready" if no other participant is left. The
// operations in before are evaluated first.
func (e *participation) leaveRequest(before ...znode.Op) *znode.Request {
	op := znode.Op{Kind: znode.OpDelete, Path: e.Path, Version: e.WithdrawVersion(), Czxid: e.Stat.Czxid, Own: true}
	return &znode.Request{Session: e.Session, Ops: append(before, op, znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath})}
}

// withdrawInBackground deletes the participant without blocking the caller. It retries until the outcome is
// known. If this member dies first, the end of the session deletes the participant.
func (b *Barriers) withdrawInBackground(e *participation) {
	b.core.Do(func(ctx context.Context) error { return b.withdraw(ctx, e) })
}

// withdraw deletes the participant with the client's credentials. If these do not suffice and the join has
// succeeded, it bypasses the ACLs and deletes the participant's znode, but not "ready". The next participant to enter
// deletes a stale "ready".
func (b *Barriers) withdraw(ctx context.Context, e *participation) error {
	out, err := b.store.Do(access.WithClient(ctx, e.client), e.leaveRequest())
	if err == nil && out.Code == znode.ErrNoAuth && e.joined {
		r := e.leaveRequest()
		r.Ops = r.Ops[:1]
		out, err = b.store.Do(access.ForCleanup(ctx), r)
	}
	if err = cmp.Or(err, store.CleanupError(out.Code)); err != nil || !e.OwnsSession() {
		return err
	}
	return b.core.CloseSession(ctx, e.Session)
}

// openState returns the participant's state after the barrier has opened. On an error it withdraws the
// participant, because the others would wait for a client that does not know that it has entered.
func (b *Barriers) openState(ctx context.Context, e *participation) (ParticipantState, error) {
	p := ParticipantState{
		Name: e.request.Name, ID: e.request.ID, Session: e.Session, Open: true, Count: e.request.Count,
		OneShot: e.OneShot, Revision: e.Revision, Repeated: e.Repeated,
	}
	if !e.request.ClientKeepsAlive {
		kept, err := b.sessions.KeepAlive(ctx, e.Session, e.Generation)
		if err != nil {
			b.withdrawInBackground(e)
			return ParticipantState{}, err
		}
		p.TTL, p.Deadline = kept.Session.TTL, kept.Deadline
	}
	b.store.View(func(t *znode.Tree, revision int64) {
		p.Participants, p.Revision = countParticipants(t, e.dir), max(p.Revision, revision)
	})
	return p, nil
}
