package main

import (
	"strings"
	"testing"
)

func TestRestoreHelpListsTheFlagsThatItsErrorsName(t *testing.T) {
	_, err := command(t, "", "snapshot", "restore", "locks.snapshot", "--peer-listen", "192.0.2.1:2380", "--insecure-client-listen")
	if err == nil || !strings.Contains(err.Error(), "--client-listen") {
		t.Fatalf("restore with --client-listen on loopback = %v; want an error that names this flag", err)
	}
	flags := newSnapshotRestore(&app{}).Flags()
	for _, name := range flagsIn(err.Error()) {
		if f := flags.Lookup(name); f != nil && f.Hidden {
			t.Errorf("the help of restore lacks --%s, but its error names it: %v", name, err)
		}
	}
}
