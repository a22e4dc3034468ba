// Package history records what concurrent clients do to one lock, semaphore or election, and checks that the
// history is linearizable: that each call can have taken effect at one moment between its start and its end.
//
// One model covers all three. A claim is one request for a lock, for permits or for leadership. An exclusive claim
// excludes all others, shared claims can be granted at the same time, and permits are granted up to the limit. A grant
// has a greater fencing token than all earlier grants, but a shared grant's token need only exceed those of exclusive
// grants. A client that reads the holders gets exactly the current ones.
//
// # Unknown outcomes
//
// A call without an answer may have taken effect at any time after its start, or never. If it asked for a
// lock, the history must also contain a call that ends the claim, such as the close of its session. After that call,
// the model never grants the claim.
//
// A killed holder loses its lock at an unknown moment. The test records that as a release: it calls
// [History.Release] before the kill, and [Call.Done] when the holder's session has expired.
//
// All times come from one machine's clock, so several processes can record into one history.
package history

import (
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A Claim is one request for a lock, for permits or for leadership.
type Claim struct {
	Owner   string // unique in the history
	Shared  bool   // a reader: holds together with other shared claims
	Permits int    // for a semaphore
	Value   string // for an election: the value that the leader proclaims
}

// A Holder is a current holder as returned to a client that reads the holders.
type Holder struct {
	Owner   string
	Token   int64
	Permits int    // for a semaphore
	Value   string // for an election
}

// A History has the calls for one lock, semaphore or election. Create it with [New]. It is safe for
// concurrent use.
type History struct {
	name  string
	limit int

	mu    sync.Mutex
	calls []*Call
}

// New returns an empty history. The limit is a semaphore's number of permits, and 0 for a lock or an
// election. The name appears in error messages.
func New(name string, limit int) *History { return &History{name: name, limit: limit} }

// Name returns the name of the lock, semaphore or election.
func (h *History) Name() string { return h.name }

// An operation is the kind of a call.
type operation string

const (
	acquire     operation = "acquire"
	release     operation = "release"
	downgrade   operation = "downgrade"
	handOver    operation = "hand over"
	proclaim    operation = "proclaim"
	readHolders operation = "read holders"
)

// An input has the arguments of a call.
type input struct {
	op      operation
	owner   string // the claim that the call acts on
	request Claim  // for acquire; for handOver, the next leader's claim
	value   string // for proclaim
}

// An output is the answer to a call.
type output struct {
	answered bool // false: the client got no answer, or stopped waiting for the lock
	rejected bool
	token    int64
	holders  []Holder
}

// A Call is one recorded call. It is in progress until one of its methods records the answer. Only one
// goroutine may use a Call at a time.
type Call struct {
	history    *History
	start, end time.Duration // end is 0 until a method finishes the call; TimedOut sets it without an answer
	input      input
	output     output
}

// begin records the start of a call.
func (h *History) begin(in input) *Call {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &Call{history: h, input: in, start: clock.Boot()}
	h.calls = append(h.calls, c)
	return c
}

// Acquire records the start of an acquire or a campaign. Finish it with Granted, Rejected or TimedOut.
func (h *History) Acquire(c Claim) *Call {
	return h.begin(input{op: acquire, owner: c.Owner, request: c})
}

// Release records the start of a release. It also represents the close or the expiry of a session that holds
// or waits. Finish it with Done.
func (h *History) Release(owner string) *Call { return h.begin(input{op: release, owner: owner}) }

// Downgrade records the start of a downgrade from an exclusive to a shared hold. Finish it with Done.
func (h *History) Downgrade(owner string) *Call { return h.begin(input{op: downgrade, owner: owner}) }

// HandOver records the start of a leader's hand-over to a waiting claim. Finish it with Done, with Rejected if
// that claim no longer waits and the leader stays, or with Resigned.
func (h *History) HandOver(owner string, to Claim) *Call {
	return h.begin(input{op: handOver, owner: owner, request: to})
}

// Proclaim records the start of a change of the leader's value. Finish it with Done.
func (h *History) Proclaim(owner, value string) *Call {
	return h.begin(input{op: proclaim, owner: owner, value: value})
}

// ReadHolders records the start of a read of the current holders. Finish it with Holders.
func (h *History) ReadHolders() *Call { return h.begin(input{op: readHolders}) }

// Granted finishes a call of Acquire: the claim holds with this token.
func (c *Call) Granted(token int64) { c.answer(output{token: token}) }

// Rejected finishes a call of Acquire that found the lock held and did not wait, or a rejected call of HandOver.
func (c *Call) Rejected() { c.answer(output{rejected: true}) }

// Resigned finishes a call of HandOver that ended the term without a successor, and so counts as a release.
func (c *Call) Resigned() {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.input.op, c.output.answered, c.end = release, true, clock.Boot()
}

// TimedOut finishes a call of Acquire whose wait timed out. The claim does not hold now, but may have held for
// a moment after the client stopped waiting.
func (c *Call) TimedOut() {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.end = clock.Boot()
	c.history.calls = append(c.history.calls, &Call{
		history: c.history, start: c.start, end: c.end,
		input: input{op: release, owner: c.input.owner}, output: output{answered: true},
	})
}

// Holders finishes a call of ReadHolders with the holders that it returned.
func (c *Call) Holders(holders ...Holder) { c.answer(output{holders: holders}) }

// Done finishes any other call as successful.
func (c *Call) Done() { c.answer(output{}) }

// answer records the answer to the call and its end.
func (c *Call) answer(out output) {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	out.answered = true
	c.output, c.end = out, clock.Boot()
}

// Stats has the number of calls of a history by their outcome.
type Stats struct {
	Calls                                       int // of any kind, and one more for each Acquire that timed out
	Granted, Rejected, TimedOut, Reads, Unknown int
	HandOvers                                   int
}

// Stats returns the number of calls by their outcome.
func (h *History) Stats() (n Stats) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n.Calls = len(h.calls)
	for _, c := range h.calls {
		switch {
		case c.end == 0:
			n.Unknown++
		case !c.output.answered:
			n.TimedOut++
		case c.output.rejected:
			n.Rejected++
		case c.input.op == acquire:
			n.Granted++
		case c.input.op == readHolders:
			n.Reads++
		case c.input.op == handOver:
			n.HandOvers++
		}
	}
	return n
}
