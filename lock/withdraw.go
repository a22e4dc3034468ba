package lock

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// AwaitSessions returns when clients have had the time d to attach their sessions, with a leader and a member that is not slow.
// It returns false if ctx ends or the store closes first.
func (l *Locker) AwaitSessions(ctx context.Context, d time.Duration, sessions []lease.ID) bool {
	return l.core.AwaitSessions(ctx, d, sessions)
}

// WithdrawInBackground removes the waiter or hold of the request r.RequestID from the lock or semaphore r.Name, for a
// client that has gone without learning of a grant. The leader refuses that unless r.Generation is still that of the
// session. No lock-delay starts. WithdrawInBackground does not block, and it retries until the outcome is known.
func (l *Locker) WithdrawInBackground(r Release) {
	l.core.Do(func(ctx context.Context) error {
		kind, found := l.kindOfRequest(&r)
		if !found {
			return nil
		}
		_, err := l.release(access.ForCleanup(ctx), kind, &r)
		if errors.Is(err, store.ErrUncertain) || errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrBusy) {
			return err
		}
		return nil // it is withdrawn or gone, or the client is back
	})
}

// kindOfRequest finds the request that r selects in this member's tree.
func (l *Locker) kindOfRequest(r *Release) (kind attempt.Kind, found bool) {
	path, err := Path(r.Name)
	if err != nil {
		return 0, false
	}
	l.store.View(func(t *znode.Tree, _ int64) {
		for _, k := range []attempt.Kind{attempt.Lock, attempt.Permits} {
			if c := contenderAt(k, path, r.Session); c.Find(t, UUIDFor(r.RequestID), 0) != nil {
				kind, found = k, true
			}
		}
	})
	return kind, found
}
