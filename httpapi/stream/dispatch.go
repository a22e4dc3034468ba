package stream

import (
	"errors"
	"io"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// receive starts the requests of one message. It closes a stream that sends a malformed message.
func (s *stream) receive(batch []byte) {
	defer s.server.cfg.Service.Flush() // all requests of the message share a batch
	d := wire.NewDecoder(batch)
	for {
		s.mu.Lock()
		j := s.newJobLocked()
		s.mu.Unlock()
		err := d.Next(&j.request)
		if err == nil {
			if !s.startRequest(j) {
				return
			}
			continue
		}
		if !errors.Is(err, io.EOF) {
			s.close(wire.CloseMalformed, err.Error())
		}
		s.mu.Lock()
		s.freeLocked(j)
		s.mu.Unlock()
		return
	}
}

// startRequest begins a request, hands it to a worker, or rejects it. It reports whether to continue with the message.
func (s *stream) startRequest(j *job) bool {
	f := &j.request
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing != nil || s.ended {
		return false
	}
	if s.handleUnansweredLocked(f) {
		s.freeLocked(j)
		return true
	}
	if s.idInUseLocked(f.ID) {
		s.closeLocked(wire.CloseMalformed, "a request's id is 0 or in use; choose another")
		return false
	}
	if err := s.admitLocked(j); err != nil {
		s.server.rejectLocked(s, f, err)
		s.freeLocked(j)
		return true
	}
	j.started, j.reportedPosition = s.elapsed(), -1
	s.inFlight[f.ID] = j
	s.hasAdmitted = true
	s.resumeTransientLocked(f)
	if s.body.request == f.ID {
		j.body, s.body = s.body, restBody{}
	}
	if !s.beginLocked(j) {
		s.enqueueJobLocked(j)
	}
	return true
}

// handleUnansweredLocked handles a frame that gets no answer, and reports whether f is one.
func (s *stream) handleUnansweredLocked(f *wire.Frame) bool {
	switch f.Kind {
	case wire.Cancel:
		s.cancelRequestLocked(f.Target)
	case wire.Body:
		s.body.add(f.Target, f.Data, s.server.cfg.MaxBodyBytes)
		s.sendFrameLocked(&wire.Frame{Kind: wire.Ack, Count: int64(len(f.Data))})
	case wire.Ack:
		s.acknowledgeLocked(f.Target, f.Count)
	default:
		return !f.Kind.IsRequest() // such frames are ignored
	}
	return true
}

// idInUseLocked reports whether a request's id is 0 or that of another request or subscription.
func (s *stream) idInUseLocked(id uint64) bool {
	if _, used := s.inFlight[id]; used || id == 0 {
		return true
	}
	_, used := s.subs[id]
	return used
}

func (s *stream) cancelRequestLocked(id uint64) {
	if j := s.inFlight[id]; j != nil {
		j.cancel(errCancelled)
	}
	if sub := s.subs[id]; sub != nil {
		sub.cancel(errCancelled)
	}
}

// finishLocked sends the answer to a request and frees its slots.
func (s *stream) finishLocked(j *job) {
	delete(s.inFlight, j.request.ID)
	if j.waiting {
		s.waitCount--
	}
	if j.waiting && j.rest != nil {
		s.restWaits--
	}
	if j.renews {
		s.renewals--
	}
	j.slot.Release()
	s.recheckAnswerLocked(j)
	s.pauseTransientLocked(j)
	s.audit(j)
	s.sendLocked(j.encoded)
	if j.hasLargeSlot {
		j.hasLargeSlot = false
		<-s.largeSlots
	}
	s.freeLocked(j)
	if len(s.inFlight) == 0 && len(s.lostTokens) > 0 {
		clear(s.lostTokens)
	}
	s.closeIfDrainedLocked()
}
