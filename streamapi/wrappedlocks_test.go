package streamapi_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/streamapi"
)

// impatientLocks wraps a Locker, and gives clients no time to come back.
type impatientLocks struct{ *lock.Locker }

func (l impatientLocks) AwaitSessions(ctx context.Context, _ time.Duration, sessions []lease.ID) bool {
	return l.Locker.AwaitSessions(ctx, time.Millisecond, sessions)
}

func TestWrappedLocksConfirmHoldsAndRemoveDeadWaiters(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	start := func(locks api.Locks) (url string, warned bool) {
		var log quorumtest.LogBuffer
		_, url = serveConfig(t, m, func(cfg *streamapi.Config) {
			cfg.Service.Locks, cfg.Logger = locks, slog.New(slog.NewTextHandler(&log, nil))
		})
		return url, strings.Contains(log.String(), "embed *lock.Locker")
	}
	if _, warned := start(struct{ api.Locks }{m.Locks}); !warned {
		t.Error("no warning about a wrapper that has only the methods of api.Locks")
	}
	url, warned := start(impatientLocks{m.Locks})
	if warned {
		t.Error("a warning about a wrapper that embeds the Locker")
	}
	q := queueBehind(t, url, url, wire.Frame{Kind: wire.Enqueue, Name: "a", Transient: true})
	q.waiter.close()
	eventually(t, func() bool { return q.total() == 1 })
	ended := []wire.HoldID{{Session: q.release.Session, Name: "a", Token: q.holder.mustOK(q.release).Token}}
	if got := q.holder.mustOK(wire.Frame{Kind: wire.Touch, Holds: ended}).Holds; !slices.Equal(got, ended) {
		t.Errorf("ended: %+v; want %+v", got, ended)
	}
}
