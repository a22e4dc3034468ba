package pemcopy

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// A memoryCopy is the descriptor of a file in memory.
type memoryCopy int

// newMemoryCopy returns nil if the system does not allow one.
func newMemoryCopy() Copy {
	fd, err := unix.MemfdCreate("pem", unix.MFD_CLOEXEC)
	if err != nil {
		return nil
	}
	c := memoryCopy(fd)
	if _, err := os.ReadFile(c.Path()); err != nil {
		_ = c.Close() // it is empty
		return nil
	}
	return c
}

func (c memoryCopy) Path() string { return "/proc/self/fd/" + strconv.Itoa(int(c)) }
func (c memoryCopy) Close() error { return unix.Close(int(c)) }

func (c memoryCopy) Replace(content []byte) error {
	fd, err := unix.MemfdCreate("pem", unix.MFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("memfd_create", err)
	}
	next := os.NewFile(uintptr(fd), "pem")
	defer func() { _ = next.Close() }() // it is in memory, so Close reports no lost write
	if _, err := next.Write(content); err != nil {
		return err
	}
	return os.NewSyscallError("dup3", unix.Dup3(fd, int(c), unix.O_CLOEXEC))
}
