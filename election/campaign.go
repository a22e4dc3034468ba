package election

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// Campaign enters an election and blocks until the candidate leads, for at most wait. If wait is 0 it does
// not block; if wait is negative there is no time limit. The returned hold is the candidate's term.
//
// r.Candidacy has the candidate's value and priority; nil means no value and priority 0. Otherwise Campaign
// works as [lock.Locker.Acquire] and returns its errors.
func (e *Elections) Campaign(ctx context.Context, r lock.Request, wait time.Duration) (lock.Hold, error) {
	if err := checkRequest(&r); err != nil {
		return lock.Hold{}, err
	}
	return e.locks.Acquire(ctx, r, wait)
}

// Enqueue adds a candidate to the queue without waiting, as [lock.Locker.Enqueue] does.
func (e *Elections) Enqueue(ctx context.Context, r lock.Request) (lock.Hold, error) {
	if err := checkRequest(&r); err != nil {
		return lock.Hold{}, err
	}
	return e.locks.Enqueue(ctx, r)
}

// checkRequest validates the fields that elections treat differently from locks, and sets a missing
// Candidacy.
func checkRequest(r *lock.Request) error {
	if r.Candidacy == nil {
		r.Candidacy = &lock.Candidacy{}
	}
	if p := r.Candidacy.Priority; p < 0 || p > MaxPriority {
		return &lease.InputError{Field: "priority", Problem: fmt.Sprintf("%d is not between 0 and %d", p, MaxPriority), Fix: "use a number in this range, or leave it out for 0"}
	}
	if r.LockDelay != 0 && r.Compat == lock.CompatLatch { // a latch's znode is no queue entry without its session; see docs/adr/0057
		return &lease.InputError{Field: "lock_delay", Problem: `does not work with compat "latch"`, Fix: "leave one of them out"}
	}
	switch r.Compat {
	case lock.CompatCurator, lock.CompatAll, lock.CompatLatch:
		return nil
	}
	return &lease.InputError{Field: "compat", Problem: fmt.Sprintf("%.20q is not supported", r.Compat), Fix: `use "all" or "latch", or leave it out`}
}

// Candidates returns the leader, then the waiting candidates, up to limit in total.
func (e *Elections) Candidates(ctx context.Context, name string, limit int, consistency lock.Read) (lock.Queue, error) {
	q, err := e.locks.Queue(ctx, name, limit, consistency)
	for i := range q.Contenders {
		clearOwnerIfSameAsValue(&q.Contenders[i])
	}
	return q, err
}

// clearOwnerIfSameAsValue clears c.Owner if it equals c.Value. If a znode's data are plain text, as
// ZooKeeper clients write them, package lock reports the text as both Owner and Value. In an election it is
// the value.
func clearOwnerIfSameAsValue(c *lock.Contender) {
	if c.Owner == c.Value {
		c.Owner = ""
	}
}

// A Proclamation is a leader's request to change the value of its term.
type Proclamation struct {
	Name       string     // the election's name
	Session    lease.ID   // the leader's session
	Generation int64      // sequence number of the session's connection, see [znode.Owner]; an old one is rejected; 0: not checked
	Token      lock.Token // the term's token; 0: the session's current term
	Value      string     // the new value
}

// Proclaim changes the value of a term. It succeeds only if the session leads at that moment. Proclaim can
// be repeated safely. The result has only the Name, Token and Revision.
//
// It returns [lock.ErrNotHeld] if the session does not lead with that token, a [*lock.HoldLostError] if
// another client has ended the term, and a [*lease.LostError] if the session has ended.
func (e *Elections) Proclaim(ctx context.Context, p Proclamation) (lock.ReleaseResult, error) {
	dir, owner, err := e.checkLeaderCall(ctx, p.Name, p.Session, p.Generation)
	if err != nil {
		return lock.ReleaseResult{}, err
	}
	stat, data := znode.Stat{}, []byte(nil)
	candidatePath := ""
	// If the function returns false, Find syncs the tree and calls it once more.
	err = e.store.Find(ctx, func(t *znode.Tree, _ int64) bool {
		n, ok := findCandidate(t, dir, p.Session, p.Token)
		if ok {
			candidatePath, stat, data = n.Path(), n.Stat(), attempt.OwnData(t, n)
		}
		return ok
	})
	if err != nil {
		return lock.ReleaseResult{}, err
	}
	if candidatePath == "" {
		return lock.ReleaseResult{}, e.notLeaderError(p.Name, p.Session, p.Token)
	}
	data, err = withValue(data, p.Value)
	if err != nil {
		return lock.ReleaseResult{}, err
	}
	out, err := e.store.Do(ctx, &znode.Request{Session: p.Session, Owner: owner, Ops: []znode.Op{
		// The candidate may still be waiting. This operation rejects the request unless the candidate leads.
		{Kind: znode.OpCheckHolder, Path: dir, Czxid: stat.Czxid},
		{Kind: znode.OpSetData, Path: candidatePath, Data: data, Version: -1, Czxid: stat.Czxid, Own: true},
	}})
	token := lock.Token(stat.Czxid)
	switch {
	case err != nil:
		return lock.ReleaseResult{}, err
	case out.Code == znode.OK:
		return lock.ReleaseResult{Name: p.Name, Token: token, Revision: out.Revision}, nil
	case out.Code == znode.ErrNotHolder, out.Code == znode.ErrNoNode, out.Code == znode.ErrNotOwner:
		return lock.ReleaseResult{}, e.notLeaderError(p.Name, p.Session, token)
	}
	return lock.ReleaseResult{}, e.codeError(out.Code, p.Session)
}

// withValue returns a candidate's data with a new value. ownData is the result of [attempt.OwnData].
func withValue(ownData []byte, value string) ([]byte, error) {
	if ownData == nil { // a ZooKeeper client's value is all of its data
		return []byte(value), nil
	}
	return lock.ReplaceCandidateValue(ownData, value)
}

// checkLeaderCall validates the name and the session of a call that only a leader may make. It returns the
// path of the election's znode, and the connection that owns the session. It does not check that the
// session leads.
func (e *Elections) checkLeaderCall(ctx context.Context, name string, session lease.ID, generation int64) (dir string, owner znode.Owner, err error) {
	if dir, err = lock.Path(name); err != nil {
		return "", owner, err
	}
	if session == 0 {
		return "", owner, &lease.InputError{Field: "session", Problem: "is missing", Fix: "give the session that campaign returned"}
	}
	owner, err = e.sessions.Owner(ctx, session, generation)
	return dir, owner, err
}

// notLeaderError returns the error for a session that does not lead with a token; see [Elections.Proclaim].
func (e *Elections) notLeaderError(name string, session lease.ID, token lock.Token) error {
	if _, _, ok := e.sessions.GetLocal(session); !ok {
		return e.sessions.Lost(session)
	}
	if err := e.locks.Ended(name, token); err != nil {
		return err
	}
	return lock.ErrNotHeld // the leader has resigned or handed over
}

// codeError returns the code, or a [*lease.LostError] if the session has ended.
func (e *Elections) codeError(code znode.Code, session lease.ID) error {
	if code == znode.ErrSessionExpired {
		return e.sessions.Lost(session)
	}
	return code
}
