package history

import (
	"slices"
	"strings"
)

// A hold is a claim that the model has granted.
type hold struct {
	Claim
	token      int64 // 0 until a call returns the token
	minToken   int64 // the token must be greater than this
	handedOver bool  // became the leader by a hand-over, and its own Acquire has not returned yet
}

// A state is the model's view of a lock, semaphore or election. States are immutable: each call returns a new
// one.
type state struct {
	holds            []hold   // sorted by owner
	ended            []string // owners whose Release took effect before their Acquire returned
	highest          int64    // the highest token so far
	highestExclusive int64    // the highest token of an exclusive claim
}

func (s state) clone() state {
	s.holds, s.ended = slices.Clone(s.holds), slices.Clone(s.ended)
	return s
}

func (s state) equal(o state) bool {
	return s.highest == o.highest && s.highestExclusive == o.highestExclusive && slices.Equal(s.holds, o.holds) && slices.Equal(s.ended, o.ended)
}

// find returns the index of the owner's hold, or where to insert it.
func (s state) find(owner string) (i int, holds bool) {
	return slices.BinarySearchFunc(s.holds, owner, func(x hold, owner string) int { return strings.Compare(x.Owner, owner) })
}

// canHold reports whether a claim can hold together with the current holders. limit is that of a
// semaphore, or 0 for a lock or an election.
func (s state) canHold(c Claim, limit int) bool {
	total := c.Permits
	for _, x := range s.holds {
		if total += x.Permits; limit == 0 && !(c.Shared && x.Shared) {
			return false
		}
	}
	return limit == 0 || total <= limit
}

// grant adds a hold and returns false if its token is too low. The token is 0 while it is unknown.
func (s state) grant(c Claim, token int64, handedOver bool) (bool, state) {
	next := s.clone()
	x := hold{Claim: c, minToken: s.highest, handedOver: handedOver}
	if c.Shared {
		x.minToken = s.highestExclusive // readers that are granted together may get their answers in any order
	}
	i, _ := next.find(c.Owner)
	next.holds = slices.Insert(next.holds, i, x)
	return token == 0 || next.setToken(i, token), next
}

// setToken sets the token of a hold in a state that is still being built. It returns false if the token is
// too low or belongs to another hold.
func (s *state) setToken(i int, token int64) bool {
	if slices.ContainsFunc(s.holds, func(o hold) bool { return o.token == token && o.Owner != s.holds[i].Owner }) {
		return false
	}
	x := &s.holds[i]
	if x.token != 0 {
		return x.token == token
	}
	x.token = token
	s.highest = max(s.highest, token)
	if !x.Shared {
		s.highestExclusive = max(s.highestExclusive, token)
	}
	return token > x.minToken
}

// remove returns the state without one hold.
func (s state) remove(i int) state {
	next := s.clone()
	next.holds = slices.Delete(next.holds, i, i+1)
	return next
}

// applyCall applies a call to a state. It returns false if the call cannot have had this output in this
// state.
func applyCall(limit int, s state, in input, out output) (bool, state) {
	i, holds := s.find(in.owner)
	switch in.op {
	case acquire:
		return s.acquire(limit, in.request, out)
	case release:
		return s.release(i, holds, in.owner)
	case readHolders:
		return s.readHolders(out.holders)
	}
	if out.rejected { // a rejected hand-over: the leader stays
		return holds, s
	}
	// The other calls succeed only if the owner holds exclusively and its Acquire has returned. Otherwise a call
	// with an answer is an error in the history, and one without an answer had no effect.
	if !holds || s.holds[i].Shared || s.holds[i].handedOver {
		return !out.answered, s
	}
	next := s.clone()
	switch in.op {
	case downgrade:
		next.holds[i].Shared = true
	case proclaim:
		next.holds[i].Value = in.value
	case handOver:
		next = s.remove(i)
		if out.answered {
			_, next = next.grant(in.request, 0, true)
		}
		// Without an answer, the leader may have resigned instead. So the model only ends its term: the next
		// holder can be the named successor or another claim.
	}
	return true, next
}

func (s state) acquire(limit int, c Claim, out output) (bool, state) {
	i, holds := s.find(c.Owner)
	at, released := slices.BinarySearch(s.ended, c.Owner)
	switch {
	case out.rejected: // a semaphore also rejects while others wait, and waiters are not part of the state
		return limit > 0 || len(s.holds) > 0, s
	case out.answered && out.token <= 0:
		return false, s
	case released: // the claim may or may not have been granted before its Release, but cannot be granted now
		next := s.clone()
		next.ended = slices.Delete(next.ended, at, at+1)
		return !out.answered, next
	case holds && s.holds[i].handedOver:
		next := s.clone()
		next.holds[i].handedOver = false
		return !out.answered || next.setToken(i, out.token), next
	case holds || !s.canHold(c, limit):
		return false, s
	}
	return s.grant(c, out.token, false) // the token is 0 without an answer
}

// release ends the owner's hold. An Acquire of the owner that has not returned yet must not succeed later.
func (s state) release(i int, holds bool, owner string) (bool, state) {
	next := s
	if holds {
		next = s.remove(i)
		if !s.holds[i].handedOver {
			return true, next
		}
	}
	next = next.clone()
	at, released := slices.BinarySearch(next.ended, owner)
	if released {
		return false, s
	}
	next.ended = slices.Insert(next.ended, at, owner)
	return true, next
}

// readHolders returns false unless the holders are exactly the current ones. It learns their unknown tokens.
func (s state) readHolders(holders []Holder) (bool, state) {
	if len(holders) != len(s.holds) {
		return false, s
	}
	next := s.clone()
	for _, h := range holders {
		i, holds := next.find(h.Owner)
		if !holds || next.holds[i].Permits != h.Permits || next.holds[i].Value != h.Value || !next.setToken(i, h.Token) {
			return false, s
		}
	}
	return true, next
}
