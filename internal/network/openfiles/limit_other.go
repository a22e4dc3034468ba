//go:build !linux && !darwin && !freebsd

package openfiles

// Limit returns false: these systems do not report the limit of open files.
func Limit() (limit uint64, ok bool) { return 0, false }

// Count returns false: these systems do not report the number of open files.
func Count() (open int, ok bool) { return 0, false }
