package znode

import "slices"

// An Attempt is one arrival of an acquire at a member. A client that repeats a request makes several attempts, and
// they can reach the log in any order. So a queue entry, a first permit or a participant records all attempts that
// use it, and an [OpWithdraw] deletes it only with the last of them. Storage formats 1 and 2 record none.
//
// An Attempt without an ID is a mark. It stands for attempts that are not known one by one, so it stays when a
// single attempt is withdrawn.
type Attempt struct {
	ID uint64 // chosen at random by the member

	// Key identifies the request within its session. It is set only for numbered and reentrant attempts, and for
	// campaigns over REST. A mark without a Key stands for all requests.
	Key uint64

	Number    int32 // given by the client: 1 for its first attempt; 0: the client does not number them
	Ticket    bool  // of an enqueue: the client keeps its place after the answer
	Reentrant bool  // other requests share the znode; Key tells their attempts apart
}

const (
	// MaxAttempts is the number of one request's attempts that a znode records. Older ones become a mark.
	MaxAttempts = 8
	// MaxEnded is the number of ended requests that a session remembers; see [OpEndRequest].
	MaxEnded = 1024

	attemptSize = 24 // in the log, in bytes
)

// Attempts returns the attempts that use the znode, in the order of the log.
func (n *Node) Attempts() []Attempt { return n.attempts }

// sameRequest reports whether o belongs to the request of a.
func (a *Attempt) sameRequest(o Attempt) bool { return !a.Reentrant || o.Key == a.Key || o.Key == 0 }

// outranks reports whether a may end the wait of o, another attempt of its request. The client's numbers decide, or
// else the order of the log. Only an enqueue ends the wait of an enqueue.
func (a *Attempt) outranks(o Attempt, isEarlier bool) bool {
	return (a.Ticket || !o.Ticket) && (o.Number < a.Number || o.Number == a.Number && isEarlier)
}

// withAttempt returns a copy of attempts that has a as its last element.
func withAttempt(attempts []Attempt, a Attempt) []Attempt {
	list := append(withoutAttempts(attempts, func(o Attempt) bool { return o.ID == a.ID }), a)
	oldest, count := 0, 0
	for i, o := range slices.Backward(list) {
		if o.ID != 0 && a.sameRequest(o) {
			oldest, count = i, count+1
		}
	}
	if count <= MaxAttempts {
		return list
	}
	dropped := list[oldest]
	return withMark(slices.Delete(list, oldest, oldest+1), dropped)
}

// withMark adds a to the mark that has its Key, or puts a new mark at the start. It modifies attempts.
func withMark(attempts []Attempt, a Attempt) []Attempt {
	for i := range attempts {
		if mark := &attempts[i]; mark.ID == 0 && mark.Key == a.Key {
			mark.Number, mark.Ticket = max(mark.Number, a.Number), mark.Ticket || a.Ticket
			return attempts
		}
	}
	a.ID = 0
	return slices.Insert(attempts, 0, a)
}

// withoutAttempts returns a copy of attempts without those that match.
func withoutAttempts(attempts []Attempt, match func(Attempt) bool) []Attempt {
	return slices.DeleteFunc(slices.Clone(attempts), match)
}

// applyAttemptsSet replaces the attempts of a znode. That changes neither its version nor its mzxid.
func (t *Tree) applyAttemptsSet(c *Change) bool {
	n := t.nodes[c.Path]
	if n != nil {
		n.attempts = c.Attempts
	}
	return n != nil
}

func (t *Tree) applyRequestEnded(c *Change) bool {
	s, ok := t.sessionRecord(c.Owner)
	if ok {
		t.setSession(s.withEnded(uint64(c.Token)))
	}
	return ok
}

// withEnded returns a copy of the record that remembers one more ended request. It forgets the oldest ones.
func (s *Session) withEnded(key uint64) Session {
	record := *s
	record.Ended = append(slices.Clip(s.Ended[max(0, len(s.Ended)+1-MaxEnded):]), key)
	return record
}
