package sidecar

// recentHolds is a set that forgets its oldest holds. Its zero value is empty.
type recentHolds struct{ newer, older map[holdKey]bool }

// add adds a hold. The set keeps at least the n newest ones, and at most twice as many.
func (s *recentHolds) add(key holdKey, n int) {
	if s.newer == nil || len(s.newer) >= n {
		s.newer, s.older = map[holdKey]bool{}, s.newer
	}
	s.newer[key] = true
}

func (s *recentHolds) has(key holdKey) bool { return s.newer[key] || s.older[key] }

func (s *recentHolds) remove(key holdKey) {
	delete(s.newer, key)
	delete(s.older, key)
}
