package fence

// NewSmallLocal is NewLocal with n in place of the default limit.
func NewSmallLocal(store Store, n int) *Local {
	l := NewLocal(LocalConfig{Store: store})
	l.fences.limit = n
	return l
}

// InMemory returns the number of fences in memory. No check may run concurrently.
func (l *Local) InMemory() int { return len(l.fences.byName) }
