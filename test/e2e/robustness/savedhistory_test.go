//go:build linux

package robustness

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// recheckPackage is the command that checks a saved history, from the repository's root.
const recheckPackage = "./test/kit/history/recheck"

// checkHistory checks that h is linearizable. It saves a history that fails, or gets no verdict in time, in dir.
func checkHistory(h *history.History, timeout time.Duration, dir string) error {
	failure := history.Check(timeout, h)
	if failure == nil {
		return nil
	}
	path := filepath.Join(dir, strings.ReplaceAll(h.Name(), "/", "-")+".json")
	if err := h.Save(path); err != nil {
		return errors.Join(failure, err)
	}
	return fmt.Errorf("%w\nCheck the history again with: go run %s '%s'", failure, recheckPackage, path)
}

func TestFailedHistoryIsSavedAndCheckedAgain(t *testing.T) {
	for _, tc := range []struct {
		readers int // concurrent ones; each doubles the orders that the check must try
		timeout time.Duration
		want    error
	}{{1, time.Minute, history.ErrNotLinearizable}, {60, time.Millisecond, history.ErrTimeout}} {
		h, dir := history.New("round/history", 0), t.TempDir()
		var reads []*history.Call
		for range tc.readers {
			reads = append(reads, h.ReadHolders())
		}
		for _, read := range reads {
			read.Holders()
		}
		h.Acquire(history.Claim{Owner: "a"}).Granted(1)
		h.Acquire(history.Claim{Owner: "b"}).Granted(2)
		path := filepath.Join(dir, "round-history.json")
		if err := checkHistory(h, tc.timeout, dir); !errors.Is(err, tc.want) || !strings.Contains(err.Error(), path) {
			t.Fatalf("checkHistory = %v; want %v, and the file's name", err, tc.want)
		}
		recheck := exec.CommandContext(t.Context(), "go", "run", recheckPackage, "-timeout", tc.timeout.String(), path)
		recheck.Dir = filepath.Dir(goEnv(t, "GOMOD"))
		if out, err := recheck.CombinedOutput(); err == nil || !strings.Contains(string(out), tc.want.Error()) {
			t.Errorf("the second check ends with %v: %s; want %v", err, out, tc.want)
		}
	}
}
