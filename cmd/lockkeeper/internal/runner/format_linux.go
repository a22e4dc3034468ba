package runner

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// hasUnknownFormat reports whether the kernel cannot start a program, such as a script without "#!". In any doubt it
// returns false.
func hasUnknownFormat(program string) bool {
	start := readStart(program)
	if strings.HasPrefix(start, "#!") || strings.HasPrefix(start, "\x7fELF") || unix.Access(program, unix.R_OK) != nil {
		return false
	}
	// binfmt_misc can add any other format, and a container does not see its list. So only the kernel knows.
	return errors.Is(loadProgram(program), syscall.ENOEXEC)
}

// loadProgram has the kernel load a program without running it: a traced process stops before its first instruction.
func loadProgram(program string) error {
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	stopped := &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}
	process, err := os.StartProcess(program, []string{program}, &os.ProcAttr{Sys: stopped})
	if err != nil {
		return err
	}
	if err := process.Kill(); err != nil {
		return err
	}
	_, err = process.Wait()
	return err
}
