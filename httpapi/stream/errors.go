package stream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// Errors that this package detects.
var (
	errHelloOrder           = errors.New("HELLO must be the first request of a stream, and the only HELLO")
	errUnknownKind          = errors.New("this member does not serve this kind of request")
	errShuttingDown         = store.ErrClosed
	errTooManyWaits         = errors.New("too many requests are waiting at this member: see --max-waiting; retry later")
	errTooManyStreamWaits   = errors.New("too many requests are waiting on this stream: see --max-stream-waiting; retry later")
	errTooManySubscriptions = errors.New("this stream has too many subscriptions; end one with UNSUBSCRIBE")
	errInternal             = errors.New("internal error; the member's log has the details")

	errAlreadyAnswered = errors.New("already answered") // the handler has sent the answer itself; clients never get this error
)

// Causes that end the context of a request or subscription early.
var (
	errCancelled   = fmt.Errorf("the client cancelled the request: %w", context.Canceled)
	errStreamEnded = fmt.Errorf("the stream has ended: %w", context.Canceled)
)

// errLostBeforeAnswer replaces an answer that reports a hold, if HOLD_LOST for this hold is already queued.
var errLostBeforeAnswer = fmt.Errorf("the hold was lost before this answer: %w", lock.ErrHoldLost)

// retryDelay is the retry_ms of errors after which the same request may succeed. A change of the quorum's
// leader takes about as long.
const retryDelay = time.Second

// streamErrors has the errors to which the stream API itself assigns a code. The first match applies. [Config.ErrorCode] returns
// the codes of all other errors.
var streamErrors = []struct {
	err   error
	code  string
	retry bool
}{
	{errHelloOrder, wire.CodeHelloRequired, false},
	{errUnknownKind, wire.CodeUnknownKind, false},
	{errTooManyWaits, wire.CodeTooManyWaits, true},
	{errTooManyStreamWaits, wire.CodeTooManyWaits, true},
	{errTooManySubscriptions, wire.CodeTooManyStreams, false}, // despite its name, the code is also for subscriptions
	{errInternal, wire.CodeInternal, false},
	{errStreamEnded, wire.CodeUncertain, true}, // only for the metrics: no client is left to get it
	{lock.ErrEventsGone, wire.CodeEventsGone, false},
	{lock.ErrSlowSubscriber, wire.CodeTooSlow, false},
}

// setError makes err the answer of j, and returns its code.
func (srv *Server) setError(j *job, err error) (code string) {
	// An uncertain outcome does not matter to the client if the request undoes its own work.
	if j.cancelledByClient(err) && (handlers[j.request.Kind].flags&selfCleaning != 0 || !errors.Is(err, store.ErrUncertain)) {
		j.answer = cancelledAnswer(j.request.ID)
	} else {
		srv.fillError(&j.answer, j.request.ID, err)
	}
	return j.answer.Code
}

// cancelledAnswer returns the answer to a request or subscription that its client has cancelled.
func cancelledAnswer(id uint64) wire.Frame {
	return wire.Frame{Kind: wire.Error, ID: id, Code: wire.CodeCancelled, Message: errCancelled.Error()}
}

// rejectLocked answers a request that was not started. The caller holds the stream's mutex.
func (srv *Server) rejectLocked(s *stream, request *wire.Frame, err error) {
	var f wire.Frame
	srv.fillError(&f, request.ID, err)
	s.sendFrameLocked(&f)
	s.countRequest(request.Kind, f.Code, 0)
}

// fillError makes f the answer to request id that reports err.
func (srv *Server) fillError(f *wire.Frame, id uint64, err error) {
	f.Reset()
	f.Kind, f.ID = wire.Error, id
	code, retry := srv.errorCode(err)
	if code == wire.CodeInternal && !errors.Is(err, errInternal) {
		srv.log.Error("internal error in a stream request", "err", err)
		err = errInternal // the original text may contain other clients' data
	}
	f.Code, f.Message = code, err.Error()
	if retry {
		f.RetryMS = retryDelay.Milliseconds()
	}
	addErrorDetails(f, err)
	f.Message, f.Fix = redact.Text(f.Message), redact.Text(f.Fix)
}

func (srv *Server) errorCode(err error) (code string, retry bool) {
	for i := range streamErrors {
		if errors.Is(err, streamErrors[i].err) {
			return streamErrors[i].code, streamErrors[i].retry
		}
	}
	return srv.cfg.ErrorCode(err)
}

func addErrorDetails(f *wire.Frame, err error) {
	if errors.Is(err, errTooManyStreamWaits) {
		f.Field = "max-stream-waiting"
	}
	if e, ok := errors.AsType[*access.DeniedError](err); ok {
		f.Name, f.Fix = e.Name, e.Fix()
	}
	if e, ok := errors.AsType[*lease.InputError](err); ok {
		f.Field, f.Fix, f.Message = e.Field, e.Fix, e.Field+" "+e.Problem
	}
	if e, ok := errors.AsType[*lock.DeadlockError](err); ok {
		f.Name, f.Revision, f.Links = e.Name, e.Revision, wireLinks(e.Cycle)
	}
	if e, ok := errors.AsType[*lock.HeldError](err); ok {
		f.Name, f.Position, f.Revision = e.Name, int64(e.Position), e.Revision
		f.Ahead, f.ExpectedMS = int64(e.Position), e.ExpectedWait.Milliseconds()
		if e.Holder.Token != 0 {
			f.Contenders = []wire.Contender{wireContender(&e.Holder)}
		}
	}
	if e, ok := errors.AsType[*lock.HoldLostError](err); ok {
		f.Name, f.Token, f.Cause, f.Reason = e.Name, int64(e.Token), e.Cause, e.Reason
	} else if e, ok := errors.AsType[*lease.LostError](err); ok {
		f.Session, f.Cause = uint64(e.ID), string(e.Cause)
	}
	if e, ok := errors.AsType[*lock.PermitsError](err); ok {
		f.Name, f.Permits, f.PermitLimit = e.Name, int64(e.Permits), int64(e.Limit)
		f.Limit = int64(e.Asked) // the limit that the request gave
		f.InUse, f.Waiters, f.Revision = int64(e.InUse), int64(e.Waiting), e.Revision
	}
	addBarrierErrorDetails(f, err)
	addDataErrorDetails(f, err)
	if e, ok := errors.AsType[*lock.StaleTokenError](err); ok {
		f.Name, f.Token, f.Highest = e.Fence, int64(e.Token), int64(e.Highest)
	}
}

func addBarrierErrorDetails(f *wire.Frame, err error) {
	if e, ok := errors.AsType[*barrier.ClosedError](err); ok {
		f.Name, f.Owner, f.SinceMS, f.Closed = e.Name, e.Owner, unixMillis(e.Since), true
		f.Count, f.Total, f.Revision = int64(e.Count), int64(e.Participants), e.Revision
	}
	if e, ok := errors.AsType[*barrier.CountError](err); ok {
		f.Name, f.Count = e.Name, int64(e.Others)
	}
}

func addDataErrorDetails(f *wire.Frame, err error) {
	if e, ok := errors.AsType[*data.NotHolderError](err); ok {
		f.Name, f.Token, f.Revision = e.Lock, int64(e.Token), e.Revision
		if e.Holder.Token != 0 {
			f.Contenders = []wire.Contender{wireContender(&e.Holder)}
		}
	}
	if e, ok := errors.AsType[*data.VersionError](err); ok {
		f.Name, f.DataVersion, f.Revision = e.Name, int64(e.Actual), e.Revision
	}
}
