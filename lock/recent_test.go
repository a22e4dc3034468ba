package lock

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestRecentIndexFindsTheLastItemsNewestFirst(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		size, keys := rapid.Int64Range(1, 9).Draw(t, "size"), rapid.IntRange(0, 6)
		x := newRecentIndex[int](size)
		ring := make([]int, size)
		items := rapid.SliceOfN(keys, 0, 40).Draw(t, "items")
		for _, key := range items {
			ring[x.add(key)] = key
		}
		key := keys.Draw(t, "key")
		var want []int64
		for n := int64(len(items)) - 1; n >= max(0, int64(len(items))-size); n-- {
			if items[n] == key {
				want = append(want, n%size)
			}
		}
		got := slices.DeleteFunc(slices.Collect(x.candidates(key)), func(slot int64) bool { return ring[slot] != key })
		if !slices.Equal(got, want) {
			t.Fatalf("the slots are %v; want %v", got, want)
		}
	})
}

func TestTheSearchForAnEndedHoldIsBoundedBesideABusyLock(t *testing.T) {
	t.Parallel()
	e := newEndedHolds()
	e.bySession.newest = make([]int64, 1) // all locks share a bucket
	end := func(of sessionLock) {
		e.bySession.add(of)
		e.ring = append(e.ring, endedHold{sessionLock: of, token: 7})
	}
	quiet, busy, matchesAll := sessionLock{1, "/quiet"}, sessionLock{2, "/busy"}, func(*endedHold) bool { return true }
	end(quiet)
	for range maxLookBack - 1 {
		end(busy)
	}
	within := e.lastToken(quiet, matchesAll)
	end(busy)
	if beyond := e.lastToken(quiet, matchesAll); within != 7 || beyond != 0 {
		t.Errorf("the token is %d within the bound, and %d beyond it; want 7 and 0", within, beyond)
	}
}
