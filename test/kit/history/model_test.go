package history

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// testTimeout limits each check in these tests.
const testTimeout = poll.Timeout

// newCall returns a call from start to end. An end of 0 means that the call has no answer.
func newCall(start, end time.Duration, in input, out output) *Call {
	out.answered = end != 0
	return &Call{start: start, end: end, input: in, output: out}
}

func acquired(start, end time.Duration, c Claim, token int64) *Call {
	return newCall(start, end, input{op: acquire, owner: c.Owner, request: c}, output{token: token})
}

func rejectedTry(start, end time.Duration, owner string) *Call {
	c := Claim{Owner: owner}
	return newCall(start, end, input{op: acquire, owner: owner, request: c}, output{rejected: true})
}

// ownerCall returns a call that has no arguments besides its owner.
func ownerCall(start, end time.Duration, op operation, owner string) *Call {
	return newCall(start, end, input{op: op, owner: owner}, output{})
}

func handedOver(start, end time.Duration, from string, to Claim) *Call {
	return newCall(start, end, input{op: handOver, owner: from, request: to}, output{})
}

func proclaimed(start, end time.Duration, owner, value string) *Call {
	return newCall(start, end, input{op: proclaim, owner: owner, value: value}, output{})
}

func holdersRead(start, end time.Duration, holders ...Holder) *Call {
	return newCall(start, end, input{op: readHolders}, output{holders: holders})
}

func exclusive(owner string) Claim      { return Claim{Owner: owner} }
func reader(owner string) Claim         { return Claim{Owner: owner, Shared: true} }
func permits(owner string, n int) Claim { return Claim{Owner: owner, Permits: n} }
func leader(owner string) Claim         { return Claim{Owner: owner, Value: owner} }

