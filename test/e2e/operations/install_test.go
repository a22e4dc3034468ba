//go:build linux

package operations

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMemberOnOtherAddresses runs the command of "Start one member" in docs/cluster/install.md beside a member with the default
// addresses. It can start only if the command changes every one of them.
func TestMemberOnOtherAddresses(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.a.restart()
	section := readSection(t, "cluster/install.md", "Start one member")
	serve := s.a.command(t.Context(), nil, strings.Fields(section.block("lockkeeper serve"))...)
	serve.Stderr = t.Output()
	if err := serve.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = serve.Process.Kill() // it fails only if the member has exited, which the checks below report
		_ = serve.Wait()
	}()

	s.awaitOutput("lockkeeper member list "+section.code("--endpoints"), "1 voter, quorum 1")
	if _, err := os.Stat(filepath.Join(s.dir, section.find(`--data-dir (\S+)`), "member")); err != nil {
		t.Errorf("the member has no data in the command's directory: %v", err)
	}
}
