package watch

import "iter"

// A watcherSet holds the watchers of one path. Most paths have one watcher, so it starts as a slice.
type watcherSet struct {
	slice []Watched // used while modes is nil
	modes map[Watcher]Mode
}

// maxSliceWatchers is the largest number of watchers that a watcherSet keeps in a slice. With more, it
// uses a map.
const maxSliceWatchers = 16

func (s *watcherSet) len() int { return len(s.slice) + len(s.modes) }

func (s *watcherSet) get(w Watcher) Mode {
	if s.modes != nil {
		return s.modes[w]
	}
	if i := s.index(w); i >= 0 {
		return s.slice[i].Mode
	}
	return 0
}

func (s *watcherSet) index(w Watcher) int {
	for i := range s.slice {
		if s.slice[i].Watcher == w {
			return i
		}
	}
	return -1
}

// set replaces a watcher's modes. before must be its current ones.
func (s *watcherSet) set(w Watcher, before, after Mode) {
	if s.modes == nil && before == 0 && len(s.slice) == maxSliceWatchers {
		s.modes = make(map[Watcher]Mode, 2*maxSliceWatchers)
		for _, x := range s.slice {
			s.modes[x.Watcher] = x.Mode
		}
		s.slice = nil
	}
	switch {
	case s.modes != nil && after == 0:
		delete(s.modes, w)
	case s.modes != nil:
		s.modes[w] = after
	case before == 0:
		s.slice = append(s.slice, Watched{w, after})
	case after == 0:
		i, last := s.index(w), len(s.slice)-1
		s.slice[i] = s.slice[last]
		s.slice[last] = Watched{}
		s.slice = s.slice[:last]
	default:
		s.slice[s.index(w)].Mode = after
	}
}

// all yields the watchers. The loop may change or remove the current one.
func (s *watcherSet) all() iter.Seq2[Watcher, Mode] {
	return func(yield func(Watcher, Mode) bool) {
		if s.modes != nil {
			for w, m := range s.modes {
				if !yield(w, m) {
					return
				}
			}
			return
		}
		// Iterate backwards, because a removal moves the last watcher into the gap.
		for i := len(s.slice) - 1; i >= 0; i-- {
			if !yield(s.slice[i].Watcher, s.slice[i].Mode) {
				return
			}
		}
	}
}
