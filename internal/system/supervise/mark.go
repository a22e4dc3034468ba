//go:build linux && !portableguard

package supervise

import (
	"bytes"
	"crypto/rand"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A Mark is an environment variable that only one run of a hook has. It finds the hook's processes when no guard is their
// subreaper.
type Mark struct {
	Variable string        // NAME=VALUE, to add to the hook's environment
	created  time.Duration // as the time since the machine started
}

// NewMark returns a new mark. Its name is random, so that a hook within a hook has both marks.
func NewMark() Mark {
	return Mark{Variable: "_LOCKKEEPER_HOOK_" + rand.Text() + "=1", created: clock.Boot()}
}

// Kill kills the processes that have the mark, and their descendants. It returns when no process has the mark, or after
// five seconds. It misses a process that has replaced its environment, unless an ancestor with the mark still runs.
func (m Mark) Kill() {
	poll := time.Tick(pollInterval)
	end := clock.Boot() + killTimeout
	// One empty search is not enough: a process has no environment while it starts a program.
	for empty := 0; empty < 2 && clock.Boot() < end; <-poll {
		empty++
		for _, pid := range numericNames("/proc") {
			if p, ok := readProcess(pid); ok && m.isOn(p) {
				empty = 0
				killDescendants := FindDescendants(pid)
				p.signal(syscall.SIGKILL)
				killDescendants()
			}
		}
	}
}

// isOn reports whether p has the mark. It does not read the environment of a process that is older than the mark.
func (m Mark) isOn(p process) bool {
	if start, known := p.startTime(); !known || start+clockTick < m.created {
		return false
	}
	environ, _ := os.ReadFile("/proc/" + strconv.Itoa(p.pid) + "/environ") // fails for a zombie or another user's process
	return bytes.Contains(environ, []byte(m.Variable))
}
