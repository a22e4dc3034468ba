package lock

import (
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
	"github.com/lockkeeper/lockkeeper/lease"
)

// The semaphore called NAME is the znode /NAME. Its children "locks" and "leases" are those of Curator's
// InterProcessSemaphoreV2, and "limit" is that of Curator's SharedCount. "locks" is the queue. Each child of
// "leases" is a permit in use, which Curator calls a lease.
//
// The quorum's leader grants permits. If enough are free and the queue is empty, it creates all permits of
// a request at once. Otherwise it creates a waiter in the queue. When enough permits are free, the leader replaces
// the first waiter with that waiter's permits. No later request overtakes a waiter, even if the waiter needs many
// permits.

// DefaultMaxPermits is the default of [Config.MaxPermits].
const DefaultMaxPermits = 1000

const maxLimit = math.MaxInt32

// A PermitRequest asks for permits of the semaphore called Name. Fields that are only for locks, such as
// Compat and Mode, must be empty.
type PermitRequest struct {
	Request
	Permits int // 0 means 1

	// Limit sets the semaphore's number of permits if none is set yet. Otherwise it must equal that number.
	// 0 accepts any number, but then the semaphore must have a limit already.
	Limit int
}

// A Semaphore is the state of a semaphore: its holders and waiters.
type Semaphore struct {
	Name    string
	Limit   int         // 0: not set
	InUse   int         // permits in use, including those of Curator clients that still wait
	Holders []Contender // in the order of their grants; may list only some of the holders
	Waiters []Contender // in the order of the queue; may list only the first waiters
	Holding int         // number of all holders
	Waiting int         // number of all waiters

	Revision int64
}

// A LimitSet is the result of [Locker.SetLimit].
type LimitSet struct {
	Name     string
	Limit    int
	Revision int64
}

// The sentinels of semaphores. They are wrapped in a [*PermitsError].
var (
	// ErrNoPermits is returned if too few permits are free and the request does not wait, or if the wait
	// runs out.
	ErrNoPermits = errors.New("not enough permits are free")
	// ErrNoLimit is returned for a semaphore without a limit.
	ErrNoLimit = errors.New("semaphore has no limit yet")
	// ErrLimitDiffers is returned when a request's limit differs from the semaphore's.
	ErrLimitDiffers = errors.New("semaphore has another limit")
	// ErrTooManyPermits is returned for a request for more permits than the limit.
	ErrTooManyPermits = errors.New("more permits than the limit")
)

// A PermitsError reports why permits were not granted. It wraps Err.
type PermitsError struct {
	Err     error // one of the sentinels
	Name    string
	Permits int // requested permits
	Asked   int // requested limit; 0: none
	Limit   int // the semaphore's limit
	InUse   int // for ErrNoPermits: permits in use
	Waiting int // for ErrNoPermits: waiters in the queue

	Revision int64
}

func (e *PermitsError) Error() string {
	switch e.Err { //nolint:errorlint // never wrapped
	case ErrNoLimit:
		return fmt.Sprintf("semaphore %q has no limit yet: send limit with the request, or set it with %s",
			e.Name, shell.Lockkeeper("set-limit", e.Name, "LIMIT"))
	case ErrLimitDiffers:
		return fmt.Sprintf("semaphore %q has a limit of %d, not %d: omit limit, or run %s once no program passes %[2]d",
			e.Name, e.Limit, e.Asked, shell.Lockkeeper("set-limit", e.Name, strconv.Itoa(e.Asked)))
	case ErrTooManyPermits:
		return fmt.Sprintf("%d permits of semaphore %q exceed its limit of %d: request fewer, or raise the limit", e.Permits, e.Name, e.Limit)
	}
	return fmt.Sprintf("%d permits of semaphore %q are not free: %d of %d are in use, and the queue has %d waiters", e.Permits, e.Name, e.InUse, e.Limit, e.Waiting)
}

// Unwrap returns Err.
func (e *PermitsError) Unwrap() error { return e.Err }

var permitCodes = map[znode.Code]error{
	znode.ErrNoPermits:      ErrNoPermits,
	znode.ErrNoLimit:        ErrNoLimit,
	znode.ErrLimitDiffers:   ErrLimitDiffers,
	znode.ErrTooManyPermits: ErrTooManyPermits,
}

func (l *Locker) validatePermits(r *PermitRequest) error {
	switch {
	case r.Permits < 0 || r.Permits > l.cfg.MaxPermits:
		return &lease.InputError{Field: "permits", Problem: fmt.Sprintf("is %d; this server grants 1 to %d per request", r.Permits, l.cfg.MaxPermits), Fix: "request a number in this range"}
	case r.Limit < 0 || r.Limit > maxLimit:
		return &lease.InputError{Field: "limit", Problem: fmt.Sprintf("is %d, not a number from 1 to %d", r.Limit, maxLimit), Fix: "send the semaphore's number of permits, or omit it"}
	case r.Mode != ModeExclusive:
		return &lease.InputError{Field: "mode", Problem: "is only for locks", Fix: "omit it; permits are always shared"}
	case r.LockDelay != 0:
		return &lease.InputError{Field: "lock_delay", Problem: "is only for locks", Fix: "omit it"}
	case r.Reentrant:
		return &lease.InputError{Field: "reentrant", Problem: "is only for locks", Fix: "omit it; a session can have several holds of a semaphore"}
	case r.Compat != CompatCurator:
		return &lease.InputError{Field: "compat", Problem: "is only for locks", Fix: "omit it; semaphores always use Curator's layout"}
	}
	return nil
}
