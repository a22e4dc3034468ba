package history

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A simulation produces a random valid history. It makes one call every ten ticks.
type simulation struct {
	r          *rapid.T
	limit      int
	overlap    int // calls start and end up to this many ticks before and after they take effect
	calls      []*Call
	holders    []Holder // the current holders
	shared     map[string]bool
	unanswered map[string]bool // owners whose acquire has no answer
	token      int64
	now        time.Duration
}

// canHold reports whether a claim can hold now.
func (p *simulation) canHold(c Claim) bool {
	out := c.Permits
	for _, h := range p.holders {
		out += h.Permits
	}
	if p.limit > 0 {
		return out <= p.limit
	}
	exclusive := slices.ContainsFunc(p.holders, func(h Holder) bool { return !p.shared[h.Owner] })
	return len(p.holders) == 0 || c.Shared && !exclusive
}

// record adds a call that takes effect now.
func (p *simulation) record(in input, out output) *Call {
	before, after := time.Duration(rapid.IntRange(0, p.overlap).Draw(p.r, "before")), time.Duration(rapid.IntRange(0, p.overlap).Draw(p.r, "after"))
	c := newCall(p.now-before, p.now+after, in, out)
	p.calls = append(p.calls, c)
	return c
}

// loseAnswer decides at random whether the client loses an answer.
func (p *simulation) loseAnswer() bool {
	return p.overlap > 0 && rapid.IntRange(0, 19).Draw(p.r, "lose answer") == 0
}

// grant makes a claim a holder, with the next token.
func (p *simulation) grant(c Claim) {
	p.token++
	p.holders = append(p.holders, Holder{Owner: c.Owner, Token: p.token, Permits: c.Permits, Value: c.Value})
	p.shared[c.Owner] = c.Shared
}

// dropAnswer removes the answer from the latest call.
func (p *simulation) dropAnswer() {
	c := p.calls[len(p.calls)-1]
	c.end, c.output = 0, output{}
}

// step makes one random call, and a second one for a hand-over.
func (p *simulation) step() {
	p.now += 10
	draw := func(n int) int { return rapid.IntRange(0, n-1).Draw(p.r, "choice") }
	claim := Claim{Owner: fmt.Sprintf("c%d", len(p.calls))}
	if p.limit > 0 {
		claim.Permits = 1 + draw(3)
	} else {
		claim.Shared = draw(2) == 0
	}
	switch choice := draw(5); {
	case choice == 0:
		p.record(input{op: readHolders}, output{holders: slices.Clone(p.holders)})
	case choice < 3 && p.canHold(claim):
		p.grant(claim)
		p.record(input{op: acquire, owner: claim.Owner, request: claim}, output{token: p.token})
		if p.loseAnswer() {
			p.dropAnswer()
			p.unanswered[claim.Owner] = true
		}
	case choice < 3:
		p.record(input{op: acquire, owner: claim.Owner, request: claim}, output{rejected: true})
	case len(p.holders) == 0:
	case choice == 3 && p.limit == 0 && !p.shared[p.holders[0].Owner]:
		h := p.holders[0]
		if p.unanswered[h.Owner] || draw(2) == 0 {
			p.record(input{op: downgrade, owner: h.Owner}, output{})
			p.shared[h.Owner] = true
			return
		}
		claim.Shared, claim.Value = false, "x"
		p.holders = nil
		p.record(input{op: handOver, owner: h.Owner, request: claim}, output{})
		p.grant(claim)
		p.now++
		p.record(input{op: acquire, owner: claim.Owner, request: claim}, output{token: p.token})
	default:
		p.release(draw(len(p.holders)))
		if p.loseAnswer() {
			p.dropAnswer()
		}
	}
}

// release ends the hold at index i.
func (p *simulation) release(i int) {
	p.record(input{op: release, owner: p.holders[i].Owner}, output{})
	p.holders = slices.Delete(p.holders, i, i+1)
}

// history releases all holds and returns the recorded history.
func (p *simulation) history() *History {
	for len(p.holders) > 0 {
		p.now += 10
		p.release(0)
	}
	h := New("simulation", p.limit)
	h.calls = p.calls
	return h
}

func newSimulation(r *rapid.T, overlap int) *simulation {
	return &simulation{r: r, limit: rapid.SampledFrom([]int{0, 4}).Draw(r, "limit"), overlap: overlap, shared: map[string]bool{}, unanswered: map[string]bool{}, now: time.Hour}
}

// TestCheckAcceptsRandomValidHistories uses calls that overlap, some of them without an answer.
func TestCheckAcceptsRandomValidHistories(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := newSimulation(r, 25)
		for range rapid.IntRange(1, 40).Draw(r, "steps") {
			p.step()
		}
		if err := Check(testTimeout, p.history()); err != nil {
			r.Fatal(err)
		}
	})
}

// TestCheckRejectsRandomInvalidHistories adds one impossible call to calls that do not overlap.
func TestCheckRejectsRandomInvalidHistories(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := newSimulation(r, 0)
		for range rapid.IntRange(1, 15).Draw(r, "steps before") {
			p.step()
		}
		p.now += 5
		p.violateRule(r)
		for range rapid.IntRange(0, 15).Draw(r, "steps after") {
			p.step()
		}
		if err := Check(testTimeout, p.history()); !errors.Is(err, ErrNotLinearizable) {
			r.Fatalf("Check = %v; want %v", err, ErrNotLinearizable)
		}
	})
}

// violateRule adds a call with an impossible outcome.
func (p *simulation) violateRule(r *rapid.T) {
	claim := Claim{Owner: "intruder", Permits: p.limit}
	acquires := func(token int64) {
		p.record(input{op: acquire, owner: claim.Owner, request: claim}, output{token: token})
	}
	switch choice := rapid.IntRange(0, 4).Draw(r, "violation"); {
	case choice == 0 && len(p.holders) > 0: // a second holder
		acquires(p.token + 1000)
	case choice == 1 && p.token > 0: // an old token
		for len(p.holders) > 0 {
			p.release(0)
			p.now++
		}
		acquires(rapid.Int64Range(1, p.token).Draw(r, "token"))
		p.now++
		p.record(input{op: release, owner: claim.Owner}, output{})
	case choice == 2 && len(p.holders) > 0: // a read misses a holder
		p.record(input{op: readHolders}, output{holders: p.holders[1:len(p.holders):len(p.holders)]})
	case choice == 3: // a read shows a holder too many
		p.record(input{op: readHolders}, output{holders: append(slices.Clone(p.holders), Holder{Owner: "intruder", Token: p.token + 1000})})
	case p.limit == 0 && len(p.holders) == 0: // a try fails while the lock is free
		p.record(input{op: acquire, owner: claim.Owner, request: claim}, output{rejected: true})
	default:
		p.record(input{op: downgrade, owner: "intruder"}, output{})
	}
}
