package sorted

import "github.com/tidwall/btree"

// No field or signature may name these types, and no function that uses them may be inlined. An interface with the trees'
// methods would hide them too, but would move each caller's yield function to the heap.
type (
	setTree = btree.BTreeG[any]
	mapTree = btree.Map[string, any]
)

type untypedSet struct {
	tree any // a *setTree
}

//go:noinline
func newUntypedSet(less func(a, b any) bool) untypedSet {
	return untypedSet{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

// Len returns the number of items.
//
//go:noinline
func (s *untypedSet) Len() int { return s.tree.(*setTree).Len() }

//go:noinline
func (s *untypedSet) insert(x any) { s.tree.(*setTree).Set(x) }

//go:noinline
func (s *untypedSet) delete(x any) { s.tree.(*setTree).Delete(x) }

//go:noinline
func (s *untypedSet) at(i int) any {
	x, _ := s.tree.(*setTree).GetAt(i)
	return x
}

//go:noinline
func (s *untypedSet) scan(yield func(any) bool) { s.tree.(*setTree).Scan(yield) }

//go:noinline
func (s *untypedSet) ascend(pivot any, yield func(any) bool) { s.tree.(*setTree).Ascend(pivot, yield) }

//go:noinline
func (s *untypedSet) descend(pivot any, yield func(any) bool) {
	s.tree.(*setTree).Descend(pivot, yield)
}

type untypedMap struct {
	tree any // a *mapTree, or nil before the first key
}

// Clear removes all keys.
func (m *untypedMap) Clear() { m.tree = nil }

// Len returns the number of keys.
//
//go:noinline
func (m *untypedMap) Len() int {
	if m.tree == nil {
		return 0
	}
	return m.tree.(*mapTree).Len()
}

// Delete removes key, if the map has it.
//
//go:noinline
func (m *untypedMap) Delete(key string) {
	if m.tree != nil {
		m.tree.(*mapTree).Delete(key)
	}
}

//go:noinline
func (m *untypedMap) set(key string, value any) {
	if m.tree == nil {
		m.tree = new(mapTree)
	}
	m.tree.(*mapTree).Set(key, value)
}

//go:noinline
func (m *untypedMap) get(key string) any {
	if m.tree == nil {
		return nil
	}
	value, _ := m.tree.(*mapTree).Get(key)
	return value
}

//go:noinline
func (m *untypedMap) copy() untypedMap {
	if m.tree == nil {
		return untypedMap{}
	}
	return untypedMap{m.tree.(*mapTree).Copy()}
}

//go:noinline
func (m *untypedMap) ascend(pivot string, yield func(string, any) bool) {
	if m.tree != nil {
		m.tree.(*mapTree).Ascend(pivot, yield)
	}
}
