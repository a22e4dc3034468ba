package presence

import (
	"log/slog"
	"strings"
	"testing"
)

func TestReasonOfAnAbsenceIsLoggedWhenItChanges(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	m := NewMonitor(slog.New(slog.NewTextHandler(&log, nil)))
	for _, reason := range []string{"9 refused", "10 refused", "11 timeouts", "", "3 refused", "4 refused", "5 timeouts"} {
		if reason == "" {
			m.SetPresent()
		} else {
			m.SetAbsent(reason)
		}
	}
	var got []string
	for line := range strings.Lines(log.String()) {
		_, why, _ := strings.Cut(strings.TrimSpace(line), "why=")
		got = append(got, why)
	}
	// The event app_gone logs "3 refused".
	if want := `"9 refused" "11 timeouts" "5 timeouts"`; strings.Join(got, " ") != want {
		t.Errorf("logged reasons = %s; want %s", got, want)
	}
}

func TestConnectionThatTheSidecarHasClosedProvesNoEnd(t *testing.T) {
	t.Parallel()
	m := NewMonitor(slog.New(slog.DiscardHandler))
	connections := m.WatchConnections()
	var instances []*Instance
	for _, bySidecar := range [][2]bool{{false, true}, {true, false}, {false, false}} {
		first, second := connections.Add(), connections.Add()
		first(bySidecar[0])
		app, _, _ := m.Status()
		second(bySidecar[1])
		if got, want := app.IsGone(), bySidecar == [2]bool{}; got != want || app.IsPresent() {
			t.Errorf("closed by the sidecar: %v; known to be gone: %t; want %t, and one absence", bySidecar, got, want)
		}
		instances = append(instances, app)
	}
	if instances[0].IsGone() {
		t.Error("the close of a later connection has ended a doubt")
	}
}
