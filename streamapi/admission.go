package streamapi

import (
	"math"
	"strings"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/share"
	"github.com/lockkeeper/lockkeeper/store"
)

// Slots limit the number of concurrent requests, in total for all APIs that share Count. A nil Count means no limit.
type Slots struct {
	Count *atomic.Int64
	Limit int64
}

// acquire takes a slot unless limit slots are in use, and reports whether it took one.
func (s *Slots) acquire(limit int64) bool {
	if s.Count == nil {
		return true
	}
	if s.Count.Add(1) > limit {
		s.Count.Add(-1)
		return false
	}
	return true
}

func (s *Slots) release() {
	if s.Count != nil {
		s.Count.Add(-1)
	}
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
	case handlers[kind].handle == nil:
		return api.ErrNotServed
	case s.draining:
		return errShuttingDown
	case s.gotHello == (kind == wire.Hello): // a second HELLO, or a request before the first
		return errHelloOrder
	case !renews && inProgress >= s.server.limits.MaxInFlight:
		return store.ErrBusy
	}
	if kind == wire.Hello { // checked here, not in the handler: once gotHello is set, the next request is admitted
		if err := api.CheckLength("client", len(j.request.Client), s.server.cfg.Service.Limits.MaxTextBytes); err != nil {
			return err
		}
	}
	slots := &s.server.cfg.InFlight
	limit, shares := slots.Limit-slots.Limit/api.PriorityDivisor, s.server.cfg.Service.Shares.InFlight
	equalPart := max(sureSlots, limit/max(1, s.server.numStreams.Load()))
	if handlers[kind].Priority {
		limit, shares = slots.Limit, nil
	}
	if renews || int64(inProgress) < equalPart { // other streams may have more than their part, so the total can exceed the limit
		limit = math.MaxInt64
	}
	if err := j.takeSlot(slots, limit, shares, store.ErrBusy); err != nil {
		return err
	}
	if j.renews = renews; renews {
		s.renewals++
	}
	if !s.gotHello { // the handler of HELLO would be too late for an OPEN in the same message
		s.gotHello, s.clientName = true, strings.Clone(j.request.Client)
	}
	return nil
}

// takeSlot moves the job from its previous slot to one of slots, unless limit of them are in use, and counts it in the
// share of the client's account. If it fails, it changes nothing, and returns errFull or the share's error.
func (j *job) takeSlot(slots *Slots, limit int64, shares *share.Limit, errFull error) error {
	slot, err := shares.Take(j.stream.account)
	if err != nil {
		return err
	}
	if !slots.acquire(limit) {
		slot.Release()
		return errFull
	}
	j.releaseSlot()
	j.slot, j.accountSlot = slots, slot
	return nil
}

func (j *job) releaseSlot() {
	if j.slot != nil {
		j.slot.release()
		j.accountSlot.Release()
		j.slot = nil
	}
}
