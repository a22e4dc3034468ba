//go:build linux

package faults

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// notePIDs is shell code for a command that writes the pids of the guard and of "lockkeeper lock" to files.
const notePIDs = `read -r _ _ _ caller guardGroup _ </proc/$PPID/stat; echo $PPID >guard; echo $caller >caller
`

// busyJob starts a child, an orphan and a daemon. Only SIGKILL ends them, and they hold a lock on the file "busy".
const busyJob = notePIDs + `read -r _ _ _ _ group _ </proc/$$/stat
[ $group = $guardGroup ] && echo "the guard is in the group" >>log
exec 9>busy; flock 9
trap '' HUP INT TERM
sleep 300 &
(sleep 300 &)
setsid sh -c 'echo ready >>log; exec sleep 300' &
wait`

// watchfulScript runs the job in a pipeline. The script and the job's neighbor log the signals that they get.
const watchfulScript = `note='for s in HUP INT QUIT TERM; do trap "echo $s >>log" $s; done'
eval "$note"
{ $LOCK sh job; echo "lock $?"; } | { eval "$note"; cat >result; cat result >>log; }
echo "script goes on" >>log`

// TestProcessesOnATerminalEndBeforeTheNextHolder ends a hold whose command shares the process group of a script and
// a pipeline.
func TestProcessesOnATerminalEndBeforeTheNextHolder(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	const expires, lasts = "--ttl 8s --grace 200ms", "--ttl 5m --grace 200ms"
	afterLoss := []string{"lock 113", "script goes on", "status 0"}
	for _, tt := range []struct {
		name, flags, launcher string
		fault                 func(s *shell)
		resumed               []string // the log after fg, if the fault suspends the job
	}{
		{name: "the lock is lost", flags: lasts, fault: func(s *shell) {
			forceRelease(s.t, c, lockName(s.t))
			s.expect(afterLoss...)
		}},
		{name: "the guard is killed", flags: lasts, fault: func(s *shell) {
			s.kill(s.number("guard"), syscall.SIGKILL)
			s.expect("lock 125", "script goes on", "status 0")
		}},
		{name: "lock is killed", flags: expires, fault: func(s *shell) {
			s.kill(s.number("caller"), syscall.SIGKILL)
			s.expect("lock 137", "script goes on", "status 0")
		}},
		{name: "the group is killed", flags: expires, fault: killGroup},
		{name: "the group is stopped", flags: expires, fault: stopGroup, resumed: afterLoss},
		{name: "a group without a number is stopped", flags: expires, launcher: inPIDNamespace, fault: stopGroup, resumed: afterLoss},
		{name: "Ctrl-Z", flags: expires, fault: func(s *shell) {
			group := s.foreground()
			s.press(ctrlZ, "status 148")
			s.waitSuspended(group)
		}, resumed: afterLoss},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.launcher != "" {
				needPIDNamespace(t)
			}
			s := startShell(t, lockPrefix(t, c, tt.flags), watchfulScript, busyJob)
			s.press(tt.launcher+"sh script\n", "ready")
			tt.fault(s)
			runLock(t, c, lockName(t), "flock --nonblock '"+s.dir+"/busy' true").checkExit(t, 0)
			if tt.resumed != nil {
				s.press("fg\n", tt.resumed...)
			}
		})
	}
}

func killGroup(s *shell) {
	s.kill(-s.foreground(), syscall.SIGKILL)
	s.expect("status 137")
}

func stopGroup(s *shell) {
	s.kill(-s.foreground(), syscall.SIGSTOP)
	s.expect("status 147")
}

