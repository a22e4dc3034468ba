package sdk

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A member reports each loss, but a report can go missing. So the client also asks whether its holds have ended: with
// its keepalives, and after it has attached a session to a new stream. Only an answer that proves the end of a hold
// ends it here. An error or a cut list proves nothing.

const (
	maxHoldBytes = 256 << 10 // of the holds in one keepalive
	holdOverhead = 32        // bytes of a wire.HoldID without its name, at most
)

// holdsToConfirmLocked returns the holds for the next keepalive. A session's holds have their turn in the first
// keepalive after half its TTL, so that the client finds a loss within one TTL.
func (c *Client) holdsToConfirmLocked(now time.Duration) (list []wire.HoldID) {
	if len(c.unconfirmed) == 0 {
		c.unconfirmed = c.dueHoldsLocked(now)
	}
	room := maxHoldBytes
	if limit := c.stream.maxMessageBytes; limit > 0 {
		room = min(room, limit/4)
	}
	for len(c.unconfirmed) > 0 && len(list) < wire.MaxHolds && room > 0 {
		h := c.unconfirmed[0]
		c.unconfirmed[0] = nil
		c.unconfirmed = c.unconfirmed[1:]
		if h.endCause() == nil {
			list = append(list, wire.HoldID{Session: h.session.id.Load(), Name: h.name, Token: int64(h.token)})
			room -= holdOverhead + len(h.name)
		}
	}
	return list
}

func (c *Client) dueHoldsLocked(now time.Duration) (due []*Hold) {
	for _, s := range c.sessions {
		if now < s.confirmed+s.TTL()/2 {
			continue
		}
		s.confirmed = now
		for _, h := range s.holds {
			due = append(due, h)
		}
	}
	return due
}

// handleEndedHoldsLocked ends the holds that the answer to a keepalive lists.
func (c *Client) handleEndedHoldsLocked(ended []wire.HoldID) {
	for _, id := range ended {
		s := c.byID[SessionID(id.Session)]
		if s == nil {
			continue
		}
		h := s.holds[holdKey{id.Name, Token(id.Token)}]
		if h == nil || h.endCause() != nil {
			continue
		}
		if !h.adopted { // members do not report the release of a hold that was acquired over REST
			c.cfg.log.Error("a hold has ended, and no member has reported it", "lock", h.name, "token", id.Token, "session", s.ID())
		}
		c.endHoldLocked(h, h.missingError())
	}
}

// verifyHoldsLocked compares the client's holds with those in the answer to an attach. A lock may have been
// taken away while there was no stream to report it.
func (c *Client) verifyHoldsLocked(s *Session, answer *wire.Frame) {
	listed := listedHolds(answer)
	held := make(map[holdKey]bool, len(listed))
	for _, key := range listed {
		held[key] = true
	}
	s.confirmed = s.attached
	for key, h := range s.holds {
		if held[key] || h.endCause() != nil {
			continue
		}
		if int(answer.Total) > len(listed) { // the answer does not list all holds
			c.verifyHoldLocked(h)
		} else {
			c.endHoldLocked(h, h.missingError())
		}
	}
}

// verifyHoldLocked asks the service for the hold, and ends it if the answer shows that it is gone.
func (c *Client) verifyHoldLocked(h *Hold) {
	k := newHoldersCall(h)
	k.onFinish = func(answer *wire.Frame, err error) {
		if err == nil && h.endCause() == nil && !h.isIn(answer) {
			c.endHoldLocked(h, h.missingError())
		}
	}
	c.startLocked(k)
}

// newHoldersCall returns a call that asks for the contender with the token of h.
func newHoldersCall(h *Hold) *call {
	f := wire.Frame{Kind: wire.Queue, Name: h.name, Token: int64(h.token), Limit: QueueLimit}
	if h.permits > 0 {
		f.Kind = wire.Semaphore
	}
	return newCall(h.session, f)
}

// isIn reports whether the answer to a newHoldersCall shows the hold.
func (h *Hold) isIn(answer *wire.Frame) bool {
	return slices.ContainsFunc(answer.Contenders, func(x wire.Contender) bool {
		return Token(x.Token) == h.token && SessionID(x.Session) == h.session.ID() && x.State == wire.Held
	})
}
