package lock

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
)

// TestExpectedWaitFromHoldTimes checks that the newest hold has a weight of a quarter, and that there is
// no estimate for an unknown lock.
func TestExpectedWaitFromHoldTimes(t *testing.T) {
	p := newHoldTimes(1)
	expects := func(what, dir string, turns int, want time.Duration) {
		t.Helper()
		if got := p.expectedWait(dir, turns); got != want {
			t.Errorf("%s: expectedWait(%q, %d) = %v; want %v", what, dir, turns, got, want)
		}
	}
	expects("never released", "/a", 1, 0)
	p.add("/a", 100*time.Millisecond)
	expects("after one hold", "/a", 1, 100*time.Millisecond)
	p.add("/a", 500*time.Millisecond)
	expects("after a longer hold", "/a", 1, 200*time.Millisecond)
	expects("two turns ahead", "/a", 2, 400*time.Millisecond)
	expects("no turn ahead", "/a", 0, 0)
	p.add("/b", time.Second)
	expects("after the first hold of another lock", "/a", 1, 200*time.Millisecond)
	expects("the other lock", "/b", 1, time.Second)
	p.reset()
	expects("after a reset", "/b", 1, 0)
}

func TestNewNamesEvictNoLongHistory(t *testing.T) {
	p := newHoldTimes(1) // all locks have the same index
	hold := func(dir string, times int) {
		for range times {
			p.add(dir, time.Second)
		}
	}
	expect := func(when string, a, b, c int) {
		t.Helper()
		if got, want := [...]int{p.usual("/a").Holds, p.usual("/b").Holds, p.usual("/c").Holds}, [...]int{a, b, c}; got != want {
			t.Errorf("%s: the locks have %v holds; want %v", when, got, want)
		}
	}
	hold("/a", 20)
	hold("/b", 2)
	for i := range 100 {
		hold(fmt.Sprint("/once", i), 1)
	}
	expect("after names that are used once", 20, 2, 0)
	for i := range 100 {
		hold(fmt.Sprint("/twice", i), 2)
	}
	expect("after names that are used twice", 20, 0, 0)
	hold("/b", longHistory)
	hold("/c", 2)
	expect("of two long histories, the older one is displaced", 0, longHistory, 2)
}

func TestLocksThatTakeTurnsBothGetAHistory(t *testing.T) {
	p := newHoldTimes(1)
	for range 3 {
		p.add("/a", time.Second)
		p.add("/b", time.Second)
	}
	if a, b := p.usual("/a").Holds, p.usual("/b").Holds; a != 3 || b != 3 {
		t.Errorf("the locks have %d and %d holds; want 3 each", a, b)
	}
}

func TestNoExpectedWaitBehindAnOverdueHolder(t *testing.T) {
	for _, tt := range []struct {
		name              string
		usual, held, want time.Duration
	}{
		{"a hold that has just begun", time.Hour, 0, time.Hour},
		{"a hold within four deviations", time.Hour, 2 * time.Hour, time.Hour}, // the first deviation is half of the hold
		{"a hold beyond four deviations", time.Hour, 3*time.Hour + time.Minute, 0},
		{"a short pause of a quick lock's holder", time.Millisecond, time.Second, time.Millisecond},
		{"a quick lock's holder that hangs", time.Millisecond, time.Minute, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newScanFixture(t)
			f.at = time.Now().Add(-tt.usual - tt.held)
			f.holdOften("a", tt.usual)
			f.joinNow("a", 2, exclusiveInfix, contenderData{})
			waiter := f.joinNow("a", 3, exclusiveInfix, contenderData{})
			if got := f.l.snapshotWaiter(f.tree, waiter, 1, 1).expectedWait; got != tt.want {
				t.Errorf("the expected wait is %v; want %v", got, tt.want)
			}
		})
	}
}

// TestMeanDeviation checks the averages against RFC 6298, with a quarter as the weight of the newest hold in both.
func TestMeanDeviation(t *testing.T) {
	p := newHoldTimes(1)
	for i, tt := range []struct{ held, mean, deviation time.Duration }{
		{8, 8, 4},     // the first deviation is half of the hold
		{16, 10, 5},   // 4 + (|16-8| - 4)/4; 8 + (16-8)/4
		{10, 10, 4},   // 5 + (0 - 5)/4
		{210, 60, 53}, // 4 + (200 - 4)/4
		{60, 60, 40},  // 53 + (0 - 53)/4
		{-5, 46, 44},  // the clock was set back: counts as 1 ns
	} {
		p.add("/a", tt.held)
		if u := p.usual("/a"); u.Mean != tt.mean || u.Deviation != tt.deviation || u.Holds != i+1 {
			t.Errorf("after a hold of %v: %+v; want a mean of %v and a deviation of %v", tt.held, u, tt.mean, tt.deviation)
		}
	}
	if u := p.usual("/b"); u.Holds != 0 || u.Mean != 0 {
		t.Errorf("averages of an unknown lock: %+v", u)
	}
}

// TestConsecutiveReadersAreOneTurn counts turns in a queue with contenders of several clients.
func TestConsecutiveReadersAreOneTurn(t *testing.T) {
	const exclusive, reader, kazooReader = 0, 3, 4 // indexes in nameForms
	f := newTreeFixture(t, 8)
	for i, tt := range []struct{ form, turns int }{
		{exclusive, 0}, {reader, 1}, {kazooReader, 1}, {exclusive, 2}, {exclusive, 3}, {reader, 4}, {reader, 4},
	} {
		if got := turnsAhead(f.join("a", lease.ID(i+1), "o", nameForms[tt.form])); got != tt.turns {
			t.Errorf("contender %d has %d turns ahead; want %d", i, got, tt.turns)
		}
	}
}
