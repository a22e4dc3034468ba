package localuser

import (
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestProcessThatHasJustExitedHasNoOpenFiles(t *testing.T) {
	t.Parallel()
	zombie := exec.Command("true")
	if err := zombie.Start(); err != nil {
		t.Fatal(err)
	}
	defer zombie.Wait()
	if err := unix.Waitid(unix.P_PID, zombie.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread()   // for good, so that no other test gets this thread
	_ = unix.Setfsuid(65534) // root may read all files; no other user can change its id
	if err := CheckOpenFiles([]int{zombie.Process.Pid}); err != nil {
		t.Error(err)
	}
}
