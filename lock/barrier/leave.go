package barrier

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// An Exit is a request to leave a double barrier.
type Exit struct {
	Name       string
	ID         string // the participant's, as Enter returned it
	Session    lease.ID
	Token      lock.Token // as Enter returned it, so that a late Leave does not end a later round; 0: any round
	Generation int64      // must be the session's current generation (see [znode.Owner]); 0: not checked
	// OnWait, if not nil, is called once if Leave has to wait. It must not block.
	OnWait func()
}

// Leave leaves a double barrier and blocks until all other participants have left, for at most wait. If
// wait is 0, it does not wait for other participants; if wait is negative, there is no time limit. The result has the number of
// participants that are still there. The last participant to leave closes the barrier, so that it can be used again.
//
// The participant also leaves if the time runs out, or if ctx ends during the wait. In the second case, Leave
// returns ctx's cause. If the participant had left before, Leave only waits for the others, and sets Repeated in
// the result. After [store.ErrUnavailable], the participant may still be there: repeat the call.
//
// As in Curator, the participant with the lowest name keeps its znode while Leave waits for the others. Curator
// clients wait for the deletion of that znode, and so for all participants. A one-shot session is closed when
// Leave ends, unless it has another participant, a hold or a waiter.
func (b *Barriers) Leave(ctx context.Context, x Exit, wait time.Duration) (ParticipantState, error) {
	dir, err := lock.Path(x.Name)
	if err != nil {
		return ParticipantState{}, err
	}
	switch {
	case x.ID == "":
		return ParticipantState{}, &lease.InputError{Field: "id", Problem: "is missing", Fix: "give the one that enter returned"}
	case x.Session == 0:
		return ParticipantState{}, &lease.InputError{Field: "session", Problem: "is missing", Fix: "give the one that enter returned"}
	case checkID(dir, x.ID) != nil:
		return ParticipantState{}, &lease.InputError{Field: "id", Problem: "is not the id of a participant", Fix: "give the one that enter returned"}
	}
	e := &departure{
		Contender: attempt.Contender{Kind: attempt.Participant, Dir: dir, Session: x.Session, Path: znode.Join(dir, x.ID)},
		request:   x, client: access.ClientOf(ctx),
	}
	if err := b.findParticipant(ctx, e); err != nil {
		return ParticipantState{}, err
	}
	w := b.addWaiter(dir, untilEmpty, e.Path)
	defer b.removeWaiter(dir, w)
	c := b.core.NewTimer(wait, x.OnWait)
	if e.Token != 0 && e.ttl != 0 {
		c.KeepAlive(e.Session, e.ttl)
	}
	if err := b.leaveAndWait(ctx, e, w, &c); err != nil {
		return ParticipantState{}, err
	}
	if e.oneShot {
		if err := b.core.CloseIfUnused(ctx, e.Session); err != nil {
			b.core.CloseInBackground(e.Session)
		}
	}
	p := ParticipantState{Name: x.Name, ID: x.ID, Session: x.Session, Repeated: e.Token == 0}
	b.store.View(func(t *znode.Tree, revision int64) {
		p.Participants, p.Revision = countParticipants(t, dir), revision
		p.OneShot = e.oneShot && t.NumEphemerals(e.Session) == 0
	})
	return p, nil
}

// A departure is the state of one Leave. Its Token is 0 if the participant has left before.
type departure struct {
	attempt.Contender
	request Exit
	client  *access.Client // that sent the request; nil: the listener requires no account
	oneShot bool           // this Leave closes the session, unless it has other znodes
	ttl     time.Duration  // of a one-shot session; 0: the client sends the keepalives
}

// findParticipant reads the participant that leaves.
func (b *Barriers) findParticipant(ctx context.Context, e *departure) error {
	if _, err := b.sessions.Owner(ctx, e.Session, e.request.Generation); err != nil {
		return err
	}
	// Leave waits for all participants, so the tree must also show those that entered through other members.
	if err := b.store.Sync(ctx); err != nil {
		return err
	}
	otherSession, alive := false, false
	b.store.View(func(t *znode.Tree, _ int64) {
		s, open := t.Session(e.Session)
		alive = open
		if open && s.OneShot {
			e.ttl = s.TTL
		}
		switch n, ok := t.Get(e.Path); {
		case !ok:
			e.oneShot = open && s.OneShot
		case e.request.Token != 0 && n.Czxid() != int64(e.request.Token): // a later round uses the id, and maybe the session
		default:
			otherSession, e.Token, e.oneShot = n.Owner() != e.Session, n.Czxid(), open && s.OneShot
		}
	})
	switch {
	case otherSession:
		return &lease.InputError{Field: "id", Problem: "belongs to another session's participant", Fix: "give the id and the session that enter returned"}
	case e.Token != 0:
		return nil
	case !alive:
		// A closed session is expected: a one-shot session is closed when its participant leaves.
		if lost, ok := errors.AsType[*lease.LostError](b.sessions.Lost(e.Session)); ok && lost.Cause != lease.Closed {
			return lost
		}
	}
	return nil
}

// A barrierView is the state of a double barrier from the view of one participant that leaves.
type barrierView struct {
	present bool // the participant's znode exists
	lowest  bool // no other participant has a lower name
	others  int  // number of other participants
	open    bool // the child "ready" exists
}

