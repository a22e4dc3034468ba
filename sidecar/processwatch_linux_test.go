package sidecar

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestProcessYoungerThanItsPIDFileIsNotTheApplication(t *testing.T) {
	t.Parallel()
	file, pid := filepath.Join(t.TempDir(), "pid"), startSleep(t).Process.Pid
	write := func(age time.Duration) {
		then := time.Now().Add(-age)
		if err := errors.Join(os.WriteFile(file, fmt.Appendln(nil, pid), 0o600), os.Chtimes(file, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	write(24 * time.Hour)
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: testName(t, "l")}), func(c *Config) { c.App.Watch, c.App.PIDFile = WatchPID, file })
	quorumtest.Eventually(t, "the sidecar rejects the process", func() bool {
		return strings.Contains(request(t, http.MethodGet, r.appURL+"/state", "").text, "it is another program")
	})
	write(time.Hour) // now, on a file server whose clock is slow
	waitUntilHeld(t, r.statusURL+"/held")
}
