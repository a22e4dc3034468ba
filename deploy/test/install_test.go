//go:build linux

package deploy

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/system/version"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// TestGoInstallFromAGitURL installs the last commit as the README describes.
func TestGoInstallFromAGitURL(t *testing.T) {
	t.Parallel()
	const module = "github.com/lockkeeper/lockkeeper"
	root, err := filepath.Abs(repositoryRoot)
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	install := exec.CommandContext(t.Context(), "go", "install", module+"/cmd/lockkeeper@"+runProgram(t, nil, "git", "rev-parse", "HEAD"))
	install.Dir, install.Env = bin, append(os.Environ(), "GOBIN="+bin, "CGO_ENABLED=0", "GOPRIVATE="+module, "GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+root+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, out)
	}
	checkInstalled(t, filepath.Join(bin, "lockkeeper"))
}

// checkInstalled checks that a program has this tree's version, and runs a command under a lock in an empty directory.
func checkInstalled(t *testing.T, program string) {
	t.Helper()
	printed := runProgram(t, nil, program, "version")
	t.Logf("%s: %s", program, printed)
	if !strings.HasPrefix(printed, "lockkeeper "+version.Number+" ") {
		t.Errorf("%s version printed %q; want %s", program, printed, version.Number)
	}
	ports := freeport.Ports(t, 3)
	address := func(i int) string { return "127.0.0.1:" + strconv.Itoa(ports[i]) }
	member := exec.CommandContext(t.Context(), program, "serve", "--http-listen", address(0), "--client-listen", address(1), "--peer-listen", address(2), "--zookeeper-listen", "off")
	member.Dir, member.Env = t.TempDir(), []string{"HOME=" + t.TempDir()}
	ready := startForFirstLine(t, member)
	url := regexp.MustCompile(` http=(\S+)`).FindStringSubmatch(ready)
	if url == nil {
		t.Fatalf("serve printed %q; want its addresses", ready)
	}
	lock := exec.CommandContext(t.Context(), program, "lock", "nightly", "--endpoints", url[1], "--timeout", "1m", "--", "sh", "-c", "echo token $LOCKKEEPER_TOKEN")
	lock.Dir = member.Dir
	if got, err := lock.CombinedOutput(); err != nil || !regexp.MustCompile(`token \d+`).Match(got) {
		t.Errorf("%s lock: %v\n%s", program, err, got)
	}
}

// TestAllPartsHaveOneVersion compares the versions that other files state with that of the Go code.
func TestAllPartsHaveOneVersion(t *testing.T) {
	t.Parallel()
	number := strings.TrimPrefix(version.Number, "v")
	for file, want := range map[string]string{
		"CHANGELOG.md":                              "\n## " + number,
		"Dockerfile":                                "\nARG VERSION=" + version.Number + "\n",
		"deploy/helm/Chart.yaml":                    "\nappVersion: " + version.Number + "\n",
		"clients/java/pom.xml":                      "\n  <version>" + number + "</version>\n",
		"clients/typescript/package.json":           `"version": "` + number + `"`,
		"clients/python/src/lockkeeper/__init__.py": `__version__ = "` + number + `"`,
	} {
		if text, err := os.ReadFile(filepath.Join(repositoryRoot, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v", file, want, err)
		}
	}
}

// startForFirstLine starts a member, which runs until the test ends, and returns the first line that it prints.
func startForFirstLine(t *testing.T, member *exec.Cmd) string {
	t.Helper()
	out, err := member.StdoutPipe()
	if err == nil {
		err = member.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = member.Process.Kill(), member.Wait() })
	line, _ := bufio.NewReader(out).ReadString('\n')
	return line
}
