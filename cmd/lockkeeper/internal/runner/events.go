//go:build linux || darwin

package runner

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A runEvent is one line of --events, described in docs/reference/run-under-a-lock-reference.md.
type runEvent struct {
	Time     time.Time `json:"time"`
	Event    string    `json:"event"` // such as "waiting", "acquired" or "lost"
	Lock     string    `json:"lock"`
	Token    sdk.Token `json:"token,omitempty"`
	Position int       `json:"position,omitempty"` // number of clients ahead; at a barrier, number of missing participants
	Holder   string    `json:"holder,omitempty"`   // who holds the lock; in the event "asked", the candidate that asks for leadership
	Since    time.Time `json:"since,omitzero"`     // when Holder got the lock
	Cause    string    `json:"cause,omitempty"`    // of a loss: an [sdk.Cause], or "overdue" if no renewal succeeded in time; of a skip: "held" or "gap"
	Reason   string    `json:"reason,omitempty"`   // why Holder needs the lock, or the reason of a forced release
	Deadline time.Time `json:"deadline,omitzero"`  // when the lock counts as lost unless it is renewed
	ExitCode *int      `json:"exit_code,omitempty"`

	SinceUnknown bool `json:"since_unknown,omitempty"` // Holder may have got the lock after Since

	NotBefore time.Time `json:"not_before,omitzero"` // when a skipped job may start again
}

// An eventLog writes events as JSON lines, without blocking. The zero eventLog writes nothing. It is safe for concurrent use.
type eventLog struct {
	lock string // name in each event

	mu       sync.Mutex // keeps the events in the order of their times
	out      *logqueue.Queue
	file     *os.File        // closed by close; nil: none
	messages *logqueue.Queue // standard error, to report events that miss the file
}

// openEventLog opens the file of --events. If file is "", the eventLog writes nothing; "-" is standard error.
func openEventLog(file, lock string, messages *logqueue.Queue) (*eventLog, error) {
	switch file {
	case "":
		return &eventLog{}, nil
	case "-":
		return &eventLog{lock: lock, out: messages}, nil
	}
	// O_NONBLOCK: a FIFO without a reader is an error, not an endless wait.
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o644)
	if err != nil {
		return nil, fmt.Errorf("--events: %w", err)
	}
	out := logqueue.New(f, func(dropped uint64) {
		fmt.Fprintln(messages, "lockkeeper:", dropped, "events were dropped, because --events was not read in time")
	})
	return &eventLog{lock: lock, out: out, file: f, messages: messages}, nil
}

func (e *eventLog) write(event runEvent) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.out == nil {
		return
	}
	event.Time, event.Lock = time.Now(), e.lock
	line, err := json.Marshal(event)
	if err != nil {
		return
	}
	_, _ = e.out.Write(append(safejson.Escape(line), '\n')) // a lost event must not end the command
}

func (e *eventLog) waiting(w sdk.Wait) {
	e.write(holderEvent(w.Holder, runEvent{Event: "waiting", Position: w.Position}))
}

// holderEvent adds the holder of the lock to an event.
func holderEvent(holder sdk.Contender, event runEvent) runEvent {
	event.Since, event.SinceUnknown, event.Reason = holder.Since, holder.SinceUnknown, holder.Reason
	if holder.Owner != "" || holder.Session != 0 {
		event.Holder = holder.Who()
	}
	return event
}

// close gives the queued events a limited time to be written, and closes the file.
func (e *eventLog) close() {
	if e.file == nil {
		return
	}
	if !e.out.Flush(logqueue.ExitTimeout) {
		fmt.Fprintln(e.messages, "lockkeeper: the last events were dropped, because --events was not read in time")
	}
	_ = e.file.Close()
}
