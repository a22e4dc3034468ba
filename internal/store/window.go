package store

import "runtime"

// A process is crowded if it has very many goroutines, as with thousands of REST requests in progress. A garbage collection
// then takes long, and each goroutine that runs during it must first do a part of that work. Keepalives would wait until
// all goroutines that a full window wakes have done so. A crowded process therefore has a smaller window.

const (
	crowdPerProcessor = 2500 // with more goroutines for each processor, a process becomes crowded
	calmPerProcessor  = 2000 // it stays crowded until it has at most this many, so that the window does not change with every tick
	minWindow         = 48
)

// isCrowded reports whether a process is crowded. wasCrowded is the previous result.
func isCrowded(wasCrowded bool, goroutines, processors int) bool {
	if wasCrowded {
		return goroutines > calmPerProcessor*processors
	}
	return goroutines > crowdPerProcessor*processors
}

// crowdedWindow returns a fifth of size, but does not shrink it below minWindow.
func crowdedWindow(size int) int { return min(size, max(size/5, minWindow)) }

// adaptWindow adapts the window to the number of goroutines in this process, and logs a change.
func (s *Store) adaptWindow() {
	goroutines := runtime.NumGoroutine()
	s.crowded = isCrowded(s.crowded, goroutines, runtime.GOMAXPROCS(0))
	size := s.cfg.Window
	if s.crowded {
		size = crowdedWindow(size)
	}
	size = min(size, s.cfg.MaxInFlight)
	previous := s.inbox.windowSize()
	if size == previous {
		return
	}
	s.inbox.setWindow(size)
	s.log.Info("commit window changed", "window", size, "previous", previous, "goroutines", goroutines)
}
