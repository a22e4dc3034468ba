package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// Adopt watches a lock, or permits of a semaphore, that the session acquired without this client, for
// example over REST with the session's id. The returned hold reports its loss and can be released like any
// other. token is the one that the acquire returned. permits is the number of acquired permits, or 0 for a
// lock. opts are the options of a [Mutex], even for permits. Options that only affect an acquire are ignored.
//
// Adopt asks the service whether the session holds the lock, and blocks until the answer arrives or ctx
// ends. If ctx ends first, it returns ctx's cause and watches nothing. The error matches [ErrLost] if the
// session does not hold the lock or is lost, [ErrReleased] if the session is closed, and [ErrInput] if an
// argument is invalid. Adopting the same name and token again returns the same hold. Once this client has begun to
// release that hold, the error matches ErrLost.
func (s *Session) Adopt(ctx context.Context, name string, token Token, permits int, opts ...LockOption) (*Hold, error) {
	cfg := newLockConfig(mutexRecipe, s.client.cfg.lockOptions, opts)
	switch {
	case name == "":
		return nil, &InputError{Field: "name", Problem: "is empty", Fix: "pass the name of the lock or semaphore"}
	case token <= 0:
		return nil, &InputError{Field: "token", Problem: fmt.Sprintf("is %d", token), Fix: "pass the token that the acquire returned"}
	case permits < 0:
		return nil, &InputError{Field: "permits", Problem: fmt.Sprintf("is %d", permits), Fix: "pass 0 for a lock"}
	}
	name = s.client.cfg.prefix.fullName(name)
	if err := cmp.Or(cfg.validate(), s.client.cfg.prefix.checkName(name)); err != nil {
		return nil, err
	}
	h := &Hold{session: s, name: name, token: token, permits: permits, since: time.Now(), adopted: true}
	k := newHoldersCall(h)
	k.cfg, k.adopts = cfg, h
	s.client.startAdoption(k)
	err := s.client.await(ctx, k)
	if err == nil {
		err = k.err
	}
	if err != nil {
		return nil, annotate("adopt", name, err)
	}
	return k.hold, nil
}

// WithNewGrant lets [Session.Adopt] watch a hold without asking the service. It is for package sidecar, and other programs cannot
// use it. sent is the epoch of the forwarded request that has created the hold. The caller must know that the session has not
// released the hold, because members report no such end.
func WithNewGrant(sent restframe.Epoch) LockOption { return func(c *lockConfig) { c.grant = sent } }

// missesNoLossLocked reports whether the client will learn of each loss of a hold that was created after the epoch sent.
//
// If that epoch is still the current one, and s is attached, then s has been attached to this stream since before the hold
// existed, and the stream has reported no loss. So the report of a loss is still to come, or the stream ends first, and the next
// attach compares the holds. The zero epoch never matches, because the attach has advanced it.
func (c *Client) missesNoLossLocked(s *Session, sent restframe.Epoch) bool {
	return sent == c.epoch && s.phase == sessionAttached
}

// startAdoption asks the service whether the session has the hold k.adopts, unless the client knows the answer.
func (c *Client) startAdoption(k *call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, key := k.session, k.adopts.key()
	c.registerLocked(k)
	s.adoptions[key] = append(s.adoptions[key], k)
	if s.holds[key] != nil || s.Err() != nil || c.missesNoLossLocked(s, k.cfg.grant) {
		c.finishAdoptionLocked(k)
		return
	}
	c.routeLocked(k)
}

// handleAdoptionLocked handles the service's answer to startAdoption.
func (c *Client) handleAdoptionLocked(k *call, answer *wire.Frame) {
	switch h := k.adopts; {
	case k.abandoned:
		c.finishLocked(k, ErrCancelled)
	case !h.isIn(answer):
		c.finishLocked(k, h.missingError())
	case k.session.withdrawals[h.name] > 0: // one of them may release this hold
		c.retryLaterLocked(k, minRetryDelay)
	default:
		c.finishAdoptionLocked(k)
	}
}

func (c *Client) finishAdoptionLocked(k *call) {
	var err error
	k.hold, err = c.newHoldLocked(k, k.adopts)
	c.finishLocked(k, err)
}

// failAdoptionsLocked ends the running calls of Adopt for a hold that has ended.
func (c *Client) failAdoptionsLocked(s *Session, lost *LostError) {
	for _, k := range slices.Clone(s.adoptions[holdKey{lost.Name, lost.Token}]) {
		c.finishLocked(k, lost)
	}
}

// errOrphaned is the cause of the end of a hold that the client no longer watches, but has not released.
var errOrphaned = fmt.Errorf("%w", ErrReleased)

func (h *Hold) isOrphaned() bool { return errors.Is(h.endCause(), errOrphaned) }

// Orphan stops watching the hold without releasing the lock. Use it after the lock was released without
// this client, for example over REST; otherwise the client soon finds the hold missing, and reports it as lost. The
// hold's context ends with [ErrReleased]. Orphan does not block, and has no effect on a hold that is over.
func (h *Hold) Orphan() {
	h.markProgramDone()
	if h.reentrant != nil {
		h.reentrant.preventReentry(h) // no Unlock follows that would remove it from the session
	}
	c := h.session.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if h.end(annotate("lock", h.name, errOrphaned)) {
		h.enterPhase(phaseReleased)
		h.session.removeHold(h.key())
		h.notifyState()
	}
}
