//go:build linux

package supervise

import (
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestKillSchedule(t *testing.T) {
	const term, kill = syscall.SIGTERM, syscall.SIGKILL
	// The numbers in a step are seconds. A next of -1 means never.
	type step struct {
		at     time.Duration
		extend time.Duration // new deadline, set before the call of due
		end    EndReason
		atOnce bool
		want   syscall.Signal
		next   time.Duration
	}
	// The first deadline is at 20 s, the grace 5 s and the margin 1 s. So SIGTERM is due at 14 s and SIGKILL
	// at 19 s.
	for name, steps := range map[string][]step{
		"overdue": {
			{at: 1, next: 14}, {at: 14, want: term, next: 19}, {at: 14, next: 19}, {at: 19, want: kill, next: -1}, {at: 20, next: -1},
		},
		"renewed":                     {{at: 5, extend: 25, next: 19}, {at: 14, next: 19}, {at: 18, extend: 38, next: 32}},
		"extended to an earlier time": {{at: 5, extend: 10, next: 14}},
		"renewed too late":            {{at: 14, want: term, next: 19}, {at: 15, extend: 35, next: 19}, {at: 19, want: kill, next: -1}},
		"late for SIGTERM":            {{at: 17, want: term, next: 19}, {at: 19, want: kill, next: -1}},
		"stopped early":               {{at: 2, end: StopRequested, want: term, next: 7}, {at: 7, want: kill, next: -1}},
		"stopped late":                {{at: 13, end: StopRequested, want: term, next: 18}, {at: 18, want: kill, next: -1}},
		"stopped during the grace":    {{at: 16, end: StopRequested, want: term, next: 19}, {at: 19, want: kill, next: -1}},
		"orphaned":                    {{at: 2, end: Orphaned, atOnce: true, want: kill, next: -1}},
		"orphaned while ending":       {{at: 2, end: StopRequested, want: term, next: 7}, {at: 3, end: Orphaned, atOnce: true, want: kill, next: -1}},
		"woke up past the deadline":   {{at: 1, next: 14}, {at: 3600, want: kill, next: -1}},
		"woke up after SIGTERM":       {{at: 14, want: term, next: 19}, {at: 3600, want: kill, next: -1}},
	} {
		t.Run(name, func(t *testing.T) {
			p := killSchedule{deadline: 20 * time.Second, grace: 5 * time.Second, margin: time.Second}
			for _, s := range steps {
				if s.extend != 0 {
					p.extend(s.extend * time.Second)
				}
				if s.end != "" {
					p.end(s.end, s.atOnce)
				}
				want := s.next * time.Second
				if s.next < 0 {
					want = never
				}
				if sig, next := p.due(s.at * time.Second); sig != s.want || next != want {
					t.Fatalf("at %ds: due = %v, %v; want %v, %v", s.at, sig, next, s.want, want)
				}
			}
		})
	}
}

// For every order of renewals and reasons, SIGKILL is sent before the margin begins, and each signal at most
// once.
func TestKillScheduleKillsBeforeTheDeadline(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		span := rapid.Int64Range(0, int64(30*time.Second))
		draw := func(label string) time.Duration { return time.Duration(span.Draw(t, label)) }
		p := killSchedule{deadline: draw("deadline"), grace: draw("grace"), margin: draw("margin")}
		var now time.Duration
		sent := map[syscall.Signal]int{}
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			now += draw("passes")
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0:
				p.extend(now + draw("extension"))
			case 1:
				p.end(StopRequested, rapid.Bool().Draw(t, "at once"))
			}
			sig, next := p.due(now)
			sent[sig]++
			if next < now {
				t.Fatalf("next = %v is in the past at %v", next, now)
			}
			if now >= p.deadline-p.margin && sent[syscall.SIGKILL] == 0 {
				t.Fatalf("no SIGKILL was sent by %v: %+v", now, p)
			}
			if sig == syscall.SIGTERM && sent[syscall.SIGKILL] > 0 || sent[syscall.SIGTERM] > 1 || sent[syscall.SIGKILL] > 1 {
				t.Fatalf("wrong signals by %v: %v", now, sent)
			}
		}
	})
}
