//go:build linux

package failover

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
)

const highest = -20 // as a niceness

// raisePriority puts the test, and the processes that it starts, before the machine's other programs. A row needs a whole core
// while its clients move. With half of one, they pause for seconds, and rightly give up their holds.
func raisePriority(t *testing.T) {
	if err := errors.Join(raiseThreads(), raiseSession(t)); err != nil {
		t.Logf("cannot raise the test's priority, so no other program may be busy: %v", err)
	}
}

// raiseSession lasts until the test ends. With autogroups, Linux first divides the cores among sessions, such as terminals.
func raiseSession(t *testing.T) error {
	const file = "/proc/self/autogroup"
	text, _ := os.ReadFile(file)
	_, before, grouped := bytes.Cut(text, []byte(" nice "))
	if !grouped {
		return nil
	}
	// The end of its input also comes if the test is interrupted.
	restore := exec.CommandContext(context.Background(), "sh", "-c", `trap "" INT TERM; read -r _; printf %s "$0" >`+file, string(before))
	input, err := restore.StdinPipe()
	if err = errors.Join(err, restore.Start()); err != nil {
		return err
	}
	t.Cleanup(func() { input.Close(); restore.Wait() })
	return os.WriteFile(file, []byte(strconv.Itoa(highest)), 0)
}

func raiseThreads() error {
	for done, changed := map[int]bool{}, true; changed; { // each thread has its own, and passes it to those that it starts meanwhile
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		changed = false
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			if err := syscall.Setpriority(syscall.PRIO_PROCESS, id, highest); err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
			changed, done[id] = changed || !done[id], true
		}
	}
	return nil
}

// nice lowers a client's priority below that of members and proxies, which would have machines of their own. Newcomers come
// before the other clients: they have the least time, and would spend it waiting for a core while all others reconnect.
func (r role) nice(command []string) []string {
	niceness := "15"
	if r == newcomer {
		niceness = "5"
	}
	return append([]string{"nice", "-n", niceness}, command...)
}
