package sorted_test

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/sorted"
)

// TestOrderedSet in package znode does the same for a Set.
func TestMapAndItsCopyAgreeWithGoMaps(t *testing.T) {
	key := rapid.StringMatching("[a-d]{0,2}")
	check := func(t *rapid.T, m *sorted.Map[int], model map[string]int) {
		pivot := key.Draw(t, "pivot")
		want, has := model[pivot]
		if got, ok := m.Get(pivot); got != want || ok != has || m.Len() != len(model) || !maps.Equal(maps.Collect(m.Scan), model) {
			t.Fatalf("Get(%q) = %d, %v in %v of length %d; want %v", pivot, got, ok, maps.Collect(m.Scan), m.Len(), model)
		}
		var keys []string
		m.Ascend(pivot, func(key string, _ int) bool {
			keys = append(keys, key)
			return true
		})
		if !slices.Equal(keys, slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool { return key < pivot })) {
			t.Fatalf("Ascend(%q) yields %q of %v", pivot, keys, model)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		m, model := new(sorted.Map[int]), map[string]int{}
		copied, copiedModel := m.Copy(), map[string]int{}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				for k, v := range rapid.MapOf(key, rapid.Int()).Draw(t, "pairs") {
					m.Set(k, v)
					model[k] = v
				}
			},
			"delete": func(t *rapid.T) {
				k := key.Draw(t, "key")
				m.Delete(k)
				delete(model, k)
			},
			"clear": func(*rapid.T) {
				m.Clear()
				clear(model)
			},
			"copy": func(*rapid.T) { copied, copiedModel = m.Copy(), maps.Clone(model) },
			"": func(t *rapid.T) {
				check(t, m, model)
				check(t, copied, copiedModel)
			},
		})
	})
}

func TestNoRaceSetOfPointersAllocatesNothing(t *testing.T) {
	set := sorted.NewSet(func(a, b *int) bool { return *a < *b })
	for i := range 1000 {
		set.Insert(&i)
	}
	item, visited := new(500), 0
	allocations := testing.AllocsPerRun(1, func() {
		visited = 0
		visit := func(*int) bool {
			visited++
			return true
		}
		set.Insert(item)
		set.Scan(visit)
		set.Ascend(item, visit)
		set.Descend(item, visit)
	})
	if allocations != 0 || visited != 2001 {
		t.Errorf("%v allocations for %d items; want none for 2001", allocations, visited)
	}
}
