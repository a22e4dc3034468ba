// Package sorted has a sorted set and a sorted map, which are B-trees.
//
// The compiler builds all methods of a generic type again in each package that reaches the type through a field or an inlined
// function. For the B-tree library, that takes seconds in almost every package and test of this module. So [Set] and [Map] only
// convert types, and untyped.go hides one instance of each tree. Items and values that are pointers or empty need no allocation.
//
// Concurrent reads are safe. Iterations end when yield returns false.
package sorted

// A Set keeps items in the order of a function.
type Set[T any] struct{ untypedSet }

// NewSet returns an empty set. Two items are equal if neither is less than the other.
func NewSet[T any](less func(a, b T) bool) *Set[T] {
	return &Set[T]{newUntypedSet(func(a, b any) bool { return less(a.(T), b.(T)) })}
}

// Insert adds x, or replaces an equal item.
func (s *Set[T]) Insert(x T) { s.insert(x) }

// Delete removes the item that equals x, if there is one.
func (s *Set[T]) Delete(x T) { s.delete(x) }

// At returns the item at index i, and whether the set has that index.
func (s *Set[T]) At(i int) (T, bool) {
	x, ok := s.at(i).(T)
	return x, ok
}

// Scan yields all items in ascending order.
func (s *Set[T]) Scan(yield func(T) bool) {
	s.scan(func(x any) bool { return yield(x.(T)) })
}

// Ascend yields the items that are not before pivot, in ascending order.
func (s *Set[T]) Ascend(pivot T, yield func(T) bool) {
	s.ascend(pivot, func(x any) bool { return yield(x.(T)) })
}

// Descend yields the items that are not after pivot, in descending order.
func (s *Set[T]) Descend(pivot T, yield func(T) bool) {
	s.descend(pivot, func(x any) bool { return yield(x.(T)) })
}

// A Map keeps values in the order of their keys. The zero value is empty.
type Map[V any] struct{ untypedMap }

// Set adds or replaces the value of key.
func (m *Map[V]) Set(key string, value V) { m.set(key, value) }

// Get returns the value of key, and whether the map has that key.
func (m *Map[V]) Get(key string) (V, bool) {
	value, ok := m.get(key).(V)
	return value, ok
}

// Copy returns a copy in constant time. It counts as a write. Later changes copy the parts of the tree that they touch.
func (m *Map[V]) Copy() *Map[V] { return &Map[V]{m.copy()} }

// Scan yields all keys and values in ascending order.
func (m *Map[V]) Scan(yield func(string, V) bool) { m.Ascend("", yield) }

// Ascend yields the keys that are not before pivot, with their values, in ascending order.
func (m *Map[V]) Ascend(pivot string, yield func(string, V) bool) {
	m.ascend(pivot, func(key string, value any) bool { return yield(key, value.(V)) })
}
