//go:build linux

package deploy

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// findInPage returns the first group of the pattern's first match in a page of docs.
func findInPage(t *testing.T, page, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(readText(t, repositoryRoot, "docs", page))
	if found == nil {
		t.Fatalf("docs/%s has no match for %q", page, pattern)
	}
	return found[1]
}

// TestServiceWithAnotherDataDirectory follows "Another data directory" in docs/cluster/install.md. A read-only mount does the
// work of the unit's ProtectSystem=strict. The second start lacks that mount, as with ReadWritePaths.
func TestServiceWithAnotherDataDirectory(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "systemd-analyze")
	m := newMachine(t)
	dataDir := findInPage(t, "cluster/install.md", "`data-dir: (/\\S+)`")
	dropIn := findInPage(t, "cluster/install.md", "(?s)```ini\n(.*?)```")
	for _, key := range []string{"RequiresMountsFor", "ReadWritePaths"} {
		wantText(t, dropIn, "\n"+key+"="+dataDir+"\n")
	}

	// systemd only warns of a key that is misspelled or in the wrong section.
	unit := readText(t, repositoryRoot, "deploy/systemd/lockkeeper.service")
	wantText(t, unit, "\nProtectSystem=strict\n")
	edited := filepath.Join(t.TempDir(), "lockkeeper.service")
	writeFile(t, edited, strings.ReplaceAll(unit, "/usr/bin/lockkeeper", lockkeeperBinary(t))+dropIn)
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", "verify", "--man=no", edited).CombinedOutput()
	if err != nil || strings.Contains(string(out), "lockkeeper.service") {
		t.Errorf("systemd rejects the page's lines: %v\n%s", err, out)
	}

	// The machine has only /etc and /var of its own.
	m.run(t, strings.ReplaceAll(findInPage(t, "cluster/install.md", "```sh\n(install -d .*\n)```"), dataDir, "/var"+dataDir))
	dataDir = "/var" + dataDir
	writeFile(t, m.root+"/etc/lockkeeper/lockkeeper.yaml", "data-dir: "+dataDir+"\n")
	serve := "lockkeeper serve --config /etc/lockkeeper/lockkeeper.yaml"
	out, err = m.shell(t, "mount --bind -o ro "+dataDir+" "+dataDir+" && exec "+serve).CombinedOutput()
	if err == nil {
		t.Fatalf("the member succeeds in a read-only directory:\n%s", out)
	}
	message := findInPage(t, "cluster/install.md", "`(read-only [^`]*)`")
	wantText(t, string(out), message)
	wantText(t, findInPage(t, "runbook.md", "(?m)^\\| `"+message+"` \\|(.*)"), "ReadWritePaths")

	m.startService(t)
	m.run(t, "lockkeeper lock orders --timeout 1m -- test -d "+dataDir+"/member")
}

// TestClientCanReadItsFilesAfterABoot installs a client's files as docs/cluster/security.md says, on a machine with the package.
func TestClientCanReadItsFilesAfterABoot(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.run(t, "echo app:x:1234:1234::/:/bin/sh >>/etc/passwd")
	install := findInPage(t, "cluster/security.md", "```sh\n(install -d [^\n]*/etc/lockkeeper-client[^`]*)```")
	m.run(t, "umask 077; touch http-ca.crt billing.secret; "+install) // earlier steps of the page set this umask
	runProgram(t, nil, "systemd-tmpfiles", "--root="+m.root, "--create", "lockkeeper.conf")

	canRead := func(user, path string) bool {
		return m.shell(t, "setpriv --clear-groups --reuid="+user+" --regid="+user+" cat "+path).Run() == nil
	}
	ca := findInPage(t, "cluster/security.md", `LOCKKEEPER_CA_FILE=(/etc/\S+)`)
	secret := findInPage(t, "cluster/security.md", `LOCKKEEPER_SECRET_FILE=(/etc/\S+)`)
	for _, tc := range []struct {
		user, path string
		want       bool
	}{
		{"1234", ca, true},
		{"1234", secret, true},
		{"1234", "/etc/lockkeeper/lockkeeper.yaml", false},
		{"1235", ca, true},
		{"1235", secret, false},
	} {
		if got := canRead(tc.user, tc.path); got != tc.want {
			t.Errorf("user %s can read %s: %v; want %v", tc.user, tc.path, got, tc.want)
		}
	}
}

// The package closes /etc/lockkeeper to other users at each boot, so no page or example may put a client's file there.
func TestNoClientsFileIsInTheMembersDirectory(t *testing.T) {
	t.Parallel()
	clientsFile := regexp.MustCompile(`(?i)(\S*\s*)/etc/lockkeeper/\S*(\bca\.|secret|token|jwt|client\.|\.jks|\.p12|\.pem)`)
	membersSetting := regexp.MustCompile(`(tls|http|oidc)-\w+-file`)
	lines := runProgram(t, nil, "git", "grep", "-n", "/etc/lockkeeper/", "--",
		"README.md", "docs", "examples", "clients", "sdk", "deploy/*.md")
	for line := range strings.Lines(lines) {
		for _, found := range clientsFile.FindAllStringSubmatch(line, -1) {
			if !membersSetting.MatchString(found[1]) && !strings.Contains(found[0], "members-ca.") {
				t.Errorf("a client cannot read this file; use /etc/lockkeeper-client:\n%s", line)
			}
		}
	}
}