// view reads the state from this member's tree.
func (b *Barriers) view(e *departure) (s barrierView) {
	b.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(e.Dir)
		if !ok {
			return
		}
		own, ok := t.Get(e.Path)
		s.present = ok && own.Czxid() == e.Token
		_, s.open = getUnlessDirectory(t, znode.Join(e.Dir, readyName))
		s.others = countParticipants(t, e.Dir)
		if !s.present {
			return
		}
		s.others--
		s.lowest = true
		for c := range n.Children() {
			if c.Path() < e.Path && c.IsParticipant() {
				s.lowest = false
				return
			}
		}
	})
	return s
}

// leaveAndWait waits until the others have left or the time runs out. It deletes the participant before the wait
// or, if the participant has the lowest name, after it.
func (b *Barriers) leaveAndWait(ctx context.Context, e *departure, w *waiter, c *acquire.Timer) error {
	for {
		s := b.view(e)
		switch {
		case s.present && (s.others == 0 || !s.lowest || c.Expired):
			last := s.others == 0
			if err := b.deleteParticipant(ctx, e); err != nil || last || c.Expired {
				return err
			}
			continue
		case !s.present && s.others == 0:
			if s.open { // the last participant has died, or its client did not delete "ready": this operation deletes it
				_, err := b.store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpBarrierReady, Path: znode.Join(e.Dir, readyName)}}})
				return err
			}
			return nil
		}
		ok, err := c.Wait(ctx, w.woken, nil)
		switch {
		case err != nil && s.present:
			b.leaveInBackground(e)
			return err
		case err != nil:
			if e.oneShot {
				b.core.CloseInBackground(e.Session)
			}
			return err
		case !ok && !s.present:
			return nil
		}
		// If the time has run out, the next iteration of this loop deletes the participant.
	}
}

// deleteParticipant deletes the participant's znode, and also "ready" if no other participant is left.
func (b *Barriers) deleteParticipant(ctx context.Context, e *departure) error {
	r := acquire.Release{Release: attempt.Release{Contender: e.Contender, WithToken: e.Token}, Generation: e.request.Generation}
	state, err := b.core.Release(ctx, &r)
	switch {
	case errors.Is(err, znode.ErrSessionMoved), errors.Is(err, lease.ErrLost):
	case err != nil:
		b.leaveInBackground(e)
	case state == attempt.Rejected, r.Code == znode.ErrSessionExpired:
		return b.codeError(r.Code, e.Session)
	}
	return err
}

// leaveInBackground deletes the participant without blocking the caller, and closes an unused one-shot session. It retries
// until the outcome is known. If this member dies first, the end of the session deletes the participant.
func (b *Barriers) leaveInBackground(e *departure) {
	b.core.Do(func(ctx context.Context) error {
		r := acquire.Release{Release: attempt.Release{Contender: e.Contender, WithToken: e.Token}}
		state, err := b.core.Release(access.WithClient(ctx, e.client), &r)
		if err == nil && e.oneShot && state == attempt.Done {
			err = b.core.CloseIfUnused(ctx, e.Session)
		}
		return err
	})
}

// A DoubleBarrierState describes a double barrier.
type DoubleBarrierState struct {
	Name         string
	Open         bool
	Count        int // the barrier opens at this number of participants; 0: no participant has given a count
	Participants []Participant
	Total        int // number of participants; the list may be shorter
	Revision     int64
}

// A Participant is a participant of a double barrier, over any protocol.
type Participant struct {
	ID       string
	Session  lease.ID
	Count    int // number of participants that it waits for; 0: not given
	Owner    string
	Protocol string    // the client's protocol
	Since    time.Time // when it entered, by the clock of the quorum's leader
}

// DoubleBarrier returns the state of a double barrier with up to limit participants, in no particular order.
func (b *Barriers) DoubleBarrier(ctx context.Context, name string, limit int, fresh store.Read) (DoubleBarrierState, error) {
	dir, err := lock.Path(name)
	if err != nil {
		return DoubleBarrierState{}, err
	}
	if err := b.store.WaitFresh(ctx, fresh); err != nil {
		return DoubleBarrierState{}, err
	}
	state := DoubleBarrierState{Name: name}
	var data [][]byte // of each participant; decoded later, because the apply loop waits while the tree is being read
	b.store.View(func(t *znode.Tree, revision int64) {
		state.Revision = revision
		n, ok := t.Get(dir)
		if !ok {
			return
		}
		_, state.Open = getUnlessDirectory(t, znode.Join(dir, readyName))
		state.Total = countParticipants(t, dir)
		for c := range n.Children() {
			if !c.IsParticipant() {
				continue
			}
			if len(data) == limit {
				break
			}
			p := Participant{ID: c.Name(), Session: c.Owner(), Since: time.UnixMilli(c.Stat().Ctime)}
			if attempt.OwnData(t, c) == nil {
				p.Protocol = znode.ZooKeeper.Name()
			}
			state.Participants = append(state.Participants, p)
			data = append(data, c.PublicData())
		}
	})
	for i := range data {
		p, d := &state.Participants[i], barrierdata.Plain(data[i])
		if p.Protocol == "" {
			d = barrierdata.Decode(data[i])
		}
		p.Count, p.Owner, p.Protocol = d.Count, d.Owner, d.Protocol
		state.Count = cmp.Or(state.Count, d.Count)
	}
	return state, nil
}
