package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/lock/stored"
)

// Errors that this package detects.
var (
	errInput          = errors.New("invalid input") // in the table problems, stands for every [*lease.InputError]
	errUnknownRoute   = errors.New("no such path")
	errWrongMethod    = errors.New("the path does not support this method")
	errBodyTooLarge   = errors.New("the body is too large")
	errBodyTimeout    = errors.New("the body did not arrive in time")
	errMediaType      = errors.New("the body must be JSON")
	errCrossOrigin    = errors.New("changes by web pages of other origins are not allowed")
	errTooManyWaits   = errors.New("too many requests are waiting at this member: see --max-waiting")
	errTooManyStreams = errors.New("too many event streams are open at this member: see --max-event-streams")
	errInternal       = errors.New("internal error")
)

// A fixError is an error with advice, which the response has in the field "fix".
type fixError struct {
	kind      error // the error of the table problems that this one matches; nil: this one is in the table itself
	text, fix string
}

func (e *fixError) Error() string { return e.text }
func (e *fixError) Unwrap() error { return e.kind }

// A problem describes the response to an error. The meaning of a code never changes; a title may change.
type problem struct {
	err    error
	status int
	code   string
	title  string
	retry  bool // the same request may succeed after a second
}

// problems maps errors to responses, for REST and for streams. The first match wins. Codes that streams never send
// have no constant in package wire. docs/reference/http-api-reference.md describes each code.
var problems = []problem{
	{errInput, http.StatusBadRequest, wire.CodeBadRequest, "The request is not understood", false},
	{lock.ErrHeld, http.StatusLocked, wire.CodeLockHeld, "The lock is held", false},
	{lock.ErrHoldLost, http.StatusGone, wire.CodeHoldLost, "The hold was taken away", false},
	{lease.ErrLost, http.StatusGone, wire.CodeSessionLost, "The session has ended", false},
	{lock.ErrNoPermits, http.StatusLocked, wire.CodeNoPermits, "Not enough permits are free", false},
	{lock.ErrNoLimit, http.StatusConflict, wire.CodeNoLimit, "The semaphore has no limit yet", false},
	{lock.ErrLimitDiffers, http.StatusConflict, wire.CodeLimitDiffers, "The semaphore has another limit", false},
	{lock.ErrTooManyPermits, http.StatusConflict, wire.CodeTooManyPermits, "The semaphore has fewer permits", false},
	{lock.ErrUnknownToken, http.StatusConflict, wire.CodeNotHeld, "The session holds permits with another token", false},
	{lock.ErrNotHeld, http.StatusConflict, wire.CodeNotHeld, "The session does not hold the lock", false},
	{lock.ErrStaleToken, http.StatusPreconditionFailed, wire.CodeStaleToken, "The fence has seen a higher token", false},
	{lock.ErrNoTicket, http.StatusNotFound, wire.CodeNoTicket, "The ticket has no place in the queue", false},
	{lock.ErrTooManyEntries, http.StatusConflict, wire.CodeTooManyEntries, "The owner has taken the lock too many times", false},
	{znode.ErrRequestEnded, http.StatusConflict, wire.CodeRequestEnded, "The request has ended", false},
	{barrier.ErrClosed, http.StatusLocked, wire.CodeBarrierClosed, "The barrier is closed", false},
	{barrier.ErrCountMismatch, http.StatusConflict, wire.CodeBarrierCount, "The other participants gave another count", false},
	{barrier.ErrNotABarrier, http.StatusConflict, wire.CodeNotABarrier, "The znode is not a barrier", false},
	{barrier.ErrTooManyParticipants, http.StatusTooManyRequests, wire.CodeTooManyParticipants, "The double barrier is full", true},
	{data.ErrNotHolder, http.StatusConflict, wire.CodeNotHolder, "The token does not hold the lock", false},
	{data.ErrVersionMismatch, http.StatusPreconditionFailed, wire.CodeBadVersion, "The value has another version", false},
	{data.ErrNotFound, http.StatusNotFound, wire.CodeNoValue, "The value does not exist", false},
	{data.ErrNotAValue, http.StatusConflict, wire.CodeNotAValue, "The path cannot store data", false},
	{stored.ErrInUse, http.StatusLocked, "in_use", "The name is in use", false},
	{data.ErrTooLong, http.StatusRequestEntityTooLarge, wire.CodeBodyTooLarge, "The request is too large", false},
	{lock.ErrTooManyWaiters, http.StatusTooManyRequests, wire.CodeTooManyWaiters, "The lock's queue is full", true},
	{lease.ErrTooManySessions, http.StatusTooManyRequests, wire.CodeTooManySessions, "Too many sessions are open", true},
	{znode.ErrSessionShare, http.StatusTooManyRequests, wire.CodeTooManySessions, "Too many sessions are open", true},
	{store.ErrBusy, http.StatusTooManyRequests, wire.CodeTooManyRequests, "Too many requests are in flight", true},
	{errTooManyWaits, http.StatusTooManyRequests, wire.CodeTooManyWaits, "Too many requests are waiting at this member", true},
	{errTooManyStreams, http.StatusTooManyRequests, wire.CodeTooManyStreams, "Too many event streams are open at this member", true},
	{lock.ErrTooManySubscribers, http.StatusTooManyRequests, wire.CodeTooManyStreams, "Too many event streams are open at this member", true},
	{stream.ErrTooManyStreams, http.StatusTooManyRequests, wire.CodeTooManyStreams, "Too many streams are open at this member", true},
	{stream.ErrNotWebSocket, http.StatusUpgradeRequired, "upgrade_required", "This path requires a WebSocket connection", false},
	// Subscriptions to events end when the member shuts down.
	{lock.ErrSubscriptionEnded, http.StatusServiceUnavailable, wire.CodeShuttingDown, "This member is shutting down", true},
	{store.ErrUncertain, http.StatusServiceUnavailable, wire.CodeUncertain, "The outcome is unknown", true},
	{errWaitEnded, http.StatusServiceUnavailable, wire.CodeShuttingDown, "This member makes no progress", true},
	{health.ErrStalled, http.StatusServiceUnavailable, wire.CodeUnavailable, "This member makes no progress; nothing was done", true},
	{store.ErrRevision, http.StatusServiceUnavailable, wire.CodeUnavailable, "This member has not reached the revision", true},
	{store.ErrUnavailable, http.StatusServiceUnavailable, wire.CodeUnavailable, "There is no quorum; nothing was done", true},
	{store.ErrClosed, http.StatusServiceUnavailable, wire.CodeShuttingDown, "This member is shutting down", true},
	{znode.ErrFull, http.StatusInsufficientStorage, wire.CodeStorageFull, "The storage is full", false},
	{znode.ErrQuotaExceeded, http.StatusInsufficientStorage, wire.CodeQuotaExceeded, "A quota is exceeded", false},
	{znode.ErrSessionMoved, http.StatusConflict, wire.CodeSessionMoved, "The session is now used elsewhere", false},
	{znode.ErrNoAuth, http.StatusForbidden, wire.CodeNotPermitted, "The client's role or an ACL does not allow it", false},
	{access.ErrNoAccount, http.StatusNotFound, "no_account", "There is no such account", false},
	{access.ErrAccountChanged, http.StatusPreconditionFailed, wire.CodeBadVersion, "The account has another version", false},
	{access.ErrIssuerUnavailable, http.StatusServiceUnavailable, wire.CodeUnavailable, "The issuer of JWTs does not answer", true},
	{access.ErrUnauthenticated, http.StatusUnauthorized, "unauthenticated", "The client has not proven its account", false},
	{znode.ErrNoChildrenForEphemerals, http.StatusConflict, wire.CodeNotALock, "An ephemeral znode is in the lock's path", false},
	{znode.ErrBadArguments, http.StatusBadRequest, wire.CodeBadRequest, "The request is not understood", false},
	{znode.ErrTooLarge, http.StatusRequestEntityTooLarge, wire.CodeBodyTooLarge, "The request is too large", false},
	{errBodyTooLarge, http.StatusRequestEntityTooLarge, wire.CodeBodyTooLarge, "The request is too large", false},
	{errBodyTimeout, http.StatusRequestTimeout, "body_timeout", "The body did not arrive in time", false},
	{errMediaType, http.StatusUnsupportedMediaType, "unsupported_media_type", "The body must be JSON", false},
	{errCrossOrigin, http.StatusForbidden, "cross_origin", "Web pages of other origins cannot make changes", false},
	{errUnknownRoute, http.StatusNotFound, "unknown_route", "There is no such path", false},
	{errStatusOnly, http.StatusNotFound, "unknown_route", "There is no such path", false},
	{errWrongMethod, http.StatusMethodNotAllowed, "method_not_allowed", "The path does not support this method", false},
	{lock.ErrDeadlock, http.StatusConflict, wire.CodeDeadlock, "The wait would close a cycle of waits", false},
	{quorum.ErrNoMember, http.StatusNotFound, "no_member", "There is no such member", false},
	{quorum.ErrLosesQuorum, http.StatusConflict, "loses_quorum", "The cluster would lose its quorum", false},
	{quorum.ErrMemberExists, http.StatusConflict, "member_exists", "The member exists already", false},
	{quorum.ErrLearnerExists, http.StatusConflict, "learner_exists", "Another learner is still catching up", false},
	{quorum.ErrLearnerBehind, http.StatusConflict, "learner_behind", "The learner has not caught up yet", false},
	{quorum.ErrNotLearner, http.StatusConflict, "not_a_learner", "The member already has a vote", false},
	{quorum.ErrCannotLead, http.StatusConflict, "cannot_lead", "The member cannot lead", false},
	{quorum.ErrDefragRunning, http.StatusConflict, "defrag_running", "The database is already being rewritten", false},
	{quorum.ErrSnapshotRunning, http.StatusConflict, "snapshot_running", "A snapshot of the database is being read", false},
	{quorum.ErrUnknown, http.StatusServiceUnavailable, wire.CodeUncertain, "The outcome is unknown", true},
	{quorum.ErrDropped, http.StatusServiceUnavailable, wire.CodeUnavailable, "Nothing was done", true},
	// The time ran out before the service reported whether the request was done.
	{context.DeadlineExceeded, http.StatusServiceUnavailable, wire.CodeUncertain, "The outcome is unknown", true},
	{election.ErrNoCandidate, http.StatusNotFound, wire.CodeNoCandidate, "No candidate with this token is waiting", false},
	{errInternal, http.StatusInternalServerError, wire.CodeInternal, "Internal error", false},
}

// problemOf returns the first problem that matches err. If none matches, it returns that of errInternal.
func problemOf(err error) *problem {
	if _, ok := errors.AsType[*lease.InputError](err); ok {
		err = errInput
	}
	for i := range problems {
		if errors.Is(err, problems[i].err) {
			return &problems[i]
		}
	}
	return &problems[len(problems)-1]
}
