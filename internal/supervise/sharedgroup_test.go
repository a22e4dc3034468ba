//go:build linux

package supervise

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// The test takes the guard's place in startInherited, so only the heir's own checks can stop the command.
func TestInheritedCommandStartsOnlyInTimeAndUnderItsGuard(t *testing.T) {
	for _, tt := range []struct {
		name         string
		left, margin time.Duration
		parent       int
		starts       bool
	}{
		{"in time", time.Hour, time.Second, os.Getpid(), true},
		{"after the deadline", -time.Second, 0, os.Getpid(), false},
		{"within the margin", time.Hour, time.Hour, os.Getpid(), false},
		{"with another parent", time.Hour, time.Second, os.Getpid() + 1, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			runtime.LockOSThread() // the heir dies with the thread that has started it
			defer runtime.UnlockOSThread()
			file := filepath.Join(t.TempDir(), "started")
			c := shellCommand(`: > "$1"`, file)
			c.Deadline, c.Margin = clock.Boot()+tt.left, tt.margin
			heir, err := Start("guard")
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(heir.call(call{Run: &c, Parent: tt.parent}), heir.Close(t.Context())); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(file); (err == nil) != tt.starts {
				t.Errorf("the command has run: %t; want %t", err == nil, tt.starts)
			}
		})
	}
}
