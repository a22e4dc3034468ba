package main

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A shell stands for the test process. The members run side by side, so each needs ports of its own.
func TestTemporaryMemberEndsWithItsStarter(t *testing.T) {
	for _, tc := range []struct {
		name, script string
		end          func(shell *exec.Cmd, input io.Closer) error
	}{
		{
			"the parent is killed", "lockkeeper serve --temporary </dev/null & wait",
			func(shell *exec.Cmd, _ io.Closer) error { return shell.Process.Kill() },
		},
		{
			"the input closes, and a wrapper lives on", "lockkeeper serve --temporary; true",
			func(_ *exec.Cmd, input io.Closer) error { return input.Close() },
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			tmp, own := t.TempDir(), t.TempDir()
			tmp = filepath.Join(tmp, strings.Repeat("x", 100)) // too long for a socket's path
			if err := os.Mkdir(tmp, 0o700); err != nil {
				t.Fatal(err)
			}
			shell := exec.CommandContext(t.Context(), "sh", "-c", tc.script)
			shell.Env = append(os.Environ(), "TMPDIR="+tmp, "LOCKKEEPER_DATA_DIR="+own, "LOCKKEEPER_BINARY=lockkeeper")
			input, _ := shell.StdinPipe()
			output, _ := shell.StdoutPipe()
			log, _ := shell.StderrPipe()
			if err := shell.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = shell.Wait() })
			_ = log.Close() // as after the death of the log's reader

			ready, err := bufio.NewReader(output).ReadString('\n')
			address := regexp.MustCompile(` http=(\S+) zookeeper=127\.0\.0\.1:[1-9]`).FindStringSubmatch(ready)
			if address == nil {
				t.Fatalf("the member printed %q: %v", ready, err)
			}
			if status, body, err := request(t.Context(), "POST", address[1]+"/v1/locks/a/acquire?ttl=1m", ""); status != 200 {
				t.Fatalf("acquire: %d %s %v", status, body, err)
			}
			if entries, _ := os.ReadDir(tmp); len(entries) != 1 {
				t.Fatalf("TMPDIR has %v; want the data directory", entries)
			}

			if err := tc.end(shell, input); err != nil {
				t.Fatal(err)
			}
			_ = output.(*os.File).SetReadDeadline(time.Now().Add(poll.Timeout))
			if _, err := io.Copy(io.Discard, output); err != nil {
				t.Fatalf("the member has not ended: %v", err)
			}
			for _, dir := range []string{tmp, own} {
				if entries, err := os.ReadDir(dir); len(entries) != 0 || err != nil {
					t.Errorf("%s has %v (%v); want an empty directory", dir, entries, err)
				}
			}
		})
	}
}

func TestTemporaryMemberDoesNotWarnOfFewOpenFiles(t *testing.T) {
	t.Parallel()
	shell := exec.CommandContext(t.Context(), "sh", "-c", "ulimit -n 1024 && exec lockkeeper serve --temporary")
	var log strings.Builder
	shell.Stderr = &log
	input, _ := shell.StdinPipe()
	output, _ := shell.StdoutPipe()
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	_, notReady := bufio.NewReader(output).ReadString('\n')
	_ = input.Close()
	if err := shell.Wait(); err != nil || notReady != nil || strings.Contains(log.String(), "open files") {
		t.Errorf("ready: %v, exit: %v; want no error, and no warning about open files in:\n%s", notReady, err, &log)
	}
}

func TestTemporaryMemberRejectsLastingSettings(t *testing.T) {
	for _, tc := range []struct{ flag, variable, want string }{
		{"--data-dir=data", "", "--data-dir: --temporary creates"},
		{"--join=192.0.2.1:2379", "", "--join: a member with --temporary"},
		{"--name=a", "LOCKKEEPER_INITIAL_CLUSTER=a=http://192.0.2.1:2380", "LOCKKEEPER_INITIAL_CLUSTER: a member with --temporary"},
	} {
		cfg, flags := newServeConfig(), pflag.NewFlagSet("serve", pflag.ContinueOnError)
		cfg.bind(flags)
		if err := flags.Parse([]string{"--temporary", tc.flag}); err != nil {
			t.Fatal(err)
		}
		if _, err := cfg.load(flags, []string{tc.variable}); err == nil || !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("%s %s: the error is %v; want %q", tc.flag, tc.variable, err, tc.want)
		}
	}
}
