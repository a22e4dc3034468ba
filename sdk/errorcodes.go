package sdk

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// codeUnauthenticated comes in an HTTP response, not in a frame: members check the account before they open a stream.
const codeUnauthenticated = "unauthenticated"

// errorsByCode maps the service's error codes to the sentinels of this package. errorFromFrame creates the
// errors that have their own types.
var errorsByCode = map[string]error{
	wire.CodeBadRequest:          ErrInput,
	wire.CodeLockHeld:            ErrHeld,
	wire.CodeHoldLost:            ErrLost,
	wire.CodeSessionLost:         ErrSessionLost,
	wire.CodeNotHeld:             ErrNotHeld,
	wire.CodeRequestEnded:        ErrNotHeld, // a request for several locks was repeated after one of them was lost
	wire.CodeStaleToken:          ErrStaleToken,
	wire.CodeNoTicket:            ErrNoTicket,
	wire.CodeTooManyEntries:      ErrTooManyEntries,
	wire.CodeTooManyWaiters:      ErrTooManyWaiters,
	wire.CodeTooManySessions:     ErrTooManySessions,
	wire.CodeTooManyRequests:     ErrTooManyRequests,
	wire.CodeTooManyWaits:        ErrTooManyWaits,
	wire.CodeTooManyStreams:      ErrTooManyStreams,
	wire.CodeUncertain:           ErrUncertain,
	wire.CodeUnavailable:         ErrUnavailable,
	wire.CodeShuttingDown:        ErrShuttingDown,
	wire.CodeStorageFull:         ErrStorageFull,
	wire.CodeQuotaExceeded:       ErrQuota,
	wire.CodeSessionMoved:        ErrSessionMoved,
	codeUnauthenticated:          ErrUnauthenticated,
	wire.CodeNotPermitted:        ErrNotPermitted,
	wire.CodeNotALock:            ErrNotALock,
	wire.CodeBodyTooLarge:        ErrTooLarge,
	wire.CodeInternal:            ErrInternal,
	wire.CodeNoPermits:           ErrNoPermits,
	wire.CodeNoLimit:             ErrNoLimit,
	wire.CodeLimitDiffers:        ErrLimitDiffers,
	wire.CodeTooManyPermits:      ErrTooManyPermits,
	wire.CodeBarrierClosed:       ErrBarrierClosed,
	wire.CodeBarrierCount:        ErrBarrierCount,
	wire.CodeNotABarrier:         ErrNotABarrier,
	wire.CodeTooManyParticipants: ErrTooManyParticipants,
	wire.CodeNotHolder:           ErrNotHolder,
	wire.CodeBadVersion:          ErrVersion,
	wire.CodeNoValue:             ErrNoValue,
	wire.CodeNotAValue:           ErrNotAValue,
	wire.CodeDeadlock:            ErrDeadlock,
	wire.CodeCancelled:           ErrCancelled,
	wire.CodeEventsGone:          ErrEventsGone,
	wire.CodeTooSlow:             ErrTooSlow,
	wire.CodeUnknownKind:         ErrUnsupported,
	wire.CodeNoCandidate:         ErrNoCandidate,
	wire.CodeHelloRequired:       ErrUnsupported,
}

// A RemoteError is an error of the service that has no type of its own. It matches the sentinel of its
// code, or none if this package does not know the code.
type RemoteError struct {
	Code    string // see docs/reference/http-api-reference.md, for example "storage_full"
	Message string
	err     error
}

func (e *RemoteError) Error() string {
	if e.Message == "" {
		return e.Code
	}
	return fmt.Sprintf("%s (%s)", e.Message, e.Code)
}

// Unwrap returns the sentinel.
func (e *RemoteError) Unwrap() error { return e.err }

// errorFromFrame converts an ERROR frame to an error.
func errorFromFrame(f *wire.Frame) error {
	switch f.Code {
	case wire.CodeBadRequest:
		return &InputError{Field: f.Field, Problem: strings.TrimPrefix(f.Message, f.Field+" "), Fix: f.Fix}
	case wire.CodeLockHeld:
		return &HeldError{Name: f.Name, Holder: firstContender(f), Position: int(f.Position), ExpectedWait: time.Duration(f.ExpectedMS) * time.Millisecond}
	case wire.CodeDeadlock:
		return &DeadlockError{Name: f.Name, Cycle: linksFromWire(f.Links), text: f.Message}
	case wire.CodeHoldLost:
		return lostErrorFromFrame(f)
	case wire.CodeSessionLost:
		return &LostError{Session: SessionID(f.Session), Whole: true, Cause: Cause(f.Cause)}
	case wire.CodeNoPermits, wire.CodeNoLimit, wire.CodeLimitDiffers, wire.CodeTooManyPermits:
		return permitsError(f)
	case wire.CodeBarrierCount:
		return &BarrierCountError{Name: f.Name, Others: int(f.Count)}
	case wire.CodeNotHolder:
		return &NotHolderError{Name: f.Name, Token: Token(f.Token), Holder: firstContender(f)}
	case wire.CodeBadVersion:
		return &VersionError{Path: f.Name, Actual: int(f.DataVersion)}
	case wire.CodeStaleToken:
		return &StaleTokenError{Fence: f.Name, Token: Token(f.Token), Highest: Token(f.Highest)}
	}
	return newRemoteError(f.Code, f.Message, f.Fix)
}

// newRemoteError returns the error for a code without a type of its own. fix is what to do, or empty.
func newRemoteError(code, message, fix string) *RemoteError {
	if fix != "" && !strings.Contains(message, fix) {
		message = strings.TrimRight(message, ".") + "; " + fix
	}
	return &RemoteError{Code: code, Message: message, err: errorsByCode[code]}
}

// lostErrorFromFrame returns the loss that a frame reports. Whether the whole session is lost follows from
// the cause, because the report about the session may arrive later.
func lostErrorFromFrame(f *wire.Frame) *LostError {
	cause := Cause(f.Cause)
	return &LostError{
		Name: f.Name, Token: Token(f.Token), Session: SessionID(f.Session), Cause: cause, Reason: f.Reason,
		Whole: cause == CauseExpired || cause == CauseClosed,
	}
}

// isTemporary reports whether the same request may succeed soon. The client then retries by itself.
func isTemporary(err error) bool {
	return matchesAny(err, ErrUncertain, ErrUnavailable, ErrShuttingDown, ErrTooManyRequests)
}

func matchesAny(err error, sentinels ...error) bool {
	return slices.ContainsFunc(sentinels, func(e error) bool { return errors.Is(err, e) })
}
