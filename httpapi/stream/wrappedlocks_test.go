package stream_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// impatientLocks wraps a Locker, and gives clients no time to come back.
type impatientLocks struct{ *lock.Locker }

func (l impatientLocks) AwaitSessions(ctx context.Context, _ time.Duration, sessions []lease.ID) bool {
	return l.Locker.AwaitSessions(ctx, time.Millisecond, sessions)
}

func TestWrappedLocksConfirmHoldsAndRemoveDeadWaiters(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serveConfig(t, m, func(cfg *stream.Config) { cfg.Service.Locks = impatientLocks{m.Locks} })
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	q.waiter.close()
	eventually(t, func() bool { return q.total() == 1 })
	ended := []wire.HoldID{{Session: q.release.Session, Name: "a", Token: q.holder.mustOK(q.release).Token}}
	if got := q.holder.mustOK(wire.Frame{Kind: wire.Touch, Holds: ended}).Holds; !slices.Equal(got, ended) {
		t.Errorf("ended: %+v; want %+v", got, ended)
	}
}
