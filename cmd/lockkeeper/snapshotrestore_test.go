package main

import (
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/server"
)

func TestRestoreShowsTheRemainingTimeOnlyOnATerminal(t *testing.T) {
	for _, onTerminal := range []bool{true, false} {
		var out strings.Builder
		report := waitReport{out: &out, onTerminal: onTerminal}
		for _, left := range []time.Duration{61 * time.Second, 30 * time.Second} {
			report.show(server.RestoreWait{TTL: time.Minute, Left: left})
		}
		report.end()
		got := out.String()
		if strings.Count(got, "waiting") != 1 || strings.Contains(got, "\r30s left") != onTerminal || !strings.HasSuffix(got, "\n") {
			t.Errorf("on a terminal: %t; the output is %q", onTerminal, got)
		}
	}
}
