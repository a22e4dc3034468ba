package sdk

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// handleHoldLostLocked handles a member's report of a loss. No grant of that hold follows the report: the member answers
// hold_lost instead.
func (c *Client) handleHoldLostLocked(f *wire.Frame) {
	c.epoch.Advance()
	if s := c.byID[SessionID(f.Session)]; s != nil {
		c.handleLossLocked(s, lostErrorFromFrame(f))
	}
}

// handleWithdrawnLocked handles the answer to a release by a ticket or a request id. The program may have adopted the
// hold that it has ended.
func (c *Client) handleWithdrawnLocked(s *Session, answer *wire.Frame) {
	for _, key := range append(listedHolds(answer), holdKey{answer.Name, Token(answer.Token)}) {
		c.handleLossLocked(s, s.missingError(key))
	}
}

// listedHolds returns the holds that an answer lists with their names.
func listedHolds(answer *wire.Frame) []holdKey {
	keys := make([]holdKey, min(len(answer.Names), len(answer.Contenders)))
	for i := range keys {
		keys[i] = holdKey{answer.Names[i], Token(answer.Contenders[i].Token)}
	}
	return keys
}

// handleLossLocked ends the hold that lost names, and the calls of Adopt for it, whose answers may be older than the loss.
func (c *Client) handleLossLocked(s *Session, lost *LostError) {
	c.failAdoptionsLocked(s, lost)
	if h := s.holds[holdKey{lost.Name, lost.Token}]; h != nil {
		c.endHoldLocked(h, lost)
	}
}

func (c *Client) endHoldLocked(h *Hold, cause error) {
	c.forgetHoldLocked(h)
	if h.end(cause) {
		level := slog.LevelWarn
		if lost, ok := errors.AsType[*LostError](cause); ok && lost.Cause == CauseUnknown && h.adopted {
			level = slog.LevelDebug // the program may have released it over REST, which members do not report
		}
		c.cfg.log.Log(context.Background(), level, "lock lost", "lock", h.name, "token", int64(h.token), "session", h.session.ID(), "err", cause)
	}
	h.notifyState()
}

// forgetHoldLocked removes a hold whose end the service has confirmed or reported. A call that is running may still
// get an answer from before that end, and must not return the hold.
func (c *Client) forgetHoldLocked(h *Hold) {
	s, key := h.session, h.key()
	s.removeHold(key)
	if len(s.adoptions[key]) > 0 {
		c.failAdoptionsLocked(s, h.missingError())
	}
	if !h.adopted { // its acquire has returned, and its ticket knows it
		return
	}
	for _, k := range s.calls {
		if k.mayReturnHold() && slices.Contains(k.names(), h.name) {
			k.ended = append(k.ended, key)
		}
	}
}

// missingError returns the loss of a hold that the service no longer has, for an unknown reason.
func (s *Session) missingError(key holdKey) *LostError {
	return &LostError{Name: key.name, Token: key.token, Session: s.ID(), Cause: CauseUnknown}
}

func (h *Hold) missingError() *LostError { return h.session.missingError(h.key()) }
