//go:build linux

package sidecar

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The events of a journal.
const (
	gained    = "gained"    // from the sidecar
	lost      = "lost"      // from the sidecar
	demoted   = "on-loss"   // the hook has done its work
	confirmed = "confirmed" // the application has a response with a safe time
	signalled = "signal"    // the application has received --notify-signal
	workEnded = "work ended"
	succeeded = "successor" // another client holds the name
)

// A journal is a file to which a sidecar, its hook, its application and the test append events. So it shows their order.
type journal string

// A record is a line of a journal, in the format of --notify-file.
type record struct {
	Event    string    `json:"event"`
	Name     string    `json:"name,omitempty"` // empty: the event is about all names
	Time     time.Time `json:"time"`
	SafeTime time.Time `json:"safe_time,omitzero"`
}

func (j journal) add(r record) error {
	r.Time = time.Now()
	file, err := os.OpenFile(string(j), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(r), file.Close())
}

func (j journal) read(t *testing.T) (h history) {
	t.Helper()
	text, err := os.ReadFile(string(j))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var r record
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatalf("the journal has the line %q: %v", line, err)
		}
		h = append(h, r)
	}
	return h
}

func (j journal) await(t *testing.T, event, name string) {
	t.Helper()
	clustertest.EventuallyEvery(t, 100*time.Millisecond, clustertest.WaitTimeout, name+" has the event "+event, func() bool {
		return j.read(t).has(event, name)
	})
}

// A history is the content of a journal.
type history []record

func (h history) index(event, name string) int {
	return slices.IndexFunc(h, func(r record) bool { return r.Event == event && (r.Name == name || r.Name == "") })
}

func (h history) has(event, name string) bool { return h.index(event, name) >= 0 }

// safeTime returns the safe time of the application's last response about a name, or the zero time.
func (h history) safeTime(name string) (last time.Time) {
	for _, r := range h {
		if r.Event == confirmed && r.Name == name {
			last = r.SafeTime
		}
	}
	return last
}
