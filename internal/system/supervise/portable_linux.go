//go:build portableguard

package supervise

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// hasOnlyZombies reports whether all processes of a group have ended. On Linux, a signal to such a group succeeds.
// The search can miss a process that starts meanwhile, which is one reason why this build is only for tests.
func hasOnlyZombies(pgid int, _ error) bool {
	entries, _ := os.ReadDir("/proc") // after an error, no zombie is found
	found := false
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if group, err := unix.Getpgid(pid); err != nil || group != pgid {
			continue
		}
		status, _ := os.ReadFile("/proc/" + entry.Name() + "/status")
		if !bytes.Contains(status, []byte("\nState:\tZ")) || !bytes.Contains(status, []byte("\nThreads:\t1\n")) {
			return false
		}
		found = true
	}
	return found
}
