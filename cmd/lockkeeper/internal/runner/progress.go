//go:build linux || darwin

package runner

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	// redrawInterval is the time between updates of the waiting line on a terminal.
	redrawInterval = time.Second
	// noAnswerDelay is the time without an answer after which newWaitLine's message is printed.
	noAnswerDelay = 5 * time.Second
)

// A waitLine shows on standard error whom the caller waits for. On a terminal it updates one line;
// otherwise it prints one line when the wait begins.
type waitLine struct {
	out      io.Writer
	terminal bool // out is a terminal
	wg       sync.WaitGroup
	done     chan struct{}

	mu        sync.Mutex
	gotAnswer bool      // a member has answered
	started   time.Time // when update was first called; zero: none yet
	last      sdk.Wait  // the latest report about the wait, from update
}

// newWaitLine returns a waitLine, which the caller must stop. It prints noAnswerText if no member has
// answered after noAnswerDelay.
func newWaitLine(out io.Writer, terminal bool, noAnswerText string) *waitLine {
	l := &waitLine{out: out, terminal: terminal, done: make(chan struct{})}
	l.wg.Go(func() {
		select {
		case <-time.After(noAnswerDelay):
			l.mu.Lock()
			defer l.mu.Unlock()
			if !l.gotAnswer {
				fmt.Fprintln(l.out, "lockkeeper:", noAnswerText)
			}
		case <-l.done:
		}
	})
	return l
}

// markAnswered records that a member has answered, without printing a line.
func (l *waitLine) markAnswered() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gotAnswer = true
}

func (l *waitLine) update(w sdk.Wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := l.started.IsZero()
	l.last, l.gotAnswer = w, true
	if first {
		l.started = time.Now()
	}
	switch {
	case l.terminal:
		l.drawLocked()
		if first {
			l.wg.Go(l.redraw)
		}
	case first:
		fmt.Fprintln(l.out, "lockkeeper:", waitText(w, time.Now()))
	}
}

// redraw updates the duration in the line until stop.
func (l *waitLine) redraw() {
	tick := time.Tick(redrawInterval)
	for {
		select {
		case <-tick:
			l.mu.Lock()
			l.drawLocked()
			l.mu.Unlock()
		case <-l.done:
			return
		}
	}
}

func (l *waitLine) drawLocked() {
	now := time.Now()
	// Turn wrapping off: a narrow terminal then cuts the line, and it can be cleared.
	fmt.Fprintf(l.out, "\r\x1b[?7llockkeeper: %s, %s so far\x1b[K\x1b[?7h", waitText(l.last, now), terminal.DurationText(now, l.started))
}

// stop clears the line and ends the background work. It must be called once.
func (l *waitLine) stop() {
	close(l.done)
	l.wg.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terminal && !l.started.IsZero() {
		fmt.Fprint(l.out, "\r\x1b[K")
	}
}

// waitText describes a wait in one line.
func waitText(w sdk.Wait, now time.Time) string {
	text := fmt.Sprintf("waiting for %s, %s", terminal.Printable(w.Name), positionText(w.Position))
	if who := heldByText(w.Holder, now); who != "" {
		text += ", " + who
	}
	return text
}

// positionText describes a position in the queue: the number of clients ahead, including the holder.
func positionText(position int) string {
	switch position {
	case 0, 1:
		return "next in line"
	case 2:
		return "one ahead besides the holder"
	default:
		return fmt.Sprintf("%d ahead besides the holder", position-1)
	}
}
