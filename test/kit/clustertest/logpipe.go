//go:build linux

package clustertest

import (
	"bytes"
	"errors"
	"os"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// pipeLog makes the member write to a pipe, and copies that to its log file until the test ends.
func (m *Member) pipeLog(tb testing.TB) {
	tb.Helper()
	log, err := os.OpenFile(m.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		tb.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		tb.Fatal(err)
	}
	m.output = w
	var copier sync.WaitGroup
	copier.Go(func() {
		for buffer := make([]byte, 4096); ; {
			n, err := r.Read(buffer)
			if err != nil {
				return
			}
			m.logReader.Lock()
			_, err = log.Write(bytes.ReplaceAll(buffer[:n], []byte{0}, nil)) // without the filling of BlockLog
			m.logReader.Unlock()
			if err != nil {
				tb.Error(err)
			}
		}
	})
	tb.Cleanup(func() {
		err := errors.Join(w.Close(), r.Close())
		copier.Wait()
		if err := errors.Join(err, log.Close()); err != nil {
			tb.Error(err)
		}
	})
}

// BlockLog fills the pipe of the member's output, and does not read it until the returned function is called. It needs
// Options.LogPipes.
func (m *Member) BlockLog(tb testing.TB) (unblock func()) {
	tb.Helper()
	size, err := unix.FcntlInt(m.output.Fd(), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		tb.Fatal(err)
	}
	m.logReader.Lock()
	var filler sync.WaitGroup
	filler.Go(func() { _, _ = m.output.Write(make([]byte, 2*size)) }) // after an error, the wait below fails
	unblock = sync.OnceFunc(func() {
		m.logReader.Unlock()
		filler.Wait()
	})
	tb.Cleanup(unblock)
	Eventually(tb, WaitTimeout, "the log's pipe is full", func() bool {
		writable, err := unix.Poll([]unix.PollFd{{Fd: int32(m.output.Fd()), Events: unix.POLLOUT}}, 0)
		return err == nil && writable == 0
	})
	return unblock
}