func TestModelAcceptsOnlyLinearizableHistories(t *testing.T) {
	holds := func(owner string, token int64) Holder { return Holder{Owner: owner, Token: token} }
	leads := func(owner string, token int64) Holder { return Holder{Owner: owner, Token: token, Value: owner} }
	for _, c := range []struct {
		name  string
		limit int
		valid bool
		calls []*Call
	}{
		{"one after the other", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 4, release, "a"), acquired(5, 6, exclusive("b"), 2)}},
		{"concurrent acquires in either order", 0, true, []*Call{acquired(1, 9, exclusive("a"), 2), acquired(1, 9, exclusive("b"), 1), ownerCall(3, 4, release, "b")}},
		{"two holders", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(3, 4, exclusive("b"), 2), ownerCall(5, 6, release, "a"), ownerCall(7, 8, release, "b")}},
		{"two holders whose releases have no answer", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(3, 4, exclusive("b"), 2), ownerCall(5, 0, release, "a"), ownerCall(7, 0, release, "b")}},
		{"a token lower than the one before", 0, false, []*Call{acquired(1, 2, exclusive("a"), 2), ownerCall(3, 4, release, "a"), acquired(5, 6, exclusive("b"), 1)}},
		{"the same token twice", 0, false, []*Call{acquired(1, 2, exclusive("a"), 2), ownerCall(3, 4, release, "a"), acquired(5, 6, exclusive("b"), 2)}},
		{"a grant without a token", 0, false, []*Call{acquired(1, 2, exclusive("a"), 0)}},
		{"a try fails while the lock is held", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), rejectedTry(3, 4, "b"), ownerCall(5, 6, release, "a")}},
		{"a try fails while the lock is free", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 4, release, "a"), rejectedTry(5, 6, "b")}},
		{"a read shows a released holder", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 4, release, "a"), holdersRead(5, 6, holds("a", 1))}},
		{"a read misses the holder", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), holdersRead(3, 4), ownerCall(5, 6, release, "a")}},
		{"a read shows the holder before its acquire returns", 0, true, []*Call{acquired(1, 9, exclusive("a"), 1), holdersRead(3, 4, holds("a", 1)), holdersRead(2, 2)}},
		{"a read misses a holder that an earlier read showed", 0, false, []*Call{acquired(1, 9, exclusive("a"), 1), holdersRead(3, 4, holds("a", 1)), holdersRead(5, 6)}},
		{"a read shows another token", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), holdersRead(3, 4, holds("a", 2))}},

		{"readers hold together", 0, true, []*Call{acquired(1, 2, reader("a"), 1), acquired(3, 4, reader("b"), 2), ownerCall(5, 6, release, "a"), ownerCall(5, 6, release, "b"), acquired(7, 8, exclusive("c"), 3)}},
		{"concurrent readers with tokens in another order", 0, true, []*Call{acquired(1, 2, reader("a"), 2), acquired(3, 4, reader("b"), 1)}},
		{"a writer holds beside a reader", 0, false, []*Call{acquired(1, 2, reader("a"), 1), acquired(3, 4, exclusive("b"), 2), ownerCall(5, 6, release, "a")}},
		{"a reader holds beside a writer", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(3, 4, reader("b"), 2), ownerCall(5, 6, release, "a")}},
		{"two writers hold", 0, false, []*Call{acquired(1, 2, reader("r"), 1), ownerCall(3, 4, release, "r"), acquired(5, 6, exclusive("a"), 2), acquired(7, 8, exclusive("b"), 3)}},
		{"a reader's token is lower than the writer's before", 0, false, []*Call{acquired(1, 2, exclusive("a"), 2), ownerCall(3, 4, release, "a"), acquired(5, 6, reader("b"), 1)}},
		{"a writer's token is lower than the reader's before", 0, false, []*Call{acquired(1, 2, reader("a"), 2), ownerCall(3, 4, release, "a"), acquired(5, 6, exclusive("b"), 1)}},
		{"two readers have the same token", 0, false, []*Call{acquired(1, 2, reader("a"), 2), acquired(3, 4, reader("b"), 2)}},
		{"a writer downgrades and a reader joins", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 4, downgrade, "a"), acquired(5, 6, reader("b"), 2), holdersRead(7, 8, holds("b", 2), holds("a", 1))}},
		{"a reader joins before the writer downgrades", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(3, 4, reader("b"), 2), ownerCall(5, 6, downgrade, "a")}},
		{"a writer holds beside a downgraded one", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 4, downgrade, "a"), acquired(5, 6, exclusive("b"), 2)}},
		{"a downgrade without an answer took effect", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 0, downgrade, "a"), acquired(5, 6, reader("b"), 2)}},
		{"a downgrade without an answer had no effect", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 0, downgrade, "a"), rejectedTry(5, 6, "b"), ownerCall(7, 8, release, "a"), acquired(9, 10, exclusive("c"), 2)}},

		{"permits within the limit", 4, true, []*Call{acquired(1, 2, permits("a", 3), 1), acquired(3, 4, permits("b", 1), 2), ownerCall(5, 6, release, "a"), acquired(7, 8, permits("c", 3), 3)}},
		{"more permits than the limit", 4, false, []*Call{acquired(1, 2, permits("a", 3), 1), acquired(3, 4, permits("b", 2), 2), ownerCall(5, 6, release, "a")}},
		{"permits are granted before their release", 4, false, []*Call{acquired(1, 2, permits("a", 3), 1), ownerCall(5, 0, release, "a"), acquired(3, 4, permits("b", 2), 2)}},
		{"permits with a token lower than the one before", 4, false, []*Call{acquired(1, 2, permits("a", 1), 2), acquired(3, 4, permits("b", 1), 1)}},
		{"a read misses a holder of permits", 4, false, []*Call{acquired(1, 2, permits("a", 1), 1), holdersRead(3, 4)}},
		{"a read shows another number of permits", 4, false, []*Call{acquired(1, 2, permits("a", 1), 1), holdersRead(3, 4, Holder{Owner: "a", Token: 1, Permits: 2})}},

		{"two terms after each other", 0, true, []*Call{acquired(1, 2, leader("a"), 1), holdersRead(3, 4, leads("a", 1)), ownerCall(5, 6, release, "a"), holdersRead(6, 7), acquired(6, 8, leader("b"), 2)}},
		{"two leaders hold", 0, false, []*Call{acquired(1, 2, leader("a"), 1), acquired(3, 4, leader("b"), 2)}},
		{"a read shows two leaders", 0, false, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 9, leader("b"), 2), holdersRead(3, 4, leads("a", 1), leads("b", 2))}},
		{"a read shows the proclaimed value", 0, true, []*Call{acquired(1, 2, leader("a"), 1), proclaimed(3, 4, "a", "x"), holdersRead(5, 6, Holder{Owner: "a", Token: 1, Value: "x"})}},
		{"a read shows the value before the proclaimed one", 0, false, []*Call{acquired(1, 2, leader("a"), 1), proclaimed(3, 4, "a", "x"), holdersRead(5, 6, leads("a", 1))}},
		{"a former leader proclaims a value", 0, false, []*Call{acquired(1, 2, leader("a"), 1), ownerCall(3, 4, release, "a"), acquired(5, 6, leader("b"), 2), proclaimed(7, 8, "a", "x")}},
		{"a hand-over makes the candidate the leader", 0, true, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 9, leader("b"), 5), handedOver(3, 4, "a", leader("b")), holdersRead(5, 6, leads("b", 5)), ownerCall(10, 11, release, "b")}},
		{"a read shows no leader after a hand-over", 0, false, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 9, leader("b"), 5), handedOver(3, 4, "a", leader("b")), holdersRead(5, 6)}},
		{"another candidate leads after a hand-over", 0, false, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 9, leader("b"), 5), handedOver(3, 4, "a", leader("b")), acquired(5, 6, leader("c"), 4), ownerCall(7, 8, release, "c")}},
		{"a hand-over with a token lower than the one before", 0, false, []*Call{acquired(1, 2, leader("a"), 3), acquired(1, 9, leader("b"), 2), handedOver(3, 4, "a", leader("b"))}},
		{"a former leader hands over", 0, false, []*Call{acquired(1, 2, leader("a"), 1), ownerCall(3, 4, release, "a"), acquired(1, 9, leader("b"), 2), handedOver(5, 6, "a", leader("b"))}},
		{"a hand-over to a candidate that is killed", 0, true, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 0, leader("b"), 0), handedOver(3, 4, "a", leader("b")), ownerCall(5, 9, release, "b"), acquired(3, 9, leader("c"), 7)}},
		{"a hand-over without an answer took effect", 0, true, []*Call{acquired(1, 2, leader("a"), 1), acquired(1, 9, leader("b"), 2), handedOver(3, 0, "a", leader("b"))}},

		{"the lock passes on while a killed holder's session expires", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 8, release, "a"), acquired(4, 6, exclusive("b"), 2)}},
		{"the lock passes on before its holder is killed", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(5, 8, release, "a"), acquired(3, 4, exclusive("b"), 2)}},
		{"a read shows a killed holder after its session expired", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), ownerCall(3, 5, release, "a"), holdersRead(6, 7, holds("a", 1))}},
		{"a waiter is killed and never held", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(1, 0, exclusive("b"), 0), ownerCall(5, 8, release, "b"), ownerCall(9, 10, release, "a"), acquired(11, 12, exclusive("c"), 2), holdersRead(13, 14, holds("c", 2))}},
		{"a waiter is killed after it got the lock", 0, true, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(1, 0, exclusive("b"), 0), ownerCall(3, 4, release, "a"), holdersRead(5, 6, holds("b", 2)), ownerCall(7, 9, release, "b"), acquired(8, 12, exclusive("c"), 3)}},
		{"a killed waiter held beside another holder", 0, false, []*Call{acquired(1, 2, exclusive("a"), 1), acquired(1, 0, exclusive("b"), 0), ownerCall(3, 4, release, "a"), holdersRead(5, 6, holds("b", 2)), acquired(5, 6, exclusive("c"), 3), ownerCall(7, 9, release, "b")}},
		{"a read shows a waiter after its session expired", 0, false, []*Call{acquired(1, 0, exclusive("b"), 0), ownerCall(3, 4, release, "b"), holdersRead(5, 6, holds("b", 2))}},
		{"a killed waiter held with a token lower than the one before", 0, false, []*Call{acquired(1, 2, exclusive("a"), 3), acquired(1, 0, exclusive("b"), 0), ownerCall(3, 4, release, "a"), holdersRead(5, 6, holds("b", 2)), ownerCall(7, 9, release, "b")}},
		{"a waiter that timed out held for a moment", 0, true, []*Call{newCall(1, 0, input{op: acquire, owner: "a", request: exclusive("a")}, output{}), ownerCall(1, 9, release, "a"), rejectedTry(3, 4, "b")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := New("name", c.limit)
			h.calls = c.calls
			err := Check(testTimeout, h)
			if c.valid && err != nil || !c.valid && !errors.Is(err, ErrNotLinearizable) {
				t.Errorf("Check = %v; want valid = %v", err, c.valid)
			}
		})
	}
}

func TestCheckRejectsAnAcquireWithoutAnswerAndRelease(t *testing.T) {
	h := New("name", 0)
	h.Acquire(exclusive("a"))
	if err := Check(testTimeout, h); !errors.Is(err, ErrUnfinished) {
		t.Errorf("Check of an acquire without an answer and without a Release = %v; want %v", err, ErrUnfinished)
	}
	h.Release("a")
	if err := Check(testTimeout, h); err != nil {
		t.Errorf("Check after the Release = %v; want no error", err)
	}
}

// TestCheckFailsWhenItRunsOutOfTime uses a history that takes too long to decide.
func TestCheckFailsWhenItRunsOutOfTime(t *testing.T) {
	h := New("name", 0)
	const n = 60 // so many concurrent calls, followed by an impossible read
	for i := range int64(n) {
		h.calls = append(h.calls, acquired(1, 100, reader(string(rune('A'+i))), i+1))
	}
	h.calls = append(h.calls, holdersRead(50, 51, Holder{Owner: "unknown", Token: 1}))
	if err := Check(50*time.Millisecond, h); !errors.Is(err, ErrTimeout) {
		t.Errorf("Check = %v; want %v", err, ErrTimeout)
	}
}
