//go:build linux

package clienttest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A Journal is a file in which the clients of a lock record their holds, whatever process they run in. Each line is
// appended in one write, so the order of the lines is the order of the events, without any clock.
//
//	enter NAME                 the client has the lock
//	holds NAME [NUMBER] TOKEN  its token, and the number of its queue entry if the client knows it
//	leave NAME                 it is about to release the lock
//	killed NAME                the test has killed it
type Journal struct{ file *os.File }

// NewJournal creates an empty journal, which is removed after the test.
func NewJournal(t *testing.T) *Journal {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "journal"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return &Journal{file}
}

// Path returns the file's path, for clients in other processes.
func (j *Journal) Path() string { return j.file.Name() }

// Record appends a line. Check or WaitProgress notices a failed write, because a line is missing.
func (j *Journal) Record(verb, name string, numbers ...any) {
	_, _ = fmt.Fprintln(j.file, append([]any{verb, name}, numbers...)...)
}

// WaitProgress waits until the lock has had several more holds, and each of the given clients has had three.
func (j *Journal) WaitProgress(t *testing.T, clients ...string) {
	t.Helper()
	const progress = 500 // bytes, about ten holds
	read := func() string {
		text, err := os.ReadFile(j.Path())
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	from := len(read())
	clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprint("the lock has passed on several times ", clients), func() bool {
		text := read()[from:]
		isBehind := func(client string) bool { return strings.Count(text, "leave "+client+"\n") < 3 }
		return len(text) > progress && !slices.ContainsFunc(clients, isBehind) || t.Failed() // a failed test need not wait
	})
}

// Check returns an error if the lock ever had two holders, passed on against the order of the queue, or got a token
// that did not grow. It also returns the number of holds of each client. Call it after all clients have stopped.
func (j *Journal) Check() (holds map[string]int, err error) {
	text, err := os.ReadFile(j.Path())
	if err != nil {
		return nil, err
	}
	s := lockState{number: -1, holds: map[string]int{}}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if err := s.apply(strings.Fields(line)); err != nil {
			return s.holds, fmt.Errorf("line %d, %q: %w", n, line, err)
		}
	}
	if s.holder != "" {
		return s.holds, fmt.Errorf("%s never released the lock", s.holder)
	}
	return s.holds, nil
}

// A lockState is the state of a lock after some lines of its journal.
type lockState struct {
	holder        string // empty: none
	number, token int64  // the last ones
	holds         map[string]int
}

// apply checks the fields of the next line, and updates the state.
func (s *lockState) apply(fields []string) error {
	if len(fields) < 2 {
		return errUnexpectedLine
	}
	switch verb, name := fields[0], fields[1]; {
	case verb == "enter" && s.holder == "":
		s.holder = name
	case verb == "enter", name != s.holder:
		return fmt.Errorf("the holder is %q", s.holder)
	case verb == "leave", verb == "killed":
		s.holder = ""
	case verb == "holds" && len(fields) == 3:
		s.holds[name]++
		return raise(&s.token, "token", fields[2])
	case verb == "holds" && len(fields) == 4:
		s.holds[name]++
		return errors.Join(raise(&s.number, "queue number", fields[2]), raise(&s.token, "token", fields[3]))
	default:
		return errUnexpectedLine
	}
	return nil
}

var errUnexpectedLine = errors.New("unexpected line")

// raise sets *last to the number in text, which must be greater.
func raise(last *int64, subject, text string) error {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n <= *last {
		return fmt.Errorf("the %s %s is not greater than %d", subject, text, *last)
	}
	*last = n
	return nil
}
