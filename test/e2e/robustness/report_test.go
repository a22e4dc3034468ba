//go:build linux

package robustness

import (
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A report collects what happens in a run. It is safe for concurrent use.
type report struct {
	seed     uint64
	begun    time.Time // when the first clients started; set by run
	expected bool      // violations are expected, and do not fail the test

	mu          sync.Mutex
	took        time.Duration
	events      []string // faults and violations with their times
	violations  []string
	faults      map[string]int           // by kind
	cycles      map[string]int64         // completed tasks, by client
	outages     map[string]time.Duration // the longest time without a grant, by kind of fault; only of sickKinds
	longest     time.Duration            // the longest time between two counts under a lock
	slowest     time.Duration            // the longest time until each client had completed its task after a fault
	lateness    time.Duration            // the longest time from the end of a silent session's TTL to the next holder
	disturbed   bool                     // a step is running
	disturbance time.Time                // when the latest step ended
}

func newReport(seed uint64) *report {
	return &report{seed: seed, faults: map[string]int{}, cycles: map[string]int64{}, outages: map[string]time.Duration{}}
}

// logf records an event.
func (r *report) logf(t *testing.T, format string, args ...any) {
	text := fmt.Sprintf("%8.1fs  %s", time.Since(r.begun).Seconds(), fmt.Sprintf(format, args...))
	r.mu.Lock()
	r.events = append(r.events, text)
	r.mu.Unlock()
	if t != nil {
		t.Log(text)
	}
}

// violation records a broken promise, which ends the run. t is nil outside of the test's own goroutine.
func (r *report) violation(t *testing.T, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.logf(t, "VIOLATION: %s", text)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.violations = append(r.violations, text)
}

// failed reports whether there is a violation.
func (r *report) failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.violations) > 0
}

// count counts a fault.
func (r *report) count(kind string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults[kind]++
}

func (r *report) operations(client string, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kind, _, _ := strings.Cut(client, "-")
	r.cycles[kind] += n
}

func (r *report) pause(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.longest = max(r.longest, d)
}

func (r *report) progress(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slowest = max(r.slowest, d)
}

func (r *report) outage(k kind, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outages[string(k)] = max(r.outages[string(k)], d.Round(10*time.Millisecond))
}

func (r *report) late(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lateness = max(r.lateness, d)
}

// disturb records the begin or the end of a step.
func (r *report) disturb(begins bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.disturbed, r.disturbance = begins, time.Now()
}

// quietSince reports whether no fault has been in effect since a time.
func (r *report) quietSince(from time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.disturbed && r.disturbance.Before(from)
}

// finish ends the run and saves its report. Unless violations are expected, they fail the test. Of a failed run, the
// logs of the members and the counters are saved, too.
func (r *report) finish(t *testing.T, s *suite) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.took = time.Since(r.begun)
	if !r.expected {
		for _, v := range r.violations {
			t.Error(v)
		}
	}
	dir := t.ArtifactDir()
	if t.Failed() {
		for _, m := range s.cluster.Members {
			writeFile(t, filepath.Join(dir, m.Name+".log"), m.Log(t))
		}
		for _, l := range s.locks {
			text, err := os.ReadFile(l.counter.Path())
			if err != nil {
				t.Error(err)
			}
			writeFile(t, filepath.Join(dir, filepath.Base(l.name)+".counter"), string(text))
		}
	}
	table := r.table(s.plan)
	writeFile(t, filepath.Join(dir, "report.md"), table+"\n```\n"+strings.Join(r.events, "\n")+"\n```\n")
	repeat := fmt.Sprintf("%s=%d go test ./test/e2e/robustness -run %s", seedVariable, r.seed, t.Name())
	if s.full {
		repeat = fmt.Sprintf("make robustness DURATION=%v SEED=%d", os.Getenv(durationVariable), r.seed)
	}
	t.Logf("%s\nThe report is in %s. Repeat this run with: %s", table, dir, repeat)
}

// table returns the results as a Markdown table.
func (r *report) table(p plan) string {
	var text strings.Builder
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&text, "| %s | %s |\n", name, fmt.Sprintf(format, args...))
	}
	total := 0
	for _, n := range r.faults {
		total += n
	}
	var operations int64
	for _, n := range r.cycles {
		operations += n
	}
	row("commit", "%s", commit())
	row("---", "---")
	row("workload", "%s", p.workload)
	row("members", "%d", p.members)
	row("seed", "%d", r.seed)
	row("duration", "%v", r.took.Round(time.Second))
	row("machine", "%s", machine())
	row("faults", "%d: %s", total, list(r.faults))
	row("operations", "%d: %s", operations, list(r.cycles))
	row("**violations**", "**%d**", len(r.violations))
	row("slowest return of all clients to work after a fault", "%v", r.slowest.Round(time.Millisecond))
	if len(r.outages) > 0 {
		row("longest wait for a grant with default settings", "%s", list(r.outages))
	}
	if p.workload == allProtocols {
		row("longest gap between a counter's increments", "%v", r.longest.Round(time.Millisecond))
		row("slowest expiry after the TTL, without a fault", "%v", r.lateness.Round(time.Millisecond))
	}
	return text.String()
}

// list returns numbers with their names.
func list[N int | ~int64](numbers map[string]N) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(numbers)) {
		parts = append(parts, fmt.Sprintf("%s %v", name, numbers[name]))
	}
	return strings.Join(parts, ", ")
}

// commit returns the commit of the source tree, with "-dirty" if files have changed.
func commit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=12", "--exclude=*").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

// machine describes the processors, the memory and the kernel.
func machine() string {
	read := func(path string) string {
		f, err := os.Open(path)
		if err != nil {
			return ""
		}
		defer f.Close()
		text, _ := io.ReadAll(io.LimitReader(f, 1<<16)) // what is missing is not shown
		return string(text)
	}
	model := "unknown processor"
	if _, rest, ok := strings.Cut(read("/proc/cpuinfo"), "model name"); ok {
		line, _, _ := strings.Cut(rest, "\n")
		model = strings.Trim(line, "\t :")
	}
	var kilobytes int
	_, _ = fmt.Sscanf(read("/proc/meminfo"), "MemTotal: %d", &kilobytes)
	return fmt.Sprintf("%d × %s, %d GB, Linux %s", runtime.NumCPU(), model, kilobytes>>20, strings.TrimSpace(read("/proc/sys/kernel/osrelease")))
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Error(err)
	}
}
