//go:build linux

package faults

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// A journal is a file in which the clients of a lock record their holds, whatever process they run in. A
// client appends "enter" and "holds", with its queue number and token, when it has the lock, and "leave"
// before the release. Each line is appended in one write, so the order of the lines is the order of the
// events, without any clock.
type journal struct {
	path string
	file *os.File
}

func newJournal(t *testing.T) *journal {
	t.Helper()
	path := filepath.Join(t.TempDir(), "journal")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return &journal{path, file}
}

// record appends a line. The check notices a failed write, because a line is missing.
func (j *journal) record(verb, name string, rest ...any) {
	line := append([]any{verb, name}, rest...)
	_, _ = fmt.Fprintln(j.file, line...)
}

// size returns the length of the journal in bytes.
func (j *journal) size(t *testing.T) int64 {
	t.Helper()
	info, err := j.file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// waitProgress waits until the lock has had about five more holders.
func (j *journal) waitProgress(t *testing.T) {
	t.Helper()
	const progress = 500 // bytes, about five holds
	before := j.size(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the lock has passed on several times", func() bool { return j.size(t) > before+progress })
}

// check returns an error if the lock ever had two holders, passed on against the order of the queue, or got a
// token that did not grow. It also returns the number of holds of each client.
func (j *journal) check() (holds map[string]int, err error) {
	file, err := os.Open(j.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	holds = map[string]int{}
	holder, sequence, token := "", int64(-1), int64(0)
	lines := bufio.NewScanner(file)
	for n := 1; lines.Scan(); n++ {
		var verb, name string
		var s, k int64
		if fields, err := fmt.Sscanf(lines.Text(), "%s %s %d %d", &verb, &name, &s, &k); fields < 2 {
			return holds, fmt.Errorf("line %d: %q: %w", n, lines.Text(), err)
		}
		switch verb {
		case "enter":
			if holder != "" {
				return holds, fmt.Errorf("line %d: %s holds the lock, and so does %s", n, holder, name)
			}
			holder = name
		case "holds":
			if holder != name || s <= sequence || k <= token {
				return holds, fmt.Errorf("line %d: %s has queue number %d and token %d after %d and %d", n, name, s, k, sequence, token)
			}
			sequence, token = s, k
			holds[name]++
		case "leave", "killed":
			if holder != name {
				return holds, fmt.Errorf("line %d: %s records %q while %q holds the lock", n, name, verb, holder)
			}
			holder = ""
		default:
			return holds, fmt.Errorf("line %d: unexpected line %q", n, lines.Text())
		}
	}
	if holder != "" {
		return holds, fmt.Errorf("%s never released the lock", holder)
	}
	return holds, lines.Err()
}

func TestJournalCheckFindsErrors(t *testing.T) {
	for _, c := range []struct {
		name, lines string
		valid       bool
	}{
		{"in order", "enter a\nholds a 0000000008 5\nleave a\nenter b\nholds b 10 6\nkilled b\n", true},
		{"two holders", "enter a\nholds a 1 5\nenter b\n", false},
		{"a holder with a lower queue number", "enter a\nholds a 2 5\nleave a\nenter b\nholds b 1 6\nleave b\n", false},
		{"the same token twice", "enter a\nholds a 1 5\nleave a\nenter b\nholds b 2 5\nleave b\n", false},
		{"a release by another client", "enter a\nholds a 1 5\nleave b\n", false},
		{"a holder that never releases", "enter a\nholds a 1 5\n", false},
		{"a lost session", "lost a\n", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := newJournal(t)
			if _, err := j.file.WriteString(c.lines); err != nil {
				t.Fatal(err)
			}
			if _, err := j.check(); (err == nil) != c.valid {
				t.Errorf("check = %v; want valid = %v", err, c.valid)
			}
		})
	}
}
