package barrier

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// An Entry is a request to enter a double barrier.
type Entry struct {
	Name       string
	ID         string            // the participant's name, needed to repeat the request; empty: a UUID, derived from RequestID if that is set
	RequestID  string            // identifies the participant's entry into one round; empty: none
	Attempt    int               // see [lock.Request]
	Session    lease.ID          // 0: open a one-shot session, which Leave closes unless it is still in use
	Generation int64             // sequence number of the session's connection, see [znode.Owner]; an old number is rejected; 0: not checked
	TTL        time.Duration     // of the one-shot session; see [lease.Options]
	Labels     map[string]string // of the one-shot session
	Count      int               // number of participants that the barrier opens for
	Owner      string            // shown to people
	Protocol   string            // the client's protocol: "rest" or "stream"
	Origin     znode.Origin      // of the one-shot session's client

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
	Token        lock.Token // identifies the participant in this round, for Leave; 0 after Leave
	Open         bool       // enough participants have entered
	Count        int        // number of participants that the barrier opens for; 0 after Leave
	Participants int        // current number

	// TTL is the session's TTL. The session cannot expire before Deadline, by this member's clock. Both are zero
	// with ClientKeepsAlive and after Leave.
	TTL      time.Duration
	Deadline time.Time

	OneShot  bool // the session was opened for this participant
	Revision int64
	Repeated bool // the participant had entered, or left, before this call
}

// A participation is the state of one Enter.
type participation struct {
	acquire.Acquisition // it is repeatable if the client has chosen the ID or a RequestID

	request        Entry
	dir, readyPath string // of the barrier and of its child "ready"
	path           string // of the participant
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
	w := b.addWaiter(e.dir, untilReady, e.path) // before the join, so that openedSince knows of each opening
	defer b.removeWaiter(e.dir, w)
	if err := b.start(ctx, e); err != nil {
		return ParticipantState{}, err
	}
	p, err := b.waitUntilOpen(ctx, e, w, wait)
	if err != nil { // the others would wait for a client that does not know that it has entered
		b.core.Abandon(&e.Acquisition, err)
	}
	return p, err
}

