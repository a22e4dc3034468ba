//go:build linux

package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// These tests embed the sidecar, so its hooks have no guard. The script hooks.txtar of the command tests the guard.

func TestHookWithoutAGuardEndsWithItsJobInAnotherGroup(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "pid")
	h := script(fmt.Sprintf(`(setsid sh -c 'echo $$ > %[1]s.orphan; exec sleep 600' >&- 2>&- &)
		timeout 600 env -i sh -c 'echo $$ > %[1]s; exec sleep 600' >&- 2>&-; true`, file))
	ctx, cancel := context.WithCancelCause(t.Context())
	result := make(chan error, 1)
	go func() { result <- h.exec(ctx, Event{}, time.Hour) }()
	eventually(t, "the jobs run", func() bool { return lines(file) == 1 && lines(file+".orphan") == 1 })
	cancel(errAppGone)
	if err := <-result; !errors.Is(err, errAppGone) {
		t.Errorf("exec = %v; want %v", err, errAppGone)
	}
	waitUntilEnded(t, file)
	waitUntilEnded(t, file+".orphan")
}

func TestLockIsHeldUntilTheGainHookOfAGoneApplicationHasEnded(t *testing.T) {
	t.Parallel()
	n, file := testName(t, "l"), filepath.Join(t.TempDir(), "pid")
	gain := script(fmt.Sprintf(`trap '' TERM; echo $$ > %s; exec sleep 600`, file))
	gain.Timeout = time.Hour
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, OnGain: gain}), func(c *Config) { c.App.Watch = WatchConnection })
	app := openStream(t, r.appURL+"/app")
	eventually(t, "the hook runs", func() bool { return lines(file) == 1 })
	app.close()
	waitUntilFree(t, n)
	if _, err := os.Stat(filepath.Join("/proc", strings.TrimSpace(string(must(os.ReadFile(file)))))); err == nil {
		t.Error("the lock is free, but the hook still runs")
	}
}

func TestLossHookRunsAfterAReasonWithControlCharacters(t *testing.T) {
	t.Parallel()
	n, file := testName(t, "l"), filepath.Join(t.TempDir(), "why")
	r := startSidecar(t, withClaims(Claim{Kind: Lock, Name: n, OnLoss: script(`printf '%s\n' "$LOCKKEEPER_WHY" >> ` + file)}))
	waitUntilHeld(t, r.statusURL+"/held")
	requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/release", `{"force":true,"reason":"a\u0000b\u001b[31m\nc"}`)
	eventually(t, "the on-loss hook has run", func() bool { return lines(file) > 0 })
	if got, want := string(must(os.ReadFile(file))), `forced ("a\x00b\x1b[31m\nc")`+"\n"; !strings.HasSuffix(got, want) {
		t.Errorf("LOCKKEEPER_WHY = %q; want it to end with %q", got, want)
	}
}

// The reason of an absent application can quote its health check's answer.
func TestHookStartsWithAnyReason(t *testing.T) {
	t.Parallel()
	h := script(`case $LOCKKEEPER_WHY in "a�b�[31m�x"*) ;; *) exit 1; esac`)
	if err := h.exec(t.Context(), Event{Why: "a\x00b\x1b[31m\xff" + strings.Repeat("x", 1<<20)}, time.Hour); err != nil {
		t.Error(err)
	}
}
