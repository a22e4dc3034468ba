package znode

import (
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"
)

// TestOrderedSet compares an orderedSet with a sorted slice, both with few and with many items.
func TestOrderedSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		set := orderedSet[int]{less: func(a, b int) bool { return a < b }}
		var model []int
		top := rapid.SampledFrom([]int{10, 60, 400}).Draw(t, "top")
		for range rapid.IntRange(0, 300).Draw(t, "steps") {
			x := rapid.IntRange(0, top).Draw(t, "x")
			i, found := slices.BinarySearch(model, x)
			if rapid.IntRange(0, 2).Draw(t, "step") > 0 {
				set.insert(x)
				if !found {
					model = slices.Insert(model, i, x)
				}
			} else {
				set.remove(x)
				if found {
					model = slices.Delete(model, i, i+1)
				}
			}
		}
		collect := func(walk func(func(int) bool)) (out []int) {
			walk(func(x int) bool { out = append(out, x); return true })
			return out
		}
		if got := collect(set.all); !slices.Equal(got, model) || set.len() != len(model) {
			t.Fatalf("all = %v, len %d; want %v", got, set.len(), model)
		}
		pivot := rapid.IntRange(0, top).Draw(t, "pivot")
		at := sort.SearchInts(model, pivot)
		if got := collect(func(y func(int) bool) { set.ascendFrom(pivot, y) }); !slices.Equal(got, model[at:]) {
			t.Fatalf("ascendFrom(%d) = %v; want %v", pivot, got, model[at:])
		}
		reversed := slices.Clone(model[:at])
		slices.Reverse(reversed)
		if got := collect(func(y func(int) bool) { set.descendBefore(pivot, y) }); !slices.Equal(got, reversed) {
			t.Fatalf("descendBefore(%d) = %v; want %v", pivot, got, reversed)
		}
		first := 0
		set.all(func(int) bool { first++; return false })
		if first > 1 {
			t.Fatal("all continues after yield has returned false")
		}
	})
}
