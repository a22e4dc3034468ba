package stream

import (
	"errors"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// An acquire or a release usually needs one commit and nothing else. The stream's reader begins it, and its job is then
// parked: no goroutine has it. When the commit has arrived, the writer builds the answer. A worker continues the job if
// it must wait, has failed or is cancelled, and takes it from the start if the reader could not begin it.

// An inlineHandler has the three parts of a handler for such requests.
type inlineHandler struct {
	begin  func(*stream, *job) error // in the reader; does not block
	poll   func(*stream, *job) error // in the writer; does not block, and returns errUnfinished instead
	finish func(*stream, *job) error // in a worker
}

var inlineHandlers = [wire.MaxRequest + 1]*inlineHandler{
	wire.Acquire: inline((*service.Service).BeginAcquire, fillHold),
	wire.Enqueue: inline((*service.Service).BeginEnqueue, fillPlace),
	wire.Release: inline((*service.Service).BeginRelease, fillRelease),
}

var errUnfinished = errors.New("the request needs a worker") // clients never get this error

// inline is call for an operation with two halves.
func inline[T any](begin service.Operation[acquire.Begun[T]], fill func(*job, T)) *inlineHandler {
	return &inlineHandler{
		begin: func(s *stream, j *job) error {
			if err := errors.Join(s.checkRole(j), s.readRequest(j)); err != nil {
				return err
			}
			begun, err := begin(s.server.cfg.Service, s.noWait, &j.in)
			if err == nil {
				j.begun = begun
			}
			return err
		},
		poll: func(_ *stream, j *job) error {
			result, ok := j.begun.(acquire.Begun[T]).Poll()
			if !ok {
				return errUnfinished
			}
			fill(j, result)
			return nil
		},
		finish: func(s *stream, j *job) error {
			result, err := service.Finish(j, s.server.cfg.Service, j.begun.(acquire.Begun[T]))
			if err == nil {
				fill(j, result)
			}
			return err
		},
	}
}

// beginLocked begins j and parks it, or returns false. Meanwhile it unlocks the mutex.
func (s *stream) beginLocked(j *job) bool {
	h := inlineHandlers[j.request.Kind]
	if h == nil {
		return false
	}
	s.mu.Unlock()
	err := s.callHandler(j, h.begin)
	s.mu.Lock()
	if j.parked = err == nil; j.parked {
		s.unparkLocked(j) // it may have been answered or cancelled already
	}
	return err == nil
}

// noteCommit records that the store has answered j's first request. The apply loop calls it.
func (s *stream) noteCommit(j *job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.committed = true
	s.unparkLocked(j)
}

// unparkLocked passes a parked job on, if it is cancelled or committed.
func (s *stream) unparkLocked(j *job) {
	switch {
	case !j.parked:
	case j.Err() != nil:
		j.parked = false
		s.enqueueJobLocked(j)
	case j.committed:
		j.parked = false
		j.slot.Release() // a client that does not read blocks the writer, and must not use up the slots of all streams
		s.committed = append(s.committed, j)
		s.wakeWriterLocked()
	}
}

// answerCommittedLocked answers the committed jobs, or passes them to workers. Meanwhile it unlocks the mutex. Only the
// writer calls it.
func (s *stream) answerCommittedLocked() {
	if len(s.committed) == 0 {
		return
	}
	jobs := s.committed
	s.committed, s.spareCommitted = s.spareCommitted, nil
	s.wg.Add(1) // the stream has not ended, or stopWork would have taken the jobs
	defer s.wg.Done()
	s.mu.Unlock()
	for i, j := range jobs {
		if err := s.callHandler(j, inlineHandlers[j.request.Kind].poll); !errors.Is(err, errUnfinished) {
			s.encodeAnswer(j, err)
			continue
		}
		jobs[i] = nil
		s.mu.Lock()
		s.enqueueJobLocked(j)
		s.mu.Unlock()
	}
	s.mu.Lock()
	for _, j := range jobs {
		if j != nil {
			s.finishLocked(j)
		}
	}
	clear(jobs)
	s.spareCommitted = jobs[:0]
}
