//go:build linux || darwin

package supervise

import (
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Serve runs the guard, in the process that [Start] has started, with fd as its socket. It blocks until it has
// reported [Gone] or [Failed]. If the caller (the parent process, which called Start) ends without sending a
// command, Serve returns at once.
func Serve(fd int) error {
	// The kernel kills the command when the thread that started it ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	unix.CloseOnExec(fd)
	if err := unix.SetNonblock(fd, true); err != nil {
		return fmt.Errorf("open the socket %d: %w", fd, err)
	}
	socket := os.NewFile(uintptr(fd), "socket")
	defer socket.Close()

	// The caller forwards signals to the command, so the guard drops those that it receives itself. It catches them
	// instead of ignoring them, because the command would inherit ignored signals.
	dropped := make(chan os.Signal, 1)
	Notify(dropped)
	NotifyUnlessIgnored(dropped, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	signal.Notify(dropped, syscall.SIGPIPE) // a closed standard error must not end the guard
	defer signal.Stop(dropped)

	dec := gob.NewDecoder(socket)
	var first call
	if err := dec.Decode(&first); err != nil || first.Run == nil {
		return nil // the caller has closed the socket: it did not get the lock, or was killed
	}
	conn, err := socket.SyscallConn()
	if err != nil {
		return fmt.Errorf("open the socket %d: %w", fd, err)
	}
	if first.Parent != 0 {
		writeReport(conn, failure(become(first)))
		return nil
	}
	setSubreaper(true)
	clock, err := newBootClock()
	if err != nil {
		return err
	}
	defer clock.close()
	g := &guard{
		clock:    clock,
		schedule: killSchedule{deadline: first.Run.Deadline, grace: first.Run.Grace, margin: first.Run.Margin},
		calls:    make(chan call),
		done:     make(chan struct{}),
		report:   func(r Report) { writeReport(conn, r) },
	}

	if clock.now() >= first.Run.Deadline-first.Run.Margin { // the caller was paused, and another may hold the lock
		g.report(Report{Kind: Failed, Why: Overdue})
		return nil
	}
	p, err := startGroup(first.Run, g.report)
	if err != nil {
		g.report(failure(err))
		return nil
	}
	defer p.shared.close()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(p.waitAll)
	wg.Go(func() { g.readCalls(dec, p.shared) })
	defer socket.SetReadDeadline(time.Unix(1, 0)) // ends readCalls
	defer close(g.done)
	g.report(Report{Kind: Started, PID: p.pgid})
	g.run(p, p.events)
	return nil
}

// failure returns the report for a command that could not be started.
func failure(err error) Report {
	errno, _ := errors.AsType[syscall.Errno](err)
	return Report{Kind: Failed, Errno: errno}
}

// writeReport writes a report if the socket's buffer has room. The buffer holds thousands of reports. writeReport
// never blocks, because the caller may be stopped or gone. It sets no write deadline: on a busy machine, that could
// expire before the first attempt and lose the report.
func writeReport(conn syscall.RawConn, r Report) {
	line, err := json.Marshal(r)
	if err != nil {
		return // cannot happen: every field can be encoded
	}
	line = append(line, '\n')
	_ = conn.Write(func(fd uintptr) bool {
		for {
			if _, err := unix.Write(int(fd), line); !errors.Is(err, unix.EINTR) {
				return true
			}
		}
	})
}
