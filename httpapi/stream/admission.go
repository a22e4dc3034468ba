package stream

import (
	"math"
	"strings"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// Slots limit the number of concurrent requests, in total for all APIs that share Count. A nil Count means no limit.
type Slots struct {
	Count *atomic.Int64
	Limit int64
}

// sureSlots is how many keepalives of a stream may be in progress whatever the load. A stream is also sure of at least as
// many other requests.
const sureSlots = 4

// admitLocked counts a request against Config.InFlight (it takes a slot), or returns why the request is rejected.
func (s *stream) admitLocked(j *job) error {
	kind := j.request.Kind
	renews := handlers[kind].Renews && s.renewals < sureSlots
	inProgress := len(s.inFlight) - s.waitCount - s.renewals
	switch {
	case handlers[kind].handle == nil, kind == wire.REST && s.server.cfg.REST == nil:
		return errUnknownKind
	case s.draining:
		return errShuttingDown
	case s.gotHello == (kind == wire.Hello): // a second HELLO, or a request before the first
		return errHelloOrder
	case !renews && inProgress >= s.server.limits.MaxInFlight:
		return store.ErrBusy
	}
	if kind == wire.Hello { // checked here, not in the handler: once gotHello is set, the next request is admitted
		if err := service.CheckLength("client", len(j.request.Client), s.server.cfg.Service.Limits.MaxTextBytes); err != nil {
			return err
		}
	}
	if kind != wire.REST { // the REST API has its own limits for the member and for each account
		if err := j.slot.MoveTo(s.server.inFlightPool(kind, renews, inProgress), s.account); err != nil {
			return err
		}
	}
	j.renews = renews
	if renews {
		s.renewals++
	}
	if !s.gotHello { // the handler of HELLO would be too late for an OPEN in the same message
		s.gotHello, s.clientName = true, strings.Clone(j.request.Client)
	}
	return nil
}

// inFlightPool returns the limits for a new request of a stream that has inProgress others. renews says that the request
// is one of the stream's sure keepalives.
func (srv *Server) inFlightPool(kind wire.Kind, renews bool, inProgress int) share.Pool {
	slots := srv.cfg.InFlight
	common := slots.Limit - slots.Limit/service.PriorityDivisor
	pool := share.Pool{Count: slots.Count, Max: common, Shares: srv.cfg.Service.Shares.InFlight, ErrFull: store.ErrBusy}
	if handlers[kind].Priority {
		pool.Max, pool.Shares = slots.Limit, nil
	}
	equalPart := max(sureSlots, common/max(1, srv.numStreams.Load()))
	if renews || int64(inProgress) < equalPart { // other streams may have more than their part, so the total can exceed the limit
		pool.Max = math.MaxInt64
	}
	return pool
}

// allowanceDivisor sets the allowance of a full stream: a sixteenth of Limits.MaxWaiting.
const allowanceDivisor = 16

// admitWaitLocked counts a request that begins to wait against Config.Waiting, or returns why it may not wait.
//
// A rejected AWAIT keeps its place in the queue. Any other wait would start again at the end with each retry, and never
// get its turn. So a full stream has an allowance for those. It also applies to the member's limit and to the account's
// share, which one full stream can use up: by default, a share of 50% equals a stream's limit.
func (s *stream) admitWaitLocked(j *job) error {
	cfg, limit := &s.server.cfg, s.server.limits.MaxWaiting
	pool := share.Pool{Count: cfg.Waiting.Count, Max: cfg.Waiting.Limit, Shares: cfg.Service.Shares.Waiting, ErrFull: errTooManyWaits}
	waits := s.waitCount - s.restWaits
	if waits < limit {
		return j.slot.MoveTo(pool, s.account)
	}
	pool.Allowance = int64(limit / allowanceDivisor)
	if j.request.Kind == wire.Await || int64(waits-limit) >= pool.Allowance {
		return errTooManyStreamWaits
	}
	if err := j.slot.MoveTo(pool, s.account); err != nil {
		return errTooManyStreamWaits // clients retry after this error, while the member's limit would fail their call
	}
	return nil
}
