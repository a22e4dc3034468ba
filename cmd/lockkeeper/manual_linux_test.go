package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/manual"
	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// Alert rules, charts, clients and copies of the OpenAPI description stay in use after an upgrade of the members.
func TestSystemManualHasTheTopicsThatReleasesName(t *testing.T) {
	openTopics(t, readManual(t), namedTopics(t, buildtest.Tree(t, buildtest.Last)))
}

// startWithPager starts lockkeeper on a terminal, with the given variables in place of the user's PAGER and LESS.
func startWithPager(t *testing.T, variables []string, args ...string) *terminalProcess {
	t.Helper()
	p := startOnTerminal(t, args...)
	p.cmd.Env = slices.DeleteFunc(p.cmd.Env, func(entry string) bool {
		return strings.HasPrefix(entry, "PAGER=") || strings.HasPrefix(entry, "LESS=")
	})
	p.cmd.Env = append(p.cmd.Env, variables...)
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

// finalOutput waits for exit code 0, and returns all output. The output must fit into the terminal's buffer.
func (p *terminalProcess) finalOutput(t *testing.T) string {
	t.Helper()
	if err := p.cmd.Wait(); err != nil {
		t.Errorf("the command ended with %v", err)
	}
	const end = "<end of output>"
	if _, err := p.device.WriteString(end); err != nil {
		t.Fatal(err)
	}
	p.waitFor(t, end)
	return strings.ReplaceAll(strings.TrimSuffix(p.output.String(), end), "\r", "")
}

func TestHelpHasTheWidthOfTheTerminal(t *testing.T) {
	for _, args := range [][]string{{"manual", "--help"}, {"help", "snapshot", "verify"}, {"snapshot"}} {
		piped, err := exec.Command("lockkeeper", args...).Output()
		if err != nil {
			t.Fatal(err)
		}
		got := startWithPager(t, []string{"PAGER=echo"}, args...).finalOutput(t)
		checkWrapped(t, strings.Join(args, " "), string(piped), got, 100, func(manual.Line) bool { return false })
		if got == string(piped) {
			t.Errorf("%q prints the same lines to a pipe and to a terminal", args)
		}
	}
}

func TestManualUsesThePager(t *testing.T) {
	const topic = "runbook#job_overdue"
	text, err := manualText([]string{topic}, false, 100)
	if err != nil {
		t.Fatal(err)
	}
	withLess := t.TempDir()
	if err := os.WriteFile(filepath.Join(withLess, "less"), []byte("#!/bin/sh\necho less $LESS\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name          string
		variables     []string
		want, warning string
	}{
		{"the default is less", []string{"PATH=" + withLess}, "less FRX\n", ""},
		{"the user's options for less stay", []string{"PATH=" + withLess, "LESS=-i"}, "less -i\n", ""},
		{"less is not installed", []string{"PATH=" + t.TempDir()}, text, ""},
		{"a dumb terminal gets no less", []string{"PATH=" + withLess, "TERM=dumb"}, text, ""},
		{"an empty PAGER turns paging off", []string{"PATH=" + withLess, "PAGER="}, text, ""},
		{"PAGER has arguments", []string{"PAGER=sed '1i first line'"}, "first line\n" + text, ""},
		{"the pager is missing", []string{"PAGER=no-such-pager"}, text, "run the pager no-such-pager"},
		{"the pager fails", []string{"PAGER=false"}, text, "exit status 1"},
		{"PAGER lacks a quote", []string{"PAGER=less '"}, text, "ends inside quotes"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			output := startWithPager(t, tc.variables, "manual", topic).finalOutput(t)
			got, warning, warns := strings.Cut(output, "lockkeeper: warning:")
			if got != tc.want || warns != (tc.warning != "") || !strings.Contains(warning, tc.warning) {
				t.Errorf("the output is\n%s\nwant the warning %q after\n%s", output, tc.warning, tc.want)
			}
		})
	}
}

func TestManualEndsQuietlyWithItsPager(t *testing.T) {
	press := func(t *testing.T, p *terminalProcess, keys string) {
		t.Helper()
		if _, err := p.keyboard.WriteString(keys); err != nil {
			t.Fatal(err)
		}
	}
	// Each pager reads nothing of a page that is larger than a pipe's buffer.
	start := func(t *testing.T, script string) *terminalProcess {
		t.Helper()
		p := startWithPager(t, []string{"PAGER=sh -c '" + script + "'"}, "manual", "cli-reference")
		p.waitFor(t, "ready")
		return p
	}
	finish := func(t *testing.T, p *terminalProcess) {
		t.Helper()
		if output := p.finalOutput(t); strings.Contains(output, "lockkeeper") {
			t.Errorf("the output is %q; want only the pager's", output)
		}
	}
	t.Run("the user quits early", func(t *testing.T) { finish(t, start(t, "echo ready")) })
	t.Run("Ctrl-C ends the pager", func(t *testing.T) {
		p := start(t, "echo ready; read key </dev/tty")
		press(t, p, "\x03")
		finish(t, p)
	})
	t.Run("the pager survives Ctrl-C", func(t *testing.T) {
		p := start(t, `trap "" INT; echo ready; while read key </dev/tty && [ $key != q ]; do echo paging; done`)
		for range 3 {
			press(t, p, "\x03")
			p.waitFor(t, "^C")
			press(t, p, "f\n")
			p.waitFor(t, "paging")
		}
		press(t, p, "q\n")
		finish(t, p)
	})
	t.Run("SIGTERM reaches the pager", func(t *testing.T) {
		p := start(t, `trap "echo restored; exit 15" TERM; echo ready; while :; do sleep 0.02; done`)
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		p.waitFor(t, "restored")
		finish(t, p)
	})
}
