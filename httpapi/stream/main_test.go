package stream_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...) }

// serve starts a Server on a real member. It returns the URL to dial.
func serve(tb testing.TB, m *membertest.Member, limits stream.Limits) (*stream.Server, string) {
	tb.Helper()
	return serveWithLimits(tb, m, limits, service.DefaultLimits)
}

func serveWithLimits(tb testing.TB, m *membertest.Member, limits stream.Limits, text service.Limits) (*stream.Server, string) {
	tb.Helper()
	return serveConfig(tb, m, func(cfg *stream.Config) { cfg.Service.Limits, cfg.Limits = text, limits })
}

// serveConfig is serve with a Config that change has changed.
func serveConfig(tb testing.TB, m *membertest.Member, change func(*stream.Config)) (*stream.Server, string) {
	tb.Helper()
	cfg := stream.Config{
		Service: &service.Service{
			Services: service.Services{
				Sessions: m.Sessions, Locks: m.Locks, Fences: m.Locks, Names: m.Locks, Barriers: m.Barriers, Values: m.Data,
				Elections: m.Elections, Subscribe: service.Subscriber(m.Locks.Subscribe),
			},
			Limits: service.DefaultLimits, Log: slog.New(slog.DiscardHandler),
		},
		Member: m.Quorum.ID(), Hello: func() stream.Hello { return stream.Hello{Member: m.Name()} },
		Revision: m.Store.Revision, ErrorCode: errorCode,
	}
	change(&cfg)
	srv, err := stream.New(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	return srv, listen(tb, srv)
}

// serveWithData starts a Server that also has codes for the errors of barriers and data.
func serveWithData(tb testing.TB) string {
	tb.Helper()
	_, url := serveConfig(tb, membertest.StartOne(tb), func(cfg *stream.Config) { cfg.ErrorCode = errorCodeWithData })
	return url
}

func listen(tb testing.TB, srv *stream.Server) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := srv.Serve(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}))
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = srv.Close(ctx)
		s.Close()
	})
	return "ws" + strings.TrimPrefix(s.URL, "http")
}

// errorCode stands in for the REST API's table of errors.
func errorCode(err error) (string, bool) {
	for _, row := range []struct {
		err  error
		code string
	}{
		{lock.ErrHeld, wire.CodeLockHeld},
		{lock.ErrDeadlock, wire.CodeDeadlock},
		{lock.ErrHoldLost, wire.CodeHoldLost},
		{lease.ErrLost, wire.CodeSessionLost},
		{lock.ErrNotHeld, wire.CodeNotHeld},
		{lock.ErrStaleToken, wire.CodeStaleToken},
		{lock.ErrNoTicket, wire.CodeNoTicket},
		{lease.ErrTooManySessions, wire.CodeTooManySessions},
	} {
		if errors.Is(err, row.err) {
			return row.code, false
		}
	}
	return otherErrorCode(err)
}

func otherErrorCode(err error) (string, bool) {
	if _, ok := errors.AsType[*lease.InputError](err); ok {
		return wire.CodeBadRequest, false
	}
	switch {
	case errors.Is(err, store.ErrBusy):
		return wire.CodeTooManyRequests, true
	case errors.Is(err, store.ErrUncertain):
		return wire.CodeUncertain, true
	case errors.Is(err, store.ErrUnavailable):
		return wire.CodeUnavailable, true
	case errors.Is(err, store.ErrClosed):
		return wire.CodeShuttingDown, true
	case errors.Is(err, znode.ErrSessionMoved):
		return wire.CodeSessionMoved, false
	}
	return wire.CodeInternal, false
}

// errorCodeWithData is errorCode with the errors of barriers and data.
func errorCodeWithData(err error) (string, bool) {
	for _, row := range []struct {
		err  error
		code string
	}{
		{barrier.ErrClosed, wire.CodeBarrierClosed},
		{barrier.ErrCountMismatch, wire.CodeBarrierCount},
		{barrier.ErrNotABarrier, wire.CodeNotABarrier},
		{data.ErrNotHolder, wire.CodeNotHolder},
		{data.ErrVersionMismatch, wire.CodeBadVersion},
		{data.ErrNotFound, wire.CodeNoValue},
		{data.ErrTooLong, wire.CodeBodyTooLarge},
	} {
		if errors.Is(err, row.err) {
			return row.code, false
		}
	}
	return errorCode(err)
}

// anyConnection closes a session whatever connection it is attached to.
var anyConnection znode.Owner

// eventually waits until ok returns true.
func eventually(tb testing.TB, ok func() bool) {
	tb.Helper()
	poll.Require(tb, 10*time.Millisecond, poll.Timeout, "the condition is met", ok)
}
