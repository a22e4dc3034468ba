//go:build linux

package deploy

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// checkManual checks that an installed manual has the licences, and the target of each link.
func checkManual(t *testing.T, dir string) {
	t.Helper()
	licences, err := os.ReadFile(filepath.Join(dir, "third-party-licences.txt"))
	for _, want := range []string{"======== Go: ", "======== web-console: ", "======== go.etcd.io/etcd/server/v3@", "Apache License"} {
		if !strings.Contains(string(licences), want) {
			t.Errorf("the licences in %s lack %q: %v", dir, want, err)
		}
	}
	link := regexp.MustCompile(`(?:\]\(|src="|srcset=")([^)"#:]*)(?:#([^)"]+))?[)"]`)
	err = fs.WalkDir(os.DirFS(dir), ".", func(page string, _ fs.DirEntry, err error) error {
		if filepath.Ext(page) == ".go" {
			t.Errorf("the manual in %s has the source file %s", dir, page)
		}
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		for _, found := range link.FindAllStringSubmatch(readText(t, dir, page), -1) {
			target, anchor := page, found[2]
			if found[1] != "" {
				target = filepath.Join(filepath.Dir(page), found[1])
			}
			if _, err := os.Stat(filepath.Join(dir, target)); err != nil {
				t.Errorf("%s has a dead link: %v", page, err)
			} else if anchor != "" && !slices.Contains(anchors(readText(t, dir, target)), anchor) {
				t.Errorf("%s links to %s#%s, which has no such heading", page, target, anchor)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// anchors returns the anchors of a page's headings.
func anchors(page string) []string {
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`)
	var all []string
	for line := range strings.Lines(page) {
		if heading, ok := strings.CutPrefix(line, "#"); ok {
			words := strings.TrimPrefix(punctuation.ReplaceAllString(heading, ""), " ")
			all = append(all, strings.ToLower(strings.ReplaceAll(words, " ", "-")))
		}
	}
	return all
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkReadmeFiles checks the README's table of files against the unpacked tarball and the unpacked Debian package.
func checkReadmeFiles(t *testing.T, tarball, deb string) {
	t.Helper()
	rows := regexp.MustCompile("(?m)^\\| `(.+)` \\| `(.+)` \\|$").FindAllStringSubmatch(readText(t, tarball, "README.md"), -1)
	if len(rows) == 0 {
		t.Error("the README has no table of files")
	}
	for _, row := range rows {
		runProgram(t, nil, "diff", "--brief", filepath.Join(tarball, row[1]), filepath.Join(deb, row[2]))
	}
}

// testReadmeCommands runs the README's commands in the unpacked tarball, in a network namespace with free ports. The
// README has a block for both terminals, one that starts the member, and then those for the second terminal.
// Its last block moves the data to the service.
func testReadmeCommands(t *testing.T, tarball string) {
	skiptest.RequirePrograms(t, "curl")
	namespace := clustertest.NewNetwork(t, 1).Members[0]
	var blocks []string
	for _, found := range regexp.MustCompile("(?s)```sh[^\n]*\n(.*?)```").FindAllStringSubmatch(readText(t, tarball, "README.md"), -1) {
		blocks = append(blocks, found[1])
	}
	if len(blocks) < 4 {
		t.Fatalf("the README has the commands %q; want at least four blocks", blocks)
	}
	home := t.TempDir()
	terminal := func(commands string) *exec.Cmd {
		line := append(namespace.Exec(), "sh", "-uc", blocks[0]+commands)
		cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
		cmd.Dir, cmd.Env = tarball, []string{"PATH=/usr/bin:/bin", "HOME=" + home}
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return cmd
	}

	member := terminal("exec " + blocks[1])
	if ready := startForFirstLine(t, member); !strings.HasPrefix(ready, "lockkeeper ready") {
		t.Fatalf("%s printed %q; want that the member is ready", blocks[1], ready)
	}
	last := len(blocks) - 1
	got, err := terminal(strings.Join(blocks[2:last], "")).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?s)token \d+\n.*"token":.*\n.*host-7`).Match(got) {
		t.Errorf("the README's commands must print a token, a hold and its owner: %v\n%s", err, got)
	}

	if err := errors.Join(member.Process.Signal(syscall.SIGTERM), member.Wait()); err != nil {
		t.Fatal(err)
	}
	service := t.TempDir()
	config := filepath.Join(t.TempDir(), "lockkeeper.yaml")
	local := strings.NewReplacer(
		"/etc/lockkeeper/lockkeeper.yaml", config, "/var/lib/lockkeeper", service, "lockkeeper:lockkeeper", "root:root", "systemctl", "true",
		"/home/USER", home,
	)
	if err := os.WriteFile(config, []byte(local.Replace(readText(t, tarball, "lockkeeper.yaml"))), 0o600); err != nil {
		t.Fatal(err)
	}
	move := local.Replace(blocks[last])
	if got, err := terminal(move).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", move, err, got)
	}
	startForFirstLine(t, terminal("exec lockkeeper serve --config "+config))
	if got, err := terminal("lockkeeper inspect orders/42").CombinedOutput(); err != nil || !strings.Contains(string(got), "host-7") {
		t.Errorf("the hold must survive the move of the trial's data: %v\n%s", err, got)
	}
}
