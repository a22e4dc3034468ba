//go:build linux

package faults

import (
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestOnceWhoseGuardDiesBeforeTheStartEndsItsGap kills the guard while "lockkeeper once" waits for a member.
func TestOnceWhoseGuardDiesBeforeTheStartEndsItsGap(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	member := c.WaitLeader(t)
	member.Pause(t)
	member.WaitPaused(t)
	flags := []string{"--gap", "1h", "--timeout", "1m", "--skip-exit-code", "9"}
	first := runVerb(t, c, "once", "job", "true", flags...)
	guard := 0
	clustertest.Eventually(t, clustertest.WaitTimeout, "the guard runs", func() bool {
		for pid := range processesWith(statParent, first.cmd.Process.Pid) {
			if strings.Contains(commandLine(pid), "\x00guard\x00") {
				guard = pid
			}
		}
		return guard != 0
	})
	if err := syscall.Kill(guard, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "all threads of the guard have ended", func() bool {
		return !isRunning(strconv.Itoa(guard)) && statFields(guard)[statThreads] == "1"
	})
	member.Resume(t)
	first.checkExit(t, 125)
	if out := first.out.String(); !strings.Contains(out, "the command was not run") {
		t.Errorf("the output does not say that the command was not run: %s", out)
	}
	runVerb(t, c, "once", "job", "exit 7", flags...).checkExit(t, 7)
}
