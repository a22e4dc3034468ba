//go:build !linux || portableguard

package supervise

import "time"

// FindDescendants returns a function that does nothing: it needs Linux.
func FindDescendants(int) (kill func()) { return func() {} }

// FindProcess returns the process with this id. Its start time, group and session need Linux.
func FindProcess(pid int) Process { return Process{PID: pid} }

func (Process) isZombieOrReplaced() bool { return false }

// FindOrphan returns 0: it needs Linux.
func (Process) FindOrphan(int) int { return 0 }

// FindSurvivors returns nil: it needs Linux.
func FindSurvivors([]Process, Process, time.Duration) []int { return nil }

// SessionMembers returns nil: it needs Linux.
func (Process) SessionMembers() []int { return nil }

// HasTwin returns false: it needs Linux.
func (Process) HasTwin() bool { return false }

// FindUsers returns nil: it needs Linux.
func FindUsers([]Process) []int { return nil }

// A Mark finds the processes of a hook on Linux.
type Mark struct{ Variable string }

// NewMark returns a mark that finds nothing.
func NewMark() Mark { return Mark{Variable: "_LOCKKEEPER_HOOK=1"} }

// Kill does nothing: it needs Linux.
func (Mark) Kill() {}
