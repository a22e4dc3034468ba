// Package logqueue writes logs, messages and events in the background. A pipe that is not read, or a disk that hangs,
// then cannot stop the goroutine that grants, renews or releases a lock.
package logqueue

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	// MaxBytes limits the total size of the lines that wait in a [Queue].
	MaxBytes = 4 << 20
	// OrderTimeout is the time for [Queue.Flush] before other output that should follow the queued lines.
	OrderTimeout = time.Second
	// ExitTimeout is the time for [Queue.Flush] before the process ends.
	ExitTimeout = 3 * time.Second
)

// ErrFull is returned by [Queue.Write] for a line that it has dropped.
var ErrFull = errors.New("the output is not read in time")

// A Queue is a writer that never blocks. It passes each line to its output in one write, in order, and ignores the
// output's errors. It has a goroutine only while lines wait, so it needs no Close. It is safe for concurrent use.
type Queue struct {
	out    io.Writer
	report func(dropped uint64)

	mu         sync.Mutex
	lines      [][]byte      // not taken by drain yet
	size       int           // bytes of all lines that are not written yet
	dropped    uint64        // lines, since New
	unreported uint64        // dropped lines that report has not got yet
	drained    chan struct{} // closed when drain returns; nil: it does not run
}

// New returns a queue for out. After a gap, the queue's goroutine calls report with the number of missing lines.
// report may block, and should write to out itself: the queue may be full again.
func New(out io.Writer, report func(dropped uint64)) *Queue {
	return &Queue{out: out, report: report}
}

// Write queues a copy of line. If that would exceed [MaxBytes], it drops the line and returns [ErrFull].
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	if q.size+len(line) > MaxBytes {
		q.dropped++
		q.unreported++
		return 0, ErrFull
	}
	q.lines = append(q.lines, bytes.Clone(line))
	q.size += len(line)
	return len(line), nil
}

// drain writes lines and reports gaps until none is left.
func (q *Queue) drain() {
	for {
		q.mu.Lock()
		lines, dropped := q.lines, q.unreported
		q.lines, q.unreported = nil, 0
		if len(lines) == 0 && dropped == 0 {
			close(q.drained)
			q.drained = nil
			q.mu.Unlock()
			return
		}
		q.mu.Unlock()
		for i, line := range lines {
			_, _ = q.out.Write(line) // there is no other place to report the error
			lines[i] = nil
			q.mu.Lock()
			q.size -= len(line)
			q.mu.Unlock()
		}
		if dropped > 0 {
			q.report(dropped)
		}
	}
}

// Flush waits until the queue is empty, but no longer than timeout. It reports whether the queue is empty. A nil Queue
// is always empty.
func (q *Queue) Flush(timeout time.Duration) bool {
	if q == nil {
		return true
	}
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return true
	}
	select {
	case <-drained:
		return true
	case <-time.After(timeout):
		return false
	}
}

// Dropped returns the number of lines that Write has dropped. It is 0 for a nil Queue.
func (q *Queue) Dropped() uint64 {
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}
