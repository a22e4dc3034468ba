//go:build linux

package deploy

import (
	"debug/macho"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/version"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// nfpmCommand returns the command that the Makefile uses for nfpm.
func nfpmCommand(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^NFPM +:= \$\(GO\) (.*)$`).FindSubmatch(text)
	if found == nil {
		t.Fatal("the Makefile does not define NFPM")
	}
	return append([]string{"go"}, strings.Fields(string(found[1]))...)
}

// TestPackagesAreReproducibleAndComplete builds the Debian package and the tarball twice, checks their
// files, and runs the binary.
func TestPackagesAreReproducibleAndComplete(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "dpkg-deb")
	var sums []string
	var dir string
	for range 2 {
		dir = t.TempDir()
		// GZIP selects the fastest compression. The default level takes as long as linking the binary.
		env := []string{"VERSION=", "ARCHES=" + runtime.GOARCH, "MACOS_ARCHES=", "DIST=" + dir, "GZIP=-1"}
		runProgram(t, env, "scripts/dist.sh", nfpmCommand(t)...)
		text, err := os.ReadFile(filepath.Join(dir, "lockkeeper_"+version.Number+"_sha256sums.txt"))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
	}
	if sums[0] != sums[1] || strings.Count(sums[0], "\n") != 2 {
		t.Errorf("two builds of the packages differ:\n%s%s", sums[0], sums[1])
	}

	deb := filepath.Join(dir, fmt.Sprintf("lockkeeper_%s_%s.deb", version.Number, runtime.GOARCH))
	if got := runProgram(t, nil, "dpkg-deb", "--field", deb, "Version"); "v"+got != version.Number {
		t.Errorf("the version of the package is %q; want that of %s", got, version.Number)
	}
	if conffiles := runProgram(t, nil, "dpkg-deb", "--info", deb, "conffiles"); conffiles != "/etc/lockkeeper/lockkeeper.yaml" {
		t.Errorf("the package's conffiles are %q; want only lockkeeper.yaml, which upgrades must not overwrite", conffiles)
	}
	into := t.TempDir()
	runProgram(t, nil, "dpkg-deb", "--extract", deb, into)
	for path, want := range map[string]string{
		"usr/lib/systemd/system/lockkeeper.service":                              "ExecStart=/usr/bin/lockkeeper serve",
		"usr/lib/sysusers.d/lockkeeper.conf":                                     "u lockkeeper",
		"usr/lib/tmpfiles.d/lockkeeper.conf":                                     "/var/lib/lockkeeper",
		"usr/share/bash-completion/completions/lockkeeper":                       "__start_lockkeeper",
		"usr/share/zsh/vendor-completions/_lockkeeper":                           "#compdef lockkeeper",
		"usr/share/fish/vendor_completions.d/lockkeeper.fish":                    "complete",
		"usr/share/man/man1/lockkeeper.1":                                        ".SH NAME\nlockkeeper",
		"usr/share/man/man1/lockkeeper-serve.1":                                  `\-\-http\-listen`,
		"usr/share/lockkeeper/monitoring/alerts.yaml":                            "LockkeeperNoQuorum",
		"usr/share/lockkeeper/monitoring/dashboard.json":                         "panels",
		"usr/share/doc/lockkeeper/README.md":                                     "docs/cluster/security.md",
		"usr/share/doc/lockkeeper/docs/cluster/operations.md":                    "# ",
		"usr/share/doc/lockkeeper/docs/adr/0009-a-restore-is-another-cluster.md": "# ",
	} {
		text, err := os.ReadFile(filepath.Join(into, path))
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s has no %q: %v", path, want, err)
		}
	}
	program := filepath.Join(into, "usr/bin/lockkeeper")
	checkInstalled(t, program)
	checkManual(t, filepath.Join(into, "usr/share/doc/lockkeeper"))
	config := runProgram(t, nil, program, "serve", "--print-config", "--config", filepath.Join(into, "etc/lockkeeper/lockkeeper.yaml"))
	if !strings.Contains(config, "data-dir: /var/lib/lockkeeper") {
		t.Errorf("the packaged configuration has another data directory:\n%s", config)
	}

	top := "lockkeeper_" + version.Number + "_linux_" + runtime.GOARCH
	list := strings.Split(runProgram(t, nil, "tar", "-tzf", filepath.Join(dir, top+".tar.gz")), "\n")
	for _, path := range []string{
		"lockkeeper", "README.md", "lockkeeper.yaml", "systemd/lockkeeper.service", "man/lockkeeper-lock.1", "completion/_lockkeeper",
		"docs/cluster/operations.md",
	} {
		if !slices.Contains(list, top+"/"+path) {
			t.Errorf("the tarball has no %s: %q", path, list)
		}
	}
	runProgram(t, nil, "tar", "-xzf", filepath.Join(dir, top+".tar.gz"), "-C", into)
	checkInstalled(t, filepath.Join(into, top, "lockkeeper"))
	checkManual(t, filepath.Join(into, top))
	checkReadmeFiles(t, filepath.Join(into, top), into)
	t.Run("readme", func(t *testing.T) { testReadmeCommands(t, filepath.Join(into, top)) })
}

// TestTarballForMacOS compiles the product for macOS, which can take longer than runProgram waits.
func TestTarballForMacOS(t *testing.T) {
	dir := t.TempDir()
	dist := exec.CommandContext(t.Context(), repositoryRoot+"/scripts/dist.sh", nfpmCommand(t)...)
	dist.Env = append(os.Environ(), "VERSION=", "ARCHES="+runtime.GOARCH, "DIST="+dir, "GZIP=-1")
	if out, err := dist.CombinedOutput(); err != nil {
		t.Fatalf("dist.sh: %v\n%s", err, out)
	}
	tarball := "lockkeeper_" + version.Number + "_darwin_arm64.tar.gz"
	wantText(t, readText(t, dir, "lockkeeper_"+version.Number+"_sha256sums.txt"), tarball)
	runProgram(t, nil, "tar", "-xzf", filepath.Join(dir, tarball), "--strip-components=1", "-C", dir)
	checkManual(t, dir)
	program, err := macho.Open(filepath.Join(dir, "lockkeeper"))
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	if program.Cpu != macho.CpuArm64 {
		t.Errorf("the binary is for %v; want arm64", program.Cpu)
	}
}

// TestPackageVersionsSortByAge checks with dpkg that the versions of later builds are higher.
func TestPackageVersionsSortByAge(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "dpkg")
	older := "0~"
	for _, build := range []struct{ described, committed, want string }{
		{"e45a656", "2026-11-26", "0~git20261126.e45a656"},
		{"14a4f60-dirty", "2026-11-27", "0~git20261127.14a4f60+dirty"},
		{"v1.0.0-rc1", "2026-11-28", "1.0.0~rc1"},
		{"v1.0.0-rc1-4-g14a4f60", "2026-11-29", "1.0.0~rc1-4-g14a4f60"},
		{"v1.0.0", "2026-11-30", "1.0.0"},
		{"v1.0.0-3-ge45a656", "2026-12-01", "1.0.0-3-ge45a656"},
		{"v1.0.1", "2026-12-02", "1.0.1"},
	} {
		at, err := time.Parse(time.DateOnly, build.committed)
		if err != nil {
			t.Fatal(err)
		}
		version := runProgram(t, nil, "scripts/debian-version.sh", build.described, strconv.FormatInt(at.Unix(), 10))
		if version != build.want {
			t.Errorf("%s gets the version %s; want %s", build.described, version, build.want)
		}
		runProgram(t, nil, "dpkg", "--compare-versions", older, "lt", version)
		older = version
	}
}

// TestPackageSaysWhatToDoNext runs the package's post-installation script. Commands that would change this
// machine are replaced by "true".
func TestPackageSaysWhatToDoNext(t *testing.T) {
	t.Parallel()
	nothing, err := exec.LookPath("true")
	if err != nil {
		t.Fatal(err)
	}
	path := t.TempDir()
	for _, name := range []string{"systemd-sysusers", "systemd-tmpfiles", "systemctl"} {
		if err := os.Symlink(nothing, filepath.Join(path, name)); err != nil {
			t.Fatal(err)
		}
	}
	script := func(args ...string) string {
		return runProgram(t, []string{"PATH=" + path + ":" + os.Getenv("PATH")}, "sh", append([]string{"deploy/package/postinst.sh"}, args...)...)
	}
	said := script("configure", "")
	for _, next := range []string{
		"systemctl enable --now lockkeeper", "/etc/lockkeeper/lockkeeper.yaml", "/usr/share/doc/lockkeeper/docs/cluster/security.md",
	} {
		if !strings.Contains(said, next) {
			t.Errorf("the message after an installation does not mention %s: %q", next, said)
		}
	}
	if said := script("configure", "1.0.0"); said != "" {
		t.Errorf("an upgrade prints %q; want nothing", said)
	}
}

// TestPackageRestartsOnlyAMemberThatCanStart runs the post-installation script of an upgrade with the real binary. A shell
// function takes the place of systemctl, because this machine's systemd must not change.
func TestPackageRestartsOnlyAMemberThatCanStart(t *testing.T) {
	t.Parallel()
	const open, chosen = "http-listen: 0.0.0.0:7070\n", "insecure-no-accounts: true\n"
	upgraded := exec.CommandContext(t.Context(), lockkeeperBinary(t), "serve", "--temporary")
	startForFirstLine(t, upgraded)
	for name, tc := range map[string]struct {
		settings, failing string // failing matches the commands of systemctl that fail
		pid               int
		succeeds          bool
		output            string
	}{
		"the new version rejects the settings": {open, "none", os.Getpid(), false, "(?s)^[^\n]*--insecure-no-accounts.*not been restarted.*dpkg [^\n]*\n$"},
		"the member is stopped":                {open, "is-active", 0, false, "not been restarted"},
		"the operator has chosen":              {open + chosen, "none", os.Getpid(), true, "^restart\n$"},
		"the operator has restarted it":        {open, "none", upgraded.Process.Pid, true, "^$"},
		"the machine has no member":            {open, "is-*", 0, true, "^$"},
		"the restart fails":                    {"", "try-restart", os.Getpid(), true, "journalctl"},
	} {
		dir := t.TempDir()
		writeFile(t, dir+"/lockkeeper.yaml", "data-dir: "+dir+"\n"+tc.settings)
		script := fmt.Sprintf("systemctl() { case $1 in %s) false ;; show) echo %d ;; try-restart) echo restart ;; esac; }\n", tc.failing, tc.pid) +
			strings.NewReplacer("/run/systemd/system", dir, "/etc/lockkeeper", dir, "/usr/bin/lockkeeper", lockkeeperBinary(t),
				"\nsystemd-", "\n: ").Replace(readText(t, repositoryRoot, "deploy/package/postinst.sh"))
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script, "postinst", "configure", "1.0.0").CombinedOutput()
		if (err == nil) != tc.succeeds || !regexp.MustCompile(tc.output).Match(out) {
			t.Errorf("%s: the script ends with %v, and prints:\n%s\nwant success: %v, and %q", name, err, out, tc.succeeds, tc.output)
		}
	}
}

// Go reads the listen backlog from /proc/sys/net/core/somaxconn. If the unit hides that file, the backlog is 128 instead
// of 4096, and the kernel drops connections when many clients reconnect at once.
func TestSystemdUnitKeepsTheListenBacklog(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile(filepath.Join(repositoryRoot, "deploy", "systemd", "lockkeeper.service"))
	if err != nil {
		t.Fatal(err)
	}
	if regexp.MustCompile(`(?m)^\s*ProcSubset\s*=\s*pid`).Match(unit) {
		t.Error("the unit has ProcSubset=pid, which hides /proc/sys; remove the line")
	}
}

// TestSystemdUnitReloads runs the unit's ExecReload, for a process that reports SIGHUP.
func TestSystemdUnitReloads(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile(filepath.Join(repositoryRoot, "deploy", "systemd", "lockkeeper.service"))
	if err != nil {
		t.Fatal(err)
	}
	reload := regexp.MustCompile(`(?m)^ExecReload=(.*)`).FindSubmatch(unit)
	if reload == nil {
		t.Fatal("the unit has no ExecReload")
	}
	// Under nohup, the shell would inherit SIGHUP as ignored, and could not trap it.
	if got := runProgram(t, nil, "env", "--default-signal=HUP", "sh", "-c", "trap 'echo reloaded' HUP; export MAINPID=$$; "+string(reload[1])+"; true"); got != "reloaded" {
		t.Errorf("%s does not send SIGHUP", reload[0])
	}
}

// TestSystemdFiles checks the systemd unit with systemd-analyze, without starting it. It also creates the
// user and the directories of the package below a temporary root directory.
func TestSystemdFiles(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "systemd-analyze")
	unit := filepath.Join("deploy", "systemd", "lockkeeper.service")
	report := runProgram(t, nil, "systemd-analyze", "security", "--offline=true", "--no-pager", unit)
	level := regexp.MustCompile(`Overall exposure level for \S+ ([0-9.]+)`).FindStringSubmatch(report)
	if level == nil {
		t.Fatalf("systemd-analyze reported no exposure level:\n%s", report)
	}
	if exposed, err := strconv.ParseFloat(level[1], 64); err != nil || exposed >= 3 {
		t.Errorf("the exposure level of the unit is %s (%v); want below 3\n%s", level[1], err, report)
	}

	dir := packageRoot(t)
	for path, mode := range map[string]os.FileMode{"var/lib/lockkeeper": 0o700, "etc/lockkeeper": 0o750} {
		info, err := os.Stat(filepath.Join(dir, path))
		if err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v; want %v", path, info, err, mode)
		}
	}
}

// packageRoot returns a root directory with the package's user and directories.
func packageRoot(t *testing.T) string {
	t.Helper()
	skiptest.RequirePrograms(t, "systemd-sysusers", "systemd-tmpfiles")
	if os.Getuid() != 0 {
		skiptest.Skip(t, "creating users needs root")
	}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	for file, line := range map[string]string{"passwd": "root:x:0:0::/root:/bin/sh\n", "group": "root:x:0:\n"} {
		if err := os.WriteFile(filepath.Join(dir, "etc", file), []byte(line), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"sysusers", "tmpfiles"} {
		into := filepath.Join(dir, "usr", "lib", file+".d")
		if err := os.MkdirAll(into, 0o755); err != nil {
			t.Fatal(err)
		}
		runProgram(t, nil, "cp", filepath.Join("deploy", "systemd", file+".conf"), filepath.Join(into, "lockkeeper.conf"))
	}
	runProgram(t, nil, "systemd-sysusers", "--root="+dir, "lockkeeper.conf")
	runProgram(t, nil, "systemd-tmpfiles", "--root="+dir, "--create", "lockkeeper.conf")
	return dir
}
