//go:build linux

package clienttest

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// sharedLock is the lock that all clients acquire in turn.
const sharedLock = "clients/shared"

// A journal is a file in which the holders of the shared lock record their holds, whatever process they run
// in. A holder appends "enter" and "holds" with the token after it has acquired the lock, and "leave" before
// it releases it. Each line is appended in one write, so the order of the lines is the order of the events.
type journal struct {
	path string
	file *os.File
}

func newJournal(t *testing.T) *journal {
	t.Helper()
	path := filepath.Join(t.TempDir(), "journal")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return &journal{path, file}
}

// record appends the lines for one hold. It ignores errors: check or waitProgress notices missing lines.
func (j *journal) record(client string, token int64) {
	_, _ = fmt.Fprintln(j.file, "enter", client)
	_, _ = fmt.Fprintln(j.file, "holds", client, token)
	_, _ = fmt.Fprintln(j.file, "leave", client)
}

// waitProgress waits until each of the clients has held the lock three more times.
func (j *journal) waitProgress(t *testing.T, clients ...string) {
	t.Helper()
	info, err := j.file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	from := info.Size()
	clustertest.Eventually(t, clustertest.WaitTimeout, strings.Join(clients, ", ")+" hold the lock again", func() bool {
		text, err := os.ReadFile(j.path)
		if err != nil {
			t.Fatal(err)
		}
		for _, client := range clients {
			if strings.Count(string(text[from:]), "leave "+client) < 3 {
				return t.Failed() // a failed test need not wait
			}
		}
		return true
	})
}

// check fails the test if the lock ever had two holders or a token did not grow.
func (j *journal) check(t *testing.T) {
	t.Helper()
	file, err := os.Open(j.path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	holder, last, count := "", int64(0), map[string]int{}
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var verb, client string
		var token int64
		if n, err := fmt.Sscan(lines.Text(), &verb, &client, &token); n < 2 {
			t.Fatalf("%q: %v", lines.Text(), err)
		}
		switch {
		case verb == "enter" && holder != "":
			t.Errorf("%s has acquired the lock while %s holds it", client, holder)
		case verb != "enter" && holder != client:
			t.Errorf("%s records %q while %q holds the lock", client, verb, holder)
		case verb == "holds" && token <= last:
			t.Errorf("%s got token %d after token %d", client, token, last)
		}
		switch verb {
		case "enter":
			holder = client
		case "holds":
			last = token
			count[client]++
		case "leave":
			holder = ""
		}
	}
	t.Logf("holds of the shared lock by client: %v", count)
}
