package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Users copy these lines. A long gap lets a run by hand cancel the next night's, a short expectation makes a healthy job
// overdue, and a redirection outside the command empties its file at each skip.
func TestExamplesOfOnceDoNoHarm(t *testing.T) {
	const longestDay = 25 * time.Hour
	texts := docs(t)
	for _, file := range []string{"once.go", "../../examples/cron/report.cron", "../../examples/cron/report.service"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		texts[file] = string(text)
	}
	example, quoted := regexp.MustCompile("lockkeeper once \\S+ --gap [^`\n]*"), regexp.MustCompile(`'[^']*'`)
	for name, text := range texts {
		for _, line := range example.FindAllString(text, -1) {
			if durationAfter(line, "--gap ") > 2*time.Hour && !strings.Contains(line, "--forget") {
				t.Errorf("%s: the gap is above two hours: %s", name, line)
			}
			if expect := durationAfter(line, "--expect "); expect != 0 && expect <= longestDay+durationAfter(line, "--max-hold ") {
				t.Errorf("%s: a healthy daily job can be overdue: %s", name, line)
			}
			if strings.ContainsAny(quoted.ReplaceAllString(line, ""), "|>") {
				t.Errorf("%s: a pipe or redirection is outside sh -c: %s", name, line)
			}
		}
	}
	if !strings.Contains(texts["runbook.md"], "--reset` again") {
		t.Error("the runbook does not reset the gap of a run by hand")
	}
}

// durationAfter returns the value of a flag in a command line, or 0.
func durationAfter(line, flag string) time.Duration {
	_, rest, _ := strings.Cut(line, flag)
	value, _, _ := strings.Cut(rest, " ")
	d, _ := time.ParseDuration(value)
	return d
}
