package main

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi"
)

// A problem can end with a command to run.
func TestStatusPrintsTheWholeProblemOfAWaitingMember(t *testing.T) {
	problem := strings.Repeat("it closes the connection, ", 10) + "run 'lockkeeper cert create DIR'"
	s := status{WaitingFor: []httpapi.AwaitedMember{{Address: "192.0.2.1:2379", Problem: problem}}}
	var out strings.Builder
	if err := s.print(&out); err != nil || !strings.Contains(out.String(), problem) {
		t.Errorf("print = %v, and wrote:\n%s", err, out.String())
	}
}
