package store

import "testing"

// A tree that was loaded again after a gap in the log must catch up again. The end of an earlier wait
// does not count.
func TestReloadedTreeMustCatchUpAgain(t *testing.T) {
	s := &Store{}
	if s.CaughtUp() {
		t.Error("caught up before a tree was loaded")
	}
	first := s.catchUp.begin()
	waiting := s.catchUp.reached()
	second := s.catchUp.begin()
	if first(); s.CaughtUp() {
		t.Error("caught up because an earlier tree has")
	}
	if second(); !s.CaughtUp() {
		t.Error("not caught up")
	}
	select {
	case <-waiting:
	default:
		t.Error("a caller that waits since the first tree was not woken")
	}
	third := s.catchUp.begin()
	if s.CaughtUp() {
		t.Error("caught up as soon as a tree was loaded")
	}
	if third(); !s.CaughtUp() {
		t.Error("not caught up with the reloaded tree")
	}
}
