package stream

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/operation"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
)

// A job is one request in progress. It is also the request's context, which ends early when the client cancels
// the request, when the request takes too long, when it would exceed a limit on waits, when it waits and the stream
// drains (see startDrain), or when the stream ends.
//
// A finished job whose context has not ended is reused for another request. So a function that gets a job as its
// context must not keep it.
type job struct {
	stream       *stream
	started      time.Duration // since the start of the stream
	hasLargeSlot bool          // it occupies one of the stream's largeSlots

	// The stream's mutex guards these.
	slot             share.Slot  // in Config.InFlight or Config.Waiting
	parked           bool        // no goroutine has the job; see inlineHandler
	committed        bool        // the first request of begun has its answer
	renews           bool        // the request counts in the stream's renewals
	waiting          bool        // the request counts as waiting, not as in progress
	ticket           string      // of the request's place in the queue
	lockName         string      // the lock that the request waits for now, if the request names several
	queueChanged     func() bool // see lock.Locker.WatchQueue; nil until the first snapshot of the wait
	reportedPosition int         // the last queue position sent to the client; -1: none yet
	rest             *RESTWriter // nil unless the request is of kind REST, and has been passed to Config.REST

	body     restBody // of a request of kind REST
	request  wire.Frame
	flags    flags               // of the request's kind
	rules    operation.Rules     // of the request's kind
	in       service.Request     // made from request by readRequest
	onWait   func(ticket string) // calls reportWait; made once for all requests that use the job
	onCommit func()              // calls noteCommit; likewise
	begun    any                 // the acquire.Begun of an inlineHandler; nil: none
	answer   wire.Frame
	encoded  []byte // the answer as a frame of a message

	done  chan struct{}
	cause atomic.Pointer[error]
}

var _ context.Context = (*job)(nil)

// Deadline implements context.Context. It reports none: stream.checkTimeouts enforces the time limit.
func (j *job) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done implements context.Context.
func (j *job) Done() <-chan struct{} { return j.done }

// Err implements context.Context. It returns the cause itself, which wraps context.Canceled or
// context.DeadlineExceeded, except for errShuttingDown and the errors of too many waits.
func (j *job) Err() error {
	if cause := j.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Value implements context.Context. The stream's client is the only value.
func (j *job) Value(key any) any {
	if j.stream.client == nil {
		return nil
	}
	return j.stream.clientContext.Value(key)
}

// cancel ends the context with a cause. Later calls have no effect. The caller holds the stream's mutex.
func (j *job) cancel(cause error) {
	if j.cause.CompareAndSwap(nil, &cause) {
		close(j.done)
		if j.rest != nil {
			j.rest.cancel(cause)
		}
		j.stream.unparkLocked(j)
	}
}

// cancelledByClient reports whether a CANCEL of the client led to err.
func (j *job) cancelledByClient(err error) bool {
	cause := j.Err()
	return cause == errCancelled && (errors.Is(err, context.Canceled) || errors.Is(err, errCancelled)) //nolint:errorlint // not errors that wrap it
}

// newJobLocked returns an empty job.
func (s *stream) newJobLocked() *job {
	if n := len(s.freeJobs); n > 0 {
		j := s.freeJobs[n-1]
		s.freeJobs = s.freeJobs[:n-1]
		return j
	}
	j := &job{stream: s, done: make(chan struct{})}
	j.onWait = func(ticket string) { s.reportWait(j, ticket) }
	j.onCommit = func() { s.noteCommit(j) }
	return j
}

// A stream keeps up to maxFreeJobs jobs for reuse, each with a buffer of at most maxFreeBuffer bytes.
const (
	maxFreeJobs   = 256
	maxFreeBuffer = 4 << 10
)

// freeLocked keeps a job for reuse, unless its context has ended.
func (s *stream) freeLocked(j *job) {
	if j.cause.Load() != nil || len(s.freeJobs) >= maxFreeJobs {
		return
	}
	if cap(j.encoded) > maxFreeBuffer {
		j.encoded = nil
	}
	j.request.Reset()
	j.answer.Reset()
	j.in, j.begun, j.committed, j.queueChanged = service.Request{}, nil, false, nil
	j.rest, j.body = nil, restBody{}
	j.renews, j.waiting, j.ticket, j.lockName, j.reportedPosition = false, false, "", "", -1
	s.freeJobs = append(s.freeJobs, j)
}