// checkEntry checks the fields of a request, and returns its participation.
func (b *Barriers) checkEntry(ctx context.Context, r Entry) (*participation, error) {
	dir, err := lock.Path(r.Name)
	if err != nil {
		return nil, err
	}
	if r.Count <= 0 || r.Count > b.cfg.MaxParticipants {
		return nil, &lease.InputError{Field: "count", Problem: fmt.Sprintf("%d is not between 1 and %d", r.Count, b.cfg.MaxParticipants), Fix: "give the number of participants that the barrier opens for, the same for all of them"}
	}
	e := &participation{request: r, dir: dir, readyPath: znode.Join(dir, readyName)}
	if err := b.core.Init(ctx, &e.Acquisition, r.RequestID, r.Attempt); err != nil {
		return nil, err
	}
	e.Generation, e.Owner, e.Repeatable = r.Generation, r.Owner, e.Repeatable || r.ID != ""
	if r.ID == "" {
		e.request.ID = lock.UUIDFor(r.RequestID)
	}
	e.path = znode.Join(dir, e.request.ID)
	e.Parts = []attempt.Part{{Contender: attempt.Contender{Kind: attempt.Participant, Dir: dir, Session: r.Session, Path: e.path}}}
	return e, checkID(dir, e.request.ID)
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
		_, entered := t.Get(e.path) // by an earlier attempt of a repeated request
		full = !entered && countParticipants(t, e.dir) >= b.cfg.MaxParticipants
		checked := 0
		for c := range n.Children() {
			if c.Path() == e.path || !c.IsParticipant() {
				continue
			}
			others = barrierdata.Count(attempt.OwnData(t, c))
			if others != 0 {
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

// start gives the participation the operations that create the participant's znode. If that completes the count, the
// same transaction opens the barrier. It first deletes a stale "ready", which remains if all earlier participants have
// died.
func (b *Barriers) start(ctx context.Context, e *participation) error {
	r := &e.request
	data, err := encodeData(barrierdata.Data{Count: r.Count, Owner: r.Owner, Protocol: r.Protocol})
	if err != nil {
		return err
	}
	var ops []znode.Op
	if r.Session == 0 {
		key := "barrier\x00" + r.Name + "\x00" + r.ID
		if r.RequestID != "" { // each round has its own session
			key += "\x00" + r.RequestID
		}
		op, err := b.core.OneShotOp(ctx, &e.Acquisition, lease.Options{TTL: r.TTL, Labels: r.Labels, Protocol: r.Protocol, Origin: r.Origin}, key)
		if err != nil {
			return err
		}
		ops = append(ops, op)
	}
	e.Start(append(ops,
		znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath},
		znode.Op{Kind: znode.OpCreate, Path: e.path, Data: data, ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true, Limit: int32(min(b.cfg.MaxParticipants, math.MaxInt32))},
		// In this operation, Version is the count: the raft leader creates "ready" if at least that many have entered.
		znode.Op{Kind: znode.OpBarrierReady, Path: e.readyPath, Version: int32(r.Count), Data: []byte{}, ACL: znode.OpenACL},
	))
	return nil
}

// waitUntilOpen joins the barrier, and waits until it is open.
func (b *Barriers) waitUntilOpen(ctx context.Context, e *participation, w *waiter, wait time.Duration) (ParticipantState, error) {
	state, err := b.core.Advance(ctx, &e.Acquisition)
	if err == nil && (state == attempt.Waiting || state == attempt.Granted) {
		err = b.checkCount(e) // a participant with another count may have joined at the same time
	}
	timer := b.core.NewTimer(wait, e.request.OnWait)
	if e.OneShot {
		timer.KeepAlive(e.Parts[0].Session, e.TTL)
	}
	closed := &ClosedError{Name: e.request.Name, Count: e.request.Count}
	for err == nil && state == attempt.Waiting {
		if _, err := timer.Wait(ctx, w.woken, nil); err != nil {
			return ParticipantState{}, err
		}
		e.Open = b.openedSince(e.dir, e.Parts[0].Token)
		if timer.Expired {
			b.store.View(func(t *znode.Tree, revision int64) {
				closed.Participants, closed.Revision = countParticipants(t, e.dir), revision
			})
			e.TimeUp("")
		}
		state, err = b.core.Advance(ctx, &e.Acquisition)
	}
	switch {
	case err != nil:
		return ParticipantState{}, err
	case state == attempt.Granted:
		return b.openState(ctx, e)
	case state == attempt.Refused:
		return ParticipantState{}, closed
	}
	return ParticipantState{}, b.failure(e, state)
}

// failure returns the error for a participant that is gone, or that the leader has rejected.
func (b *Barriers) failure(e *participation, state attempt.State) error {
	session := e.Parts[0].Session
	switch _, _, alive := b.sessions.GetLocal(session); {
	case state == attempt.Gone && alive:
		return fmt.Errorf("participant %s was deleted by another client: %w", e.request.ID, ErrClosed)
	case state == attempt.Gone:
		return b.sessions.Lost(session)
	case e.Rejection.Code == znode.ErrNotOwner:
		return &lease.InputError{Field: "id", Problem: fmt.Sprintf("%.40q is in use by another session", e.request.ID), Fix: "choose another id, or leave it out"}
	case e.Rejection.Code == znode.ErrAtLimit:
		return ErrTooManyParticipants
	}
	return b.codeError(e.Rejection.Code, session)
}

// openState returns the participant's state after the barrier has opened.
func (b *Barriers) openState(ctx context.Context, e *participation) (ParticipantState, error) {
	own := &e.Parts[0]
	p := ParticipantState{
		Name: e.request.Name, ID: e.request.ID, Session: own.Session, Token: lock.Token(own.Token), Open: true, Count: e.request.Count,
		OneShot: e.OneShot, Revision: e.Revision, Repeated: e.Repeated,
	}
	if !e.request.ClientKeepsAlive {
		kept, err := b.sessions.KeepAlive(ctx, own.Session, e.Generation)
		if err != nil {
			return ParticipantState{}, err
		}
		p.TTL, p.Deadline = kept.Session.TTL, kept.Deadline
	}
	b.store.View(func(t *znode.Tree, revision int64) {
		p.Participants, p.Revision = countParticipants(t, e.dir), max(p.Revision, revision)
	})
	return p, nil
}
