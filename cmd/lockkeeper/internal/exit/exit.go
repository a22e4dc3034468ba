// Package exit has the exit codes of lockkeeper, and the errors that carry them to main.
package exit

import (
	"errors"
	"fmt"
)

// Exit codes. Scripts rely on them; docs/reference/cli.md lists them.
const (
	OK           = 0
	Failure      = 1
	Usage        = 2
	NotFound     = 3
	Held         = 4 // also for a barrier that is still closed
	Unavailable  = 5
	Uncertain    = 6
	Deadlock     = 7
	LosesQuorum  = 8
	DataUnusable = 9
)

// Exit codes of lock, elect, barrier enter, and sidecar with a command (gate mode). These subcommands also
// pass on the exit code of the user's command, so 112 to 115 avoid the codes of common programs: small numbers,
// sysexits (64 to 78), timeout (124) and signals (128 and more). 125 to 127 have the same meaning as for env, timeout
// and shells.
const (
	NotAcquired    = 112
	Lost           = 113
	RunUncertain   = 114
	RunUnavailable = 115
	RunFailure     = 125
	CannotRun      = 126
	NoProgram      = 127
)

// OthersRemain is the exit code of 'barrier enter' if the command returned 0, but the others had not
// left when the time of --leave-wait was over.
const OthersRemain = 116

// Overtime is the exit code if --max-hold has ended the command, or if the command has returned 0 and its background
// work was terminated. It is not the 124 of timeout, which the command itself may return.
const Overtime = 117

// Help describes the exit codes that all commands share.
const Help = `Exit codes:
  0  success
  1  any other error
  2  invalid flag, argument, environment variable or configuration
  3  not found, not held, or the session has ended
  4  held by another client, or a barrier is still closed
  5  no member responded in time, or there is no quorum
  6  the outcome is unknown: check it before you retry the command
  7  deadlock
  8  refused: the cluster would lose its quorum
  9  serve: the data directory is unusable`

// ErrSilent is the error of an [Error] that main does not print: the output of this program or of the
// user's command explains the exit code, or --quiet is set.
var ErrSilent = errors.New("the output says why")

// A UsageError reports a wrong command line, environment variable or configuration.
type UsageError struct {
	Command string // the command whose --help the message recommends; if empty, package main fills it in
	Err     error
}

func (e *UsageError) Error() string {
	return fmt.Sprintf("%v\nSee '%s --help'.", e.Err, e.Command)
}

func (e *UsageError) Unwrap() error { return e.Err }

// An Error is an error with an exit code.
type Error struct {
	Code int
	err  error
}

// With returns err with an exit code.
func With(code int, err error) error { return &Error{code, err} }

func (e *Error) Error() string { return e.err.Error() }

func (e *Error) Unwrap() error { return e.err }

// A statusError knows its exit code. The method is not called ExitCode, because that would match the errors of other
// programs, which package exec returns.
type statusError interface {
	error
	ExitStatus() int
}

// Code returns the exit code for the result of a command, which may be nil.
func Code(err error) int {
	if err == nil {
		return OK
	}
	if coded, ok := errors.AsType[*Error](err); ok {
		return coded.Code
	}
	if _, ok := errors.AsType[*UsageError](err); ok {
		return Usage
	}
	if known, ok := errors.AsType[statusError](err); ok {
		return known.ExitStatus()
	}
	return Failure
}
