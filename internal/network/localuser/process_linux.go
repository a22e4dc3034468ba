package localuser

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// FindCaller returns the id of the process that has the other end of conn, if it is one of pids, and otherwise 0.
// With a Unix socket, the result can also be a process that has ended after opening it, because one of pids may have inherited that.
func FindCaller(conn net.Conn, pids []int) (int, error) {
	if conn, isUnix := conn.(*net.UnixConn); isUnix {
		return findOpener(conn, pids)
	}
	socket, err := findOtherEnd(conn)
	if errors.Is(err, ErrClosed) { // so no process of this machine reads the response
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		files, err := openFiles(pid)
		if err != nil {
			return 0, err
		}
		if slices.Contains(files, fmt.Sprintf("socket:[%d]", socket.Inode)) {
			return pid, nil
		}
	}
	return 0, nil
}

// CheckOpenFiles returns the error that [FindCaller] has for a TCP connection if it may not read the open files of a process.
func CheckOpenFiles(pids []int) error {
	for _, pid := range pids {
		if _, err := openFiles(pid); err != nil {
			return err
		}
	}
	return nil
}

// openFiles returns the names of a process's open files. A process that has ended has none.
func openFiles(pid int) (files []string, err error) {
	dir := filepath.Join("/proc", strconv.Itoa(pid), "fd")
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		var file string
		if file, err = os.Readlink(filepath.Join(dir, entry.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			break
		}
		files = append(files, file)
	}
	if err == nil || isGone(err) || hasExited(pid) {
		return files, nil
	}
	return nil, fmt.Errorf("read the open files of process %d: %w", pid, err)
}

// hasExited reports whether a process has given up its memory. From then on, only root may read its open files.
func hasExited(pid int) bool {
	sizes, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "statm"))
	return isGone(err) || bytes.HasPrefix(sizes, []byte("0 "))
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) }

func findOpener(conn *net.UnixConn, pids []int) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var opener *unix.Ucred
	var askErr error
	err = raw.Control(func(fd uintptr) { opener, askErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(err, askErr); err != nil {
		return 0, fmt.Errorf("ask the kernel: %w", err)
	}
	// The id is 0 for a process outside this PID namespace.
	if pid := int(opener.Pid); slices.Contains(pids, pid) || pid != 0 && errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
		return pid, nil
	}
	return 0, nil
}
