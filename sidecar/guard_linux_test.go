package sidecar

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestHookEndsWhenAnEmbeddingProgramWithAGuardIsKilled(t *testing.T) {
	t.Parallel()
	const fileVariable, memberVariable = "TEST_JOB_FILE", "TEST_MEMBER"
	if file := os.Getenv(fileVariable); file != "" { // this process is the embedding program
		gain := script(fmt.Sprintf(`timeout 600 sh -c 'echo $$ > %s; exec sleep 600'; true`, file))
		gain.Timeout = time.Hour
		cfg := DefaultConfig()
		cfg.Endpoints, cfg.Listen, cfg.App.Watch, cfg.TTL = []string{os.Getenv(memberVariable)}, Off, WatchAlways, time.Hour
		cfg.Claims = []Claim{{Kind: Lock, Name: testName(t, fmt.Sprint(os.Getpid())), OnGain: gain}}
		ctx, cancel := context.WithTimeout(t.Context(), 3*testTimeout)
		defer cancel()
		ctx, _ = WithGuard(ctx)
		t.Fatal(Run(ctx, cfg, nil))
	}
	file := filepath.Join(t.TempDir(), "pid")
	program := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	program.Env = append(os.Environ(), fileVariable+"="+file, memberVariable+"="+member)
	must(0, program.Start())
	t.Cleanup(func() { _ = program.Wait() })
	eventually(t, "the job runs", func() bool { return lines(file) == 1 })
	must(0, program.Process.Kill())
	waitUntilEnded(t, file)
}

// waitUntilEnded waits for the end of the process whose id is in the file.
func waitUntilEnded(t *testing.T, file string) {
	t.Helper()
	stat := filepath.Join("/proc", strings.TrimSpace(string(must(os.ReadFile(file)))), "stat")
	eventually(t, "the job has ended", func() bool {
		text, err := os.ReadFile(stat)
		return err != nil || strings.Contains(string(text), ") Z ")
	})
}
