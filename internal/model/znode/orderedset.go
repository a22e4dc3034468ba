package znode

import (
	"slices"
	"sort"

	"github.com/lockkeeper/lockkeeper/internal/model/sorted"
)

// maxSliceItems is the largest number of items that an orderedSet keeps in a slice. With more, it uses
// a tree. Most znodes have few children and most sessions few ephemerals, and a tree for each would
// take too much memory.
const maxSliceItems = 32

// An orderedSet keeps items in the order of less. Operations take O(log n) time, except iterations
// and rank. Concurrent reads are safe.
type orderedSet[T comparable] struct {
	less  func(a, b T) bool
	slice []T // used while tree is nil
	tree  *sorted.Set[T]
}

func (s *orderedSet[T]) len() int {
	if s.tree != nil {
		return s.tree.Len()
	}
	return len(s.slice)
}

// search returns the index of pivot in the slice, or the index where it belongs.
func (s *orderedSet[T]) search(pivot T) int {
	if n := len(s.slice); n == 0 || s.less(s.slice[n-1], pivot) {
		return n // the common case: sequence numbers and zxids grow
	}
	return sort.Search(len(s.slice), func(i int) bool { return !s.less(s.slice[i], pivot) })
}

// insert adds x. It replaces an item that is neither before nor after x.
func (s *orderedSet[T]) insert(x T) {
	if s.tree != nil {
		s.tree.Insert(x)
		return
	}
	i := s.search(x)
	if i < len(s.slice) && !s.less(x, s.slice[i]) {
		s.slice[i] = x
		return
	}
	if len(s.slice) < maxSliceItems {
		s.slice = slices.Insert(s.slice, i, x)
		return
	}
	s.tree = sorted.NewSet(s.less)
	for _, y := range s.slice {
		s.tree.Insert(y)
	}
	s.slice = nil
	s.tree.Insert(x)
}

func (s *orderedSet[T]) remove(x T) {
	if s.tree != nil {
		s.tree.Delete(x)
		if s.tree.Len() == 0 {
			s.tree = nil
		}
		return
	}
	if i := s.search(x); i < len(s.slice) && !s.less(x, s.slice[i]) {
		s.slice = slices.Delete(s.slice, i, i+1)
	}
}

// all yields the items in order until yield returns false.
func (s *orderedSet[T]) all(yield func(T) bool) {
	if s.tree != nil {
		s.tree.Scan(yield)
		return
	}
	for _, x := range s.slice {
		if !yield(x) {
			return
		}
	}
}

// ascendFrom yields pivot, if it is in the set, and the items after it.
func (s *orderedSet[T]) ascendFrom(pivot T, yield func(T) bool) {
	if s.tree != nil {
		s.tree.Ascend(pivot, yield)
		return
	}
	for _, x := range s.slice[s.search(pivot):] {
		if !yield(x) {
			return
		}
	}
}

// descendBefore yields the items before pivot in descending order.
func (s *orderedSet[T]) descendBefore(pivot T, yield func(T) bool) {
	if s.tree != nil {
		s.tree.Descend(pivot, func(x T) bool {
			return !s.less(x, pivot) || yield(x)
		})
		return
	}
	for i := s.search(pivot) - 1; i >= 0; i-- {
		if !yield(s.slice[i]) {
			return
		}
	}
}

// at returns the item at index i.
func (s *orderedSet[T]) at(i int) T {
	if s.tree == nil {
		return s.slice[i]
	}
	x, _ := s.tree.At(i)
	return x
}

// rank returns the number of items before x, in O(log² n) time.
func (s *orderedSet[T]) rank(x T) int {
	return sort.Search(s.len(), func(i int) bool { return !s.less(s.at(i), x) })
}
