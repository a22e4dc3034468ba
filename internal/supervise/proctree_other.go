//go:build !linux || portableguard

package supervise

import "time"

// FindDescendants returns a function that does nothing: it needs Linux.
func FindDescendants(int) (kill func()) { return func() {} }

// StartTime reports that the start of a process is not known: it needs Linux.
func StartTime(int) (start time.Duration, known bool) { return 0, false }

// A Mark finds the processes of a hook on Linux.
type Mark struct{ Variable string }

// NewMark returns a mark that finds nothing.
func NewMark() Mark { return Mark{Variable: "_LOCKKEEPER_HOOK=1"} }

// Kill does nothing: it needs Linux.
func (Mark) Kill() {}
