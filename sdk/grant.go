package sdk

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// Session.holds has each hold from its grant until the service has confirmed its end. Answers arrive in any order, and
// several calls can be about one hold: its acquire, the waits of its ticket, and Adopt. None of them may return the
// hold once its release has begun.

// newHoldLocked completes a hold that the service has granted, and registers it for reports of its loss. If
// the hold or its session has already ended, it returns the reason.
func (c *Client) newHoldLocked(k *call, h *Hold) (*Hold, error) {
	s := k.session
	h.session, h.cfg, h.reentrant = s, k.cfg, k.reentrant
	if err := s.Err(); err != nil {
		return nil, h.holdCause(err) // the session has ended, or is being closed
	}
	if lost := s.earlyLosses[h.key()]; lost != nil {
		return nil, lost
	}
	switch old := s.holds[h.key()]; {
	case old != nil && old.endCause() == nil:
		return old, nil
	case old != nil, slices.Contains(k.ended, h.key()):
		return nil, h.missingError()
	}
	if k.frame.Kind == wire.Campaign {
		h.handOverRequests = make(chan Contender, 1)
		if candidate, ok := s.earlyHandOvers[h.key()]; ok {
			h.sendHandOverRequest(candidate)
		}
	}
	if h.cfg.maxHold > 0 {
		h.maxHoldEnd = c.cfg.clock() + h.cfg.maxHold
	}
	h.checkClock, h.parent = h.endIfOverdue, k.holdValues
	s.holds[h.key()] = h
	c.startWatchLocked(h)
	return h, nil
}

// forgetHoldLocked removes a hold whose end the service has confirmed or reported. A call that is running may still
// get an answer from before that end, and must not return the hold.
func (c *Client) forgetHoldLocked(h *Hold) {
	s, key := h.session, h.key()
	delete(s.holds, key)
	if len(s.adoptions[key]) > 0 {
		c.failAdoptionsLocked(s, h.missingError())
	}
	if !h.adopted { // its acquire has returned, and its ticket knows it
		return
	}
	for _, k := range c.calls {
		if k.session == s && k.mayReturnHold() && slices.Contains(k.names(), h.name) {
			k.ended = append(k.ended, key)
		}
	}
}

// failAdoptionsLocked ends the running calls of Adopt for a hold that has ended.
func (c *Client) failAdoptionsLocked(s *Session, lost *LostError) {
	for _, k := range slices.Clone(s.adoptions[holdKey{lost.Name, lost.Token}]) {
		c.finishLocked(k, lost)
	}
}

// handleWithdrawnLocked handles the answer to a release by a ticket or a request id. The program may have adopted the
// hold that it has ended.
func (c *Client) handleWithdrawnLocked(s *Session, answer *wire.Frame) {
	keys := []holdKey{{answer.Name, Token(answer.Token)}}
	for i := range min(len(answer.Names), len(answer.Contenders)) {
		keys = append(keys, holdKey{answer.Names[i], Token(answer.Contenders[i].Token)})
	}
	for _, key := range keys {
		c.handleLossLocked(s, &LostError{Name: key.name, Token: key.token, Session: s.ID(), Cause: CauseUnknown})
	}
}

// acquireDoneLocked counts down the session's pending acquires. After the last one it clears the reports that
// arrived before the grant of their hold: no grant is left to which they could belong.
func (c *Client) acquireDoneLocked(s *Session) {
	if s.pendingAcquires--; s.pendingAcquires == 0 {
		clear(s.earlyLosses)
		clear(s.earlyHandOvers)
	}
}

// maxEarlyReports limits each of Session.earlyLosses and Session.earlyHandOvers: the reports about holds whose grant has
// not arrived. Further reports are dropped.
const maxEarlyReports = 1024

func (c *Client) handleHoldLostLocked(f *wire.Frame) {
	s := c.byID[SessionID(f.Session)]
	if s == nil {
		return
	}
	lost := lostErrorFromFrame(f)
	if !c.handleLossLocked(s, lost) && s.pendingAcquires > 0 && len(s.earlyLosses) < maxEarlyReports {
		s.earlyLosses[holdKey{lost.Name, lost.Token}] = lost
	}
}

// handleLossLocked ends the hold that lost names, and reports whether the client had it.
func (c *Client) handleLossLocked(s *Session, lost *LostError) bool {
	c.failAdoptionsLocked(s, lost)
	h := s.holds[holdKey{lost.Name, lost.Token}]
	if h != nil {
		c.endHoldLocked(h, lost)
	}
	return h != nil
}

func (c *Client) endHoldLocked(h *Hold, cause error) {
	c.forgetHoldLocked(h)
	if h.end(cause) {
		c.cfg.log.Warn("lock lost", "lock", h.name, "token", int64(h.token), "session", h.session.ID(), "err", cause)
	}
	h.notifyState()
}
