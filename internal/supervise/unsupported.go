//go:build !linux

package supervise

import (
	"context"
	"errors"
	"time"
)

// Run returns an error: it needs Linux.
func (*Hook) Run(context.Context, string) error { return errors.ErrUnsupported }

// FindDescendants returns a function that does nothing: it needs Linux.
func FindDescendants(int) (kill func()) { return func() {} }

// StartTime reports that the start of a process is not known: it needs Linux.
func StartTime(int) (start time.Duration, known bool) { return 0, false }

// Serve returns an error: it needs Linux.
func Serve(int) error { return errors.ErrUnsupported }

// A Mark finds the processes of a hook on Linux.
type Mark struct{ Variable string }

// NewMark returns a mark that finds nothing.
func NewMark() Mark { return Mark{Variable: "_LOCKKEEPER_HOOK=1"} }

// Kill does nothing: it needs Linux.
func (Mark) Kill() {}
