package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
)

// smallPage is the longest list that a request may ask for without one of the stream's largeSlots.
const smallPage = 16

// pageLimit returns how many entries an answer to f may have.
func (s *stream) pageLimit(f *wire.Frame) int {
	if limit := s.server.limits.PageLimit; f.Limit <= 0 || f.Limit > int64(limit) {
		return limit
	}
	return int(f.Limit)
}

// contentLimit returns how many bytes a list or the data in an answer may have: half of the message. The other
// half is for the remaining fields, such as names.
func (s *stream) contentLimit() int { return s.server.limits.MaxFrameBytes / 2 }

// answerList calls build to build an answer of up to limit entries. It first waits for one of the stream's largeSlots
// if limit is above smallPage, and then for Config.AcquireReadSlot.
func (s *stream) answerList(j *job, limit int, build func() error) error {
	if limit > smallPage {
		if err := s.acquireLargeSlot(j); err != nil {
			return err
		}
	}
	if s.server.cfg.AcquireReadSlot != nil {
		done, err := s.server.cfg.AcquireReadSlot(j, limit, &j.in.Read)
		if err != nil {
			return err
		}
		defer done()
	}
	return build()
}

// acquireLargeSlot takes one of the stream's largeSlots and waits until the send buffer is at most half full. Otherwise
// a few small requests could make the member keep many large answers in memory. finishLocked frees the slot.
//
// The request first waits for the leader, or the slots would limit a stream to a few reads in each round trip. Meanwhile
// it has no answer in memory, and counts against the limits of requests in progress.
//
// It then gives up j.slot, its share of Config.InFlight. Otherwise clients that do not read would soon use up
// that limit, which the APIs share.
func (s *stream) acquireLargeSlot(j *job) error {
	if waitFresh := s.server.cfg.Service.WaitFresh; waitFresh != nil {
		if err := waitFresh(j, j.in.Read); err != nil {
			return err
		}
		j.in.Read = lock.Read{} // the tree is now recent enough
	}
	s.mu.Lock()
	j.slot.Release()
	s.mu.Unlock()
	select {
	case s.largeSlots <- struct{}{}:
		j.hasLargeSlot = true
		return s.waitForRoom(j)
	case <-j.Done():
		return j.Err()
	}
}
