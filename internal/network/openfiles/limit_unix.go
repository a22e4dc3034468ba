//go:build linux || darwin || freebsd

package openfiles

import (
	"os"
	"syscall"
)

// Limit returns the number of files that the process may have open. It returns false if the system does not report it.
// At its start, a Go program raises the soft limit to the hard one.
func Limit() (limit uint64, ok bool) {
	var l syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l)
	return uint64(l.Cur), err == nil //nolint:unconvert // signed on FreeBSD
}

// Count returns the number of files that the process has open. It returns false if the system does not report it.
func Count() (open int, ok bool) {
	list, err := os.ReadDir("/dev/fd")
	return len(list), err == nil
}