// TestSignalOnATerminalArrivesOnce sends SIGINT in three ways. SIGUSR1 follows each, so that a second copy would show
// before it.
func TestSignalOnATerminalArrivesOnce(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := startShell(t, lockPrefix(t, c, "--ttl 5m"), `trap : INT; $LOCK sh job`, notePIDs+`
trap 'echo INT >>log' INT; trap 'echo USR1 >>log' USR1
echo ready >>log
while :; do sleep 0.05; done`)
	s.press("sh script\n", "ready")
	caller := s.number("caller")
	checkNoCopy := func() {
		s.kill(caller, syscall.SIGUSR1)
		s.expect("USR1")
	}

	s.kill(caller, syscall.SIGSTOP) // otherwise the kernel could merge both copies
	s.press(ctrlC, "INT")
	s.kill(caller, syscall.SIGCONT)
	checkNoCopy()

	s.kill(caller, syscall.SIGINT)
	s.expect("INT")
	checkNoCopy()

	for pid := range processesWith(statParent, s.number("guard")) { // to all processes of the program, as pidof finds them
		if strings.HasPrefix(commandLine(pid), "witness") {
			s.kill(pid, syscall.SIGINT)
		}
	}
	s.kill(s.number("guard"), syscall.SIGINT)
	s.kill(caller, syscall.SIGINT)
	s.expect("INT")
	checkNoCopy()
}

// TestCtrlCArrivesOnceInAGroupWithoutANumber is the first case of TestSignalOnATerminalArrivesOnce in a pid namespace.
func TestCtrlCArrivesOnceInAGroupWithoutANumber(t *testing.T) {
	runParallel(t, lightLoad)
	needPIDNamespace(t)
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := startShell(t, lockPrefix(t, c, "--ttl 5m"), `trap : INT; $LOCK sh job`, notePIDs+`
trap 'echo INT >>log; kill -CONT $caller; kill -USR1 $caller' INT; trap 'echo USR1 >>log' USR1
kill -STOP $caller
echo ready >>log
while :; do sleep 0.05; done`)
	s.press(inPIDNamespace+"sh script\n", "ready")
	s.press(ctrlC, "INT", "USR1")
}

// TestIgnoredCtrlCLeavesTheEndNormal runs a background job of a script, which ignores Ctrl-C. The process that its
// command leaves behind must still get time to finish.
func TestIgnoredCtrlCLeavesTheEndNormal(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := startShell(t, lockPrefix(t, c, "--ttl 5m --grace 1m"), `trap 'echo INT >>log' INT; $LOCK sh job & until wait; do :; done`,
		`echo ready >>log; until [ -e end ]; do sleep 0.05; done; { sleep 0.5; echo finished >>log; } &`)
	s.press("sh script\n", "ready")
	s.press(ctrlC, "INT")
	if err := os.WriteFile(filepath.Join(s.dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.expect("finished")
}

// TestGroupEndsOnATerminalWithAForeignProc loses the lock in a pid namespace whose /proc shows another one, so that the
// guard cannot look up the command's processes.
func TestGroupEndsOnATerminalWithAForeignProc(t *testing.T) {
	runParallel(t, lightLoad)
	needPIDNamespace(t)
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := startShell(t, lockPrefix(t, c, "--ttl 5m --grace 200ms"), `$LOCK sh job; echo "lock $?" >>log; flock --nonblock busy true`,
		`exec 9>busy; flock 9; trap '' TERM; sleep 300 & echo ready >>log; wait`)
	s.press("unshare --pid --fork sh script\n", "ready")
	forceRelease(t, c, lockName(t))
	s.expect("lock 113", "status 0")
}

// TestProcessesEndThatProcHides kills lock while the command has processes of another user, which hidepid hides.
func TestProcessesEndThatProcHides(t *testing.T) {
	runParallel(t, lightLoad)
	needPIDNamespace(t)
	c := clustertest.Start(t, 1, clustertest.Options{})
	s := startShell(t, lockPrefix(t, c, "--ttl 5m"), `mount -o remount,hidepid=2,gid=65533 /proc || exit
setpriv --bounding-set -sys_ptrace $LOCK sh job; echo "lock $?" >>log; flock --wait 20 busy true`,
		notePIDs+`exec 9>busy; flock 9
setpriv --reuid 65534 sh -c 'sleep 300 & setsid sleep 300 & echo ready; wait' | { read -r _; kill -KILL $caller; }`)
	s.press(inPIDNamespace+"sh script\n", "lock 137", "status 0")
}
