//go:build linux && !portableguard

package supervise

import (
	"cmp"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Now reads the clock of [Command.Deadline]: the time since the machine started, which is the same in all processes.
func Now() time.Duration { return clock.Boot() }

// A bootClock measures the time since the machine started, and has an alarm. Unlike Go's own timers, the clock and
// the alarm also run while the machine is suspended.
type bootClock struct {
	file *os.File      // a timerfd
	wake chan struct{} // receives a value when the alarm goes off
	done chan struct{} // closed when follow has returned
}

// newBootClock returns a clock whose alarm is off. The caller must close it.
func newBootClock() (*bootClock, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("make a timer: %w", err)
	}
	c := &bootClock{file: os.NewFile(uintptr(fd), "timerfd"), wake: make(chan struct{}, 1), done: make(chan struct{})}
	go c.follow() // ends when close closes the file
	return c, nil
}

func (c *bootClock) now() time.Duration { return Now() }

func (c *bootClock) alarm() <-chan struct{} { return c.wake }

// set sets the alarm to a time since the machine started, or turns it off with [never]. If that time is past,
// the alarm goes off at once.
func (c *bootClock) set(at time.Duration) error {
	var spec unix.ItimerSpec // the zero value turns the timer off
	if at != never {
		spec.Value = unix.NsecToTimespec(max(int64(at), 1))
	}
	raw, err := c.file.SyscallConn()
	if err != nil {
		return fmt.Errorf("set the timer: %w", err)
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = unix.TimerfdSettime(int(fd), unix.TFD_TIMER_ABSTIME, &spec, nil) })
	if err := cmp.Or(err, failed); err != nil {
		return fmt.Errorf("set the timer: %w", err)
	}
	return nil
}

// follow reports each alarm to wake until close closes the timer.
func (c *bootClock) follow() {
	defer close(c.done)
	var count [8]byte
	for {
		if _, err := c.file.Read(count[:]); err != nil {
			return
		}
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

func (c *bootClock) close() {
	_ = c.file.Close()
	<-c.done
}
