package supervise

import (
	"errors"
	"slices"

	"golang.org/x/sys/unix"
)

// zombieState is SZOMB of <sys/proc.h>.
const zombieState = 5

// hasOnlyZombies reports whether all processes of a group have ended. A signal to such a group fails with EPERM. But so
// does one to another user's processes (sudo), which still need the lock.
func hasOnlyZombies(pgid int, signalErr error) bool {
	if !errors.Is(signalErr, unix.EPERM) {
		return false
	}
	members, err := unix.SysctlKinfoProcSlice("kern.proc.pgrp", pgid)
	return err == nil && !slices.ContainsFunc(members, func(p unix.KinfoProc) bool { return p.Proc.P_stat != zombieState })
}
