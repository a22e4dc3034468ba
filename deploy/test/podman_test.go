//go:build linux

package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// patience is how long the tests of containers wait for a state.
const patience = 3 * time.Minute

// testVersion is the version of the image that most tests run.
const testVersion = "v0.0.0-test"

// A podman runs containers of the locally built image. It has its own storage and control group, and pulls nothing.
type podman struct {
	dir   string // contains the storage
	image string // the image's id
}

// newPodman builds the image. The end of the test removes it and all containers.
func newPodman(t *testing.T) *podman {
	t.Helper()
	skiptest.RequirePrograms(t, "buildah", "podman", "runc", "busybox", "curl")
	if os.Getuid() != 0 {
		skiptest.Skip(t, "building and running an image needs root")
	}
	dir, err := os.MkdirTemp("", "lockkeeper-podman-") // podman rejects paths as long as those of t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	p := &podman{dir: dir}
	t.Cleanup(func() {
		_, err := p.try("rm", "--all", "--force", "--volumes", "--time=0")
		// Podman leaves the parent groups behind. They are busy until its last helper process has exited.
		clustertest.Eventually(t, patience, "podman's control groups and files are removed", paced(func() bool {
			var errs []error
			for _, pattern := range []string{"*/%s/conmon", "*/%s", "%s/conmon", "%s"} { // versions 1 and 2 of control groups
				groups, _ := filepath.Glob("/sys/fs/cgroup/" + fmt.Sprintf(pattern, filepath.Base(dir)))
				for _, group := range groups {
					errs = append(errs, os.Remove(group))
				}
			}
			return errors.Join(errs...) == nil && os.RemoveAll(dir) == nil
		}))
		if err != nil {
			t.Error(err)
		}
	})
	p.image = p.build(t, "lockkeeper:latest", testVersion)
	return p
}

func (p *podman) storageFlags() []string {
	return []string{"--storage-driver=vfs", "--root=" + p.dir + "/root", "--runroot=" + p.dir + "/run"}
}

// build builds the image for this machine and returns its id. An empty version means that of the source tree.
func (p *podman) build(t *testing.T, name, version string) string {
	t.Helper()
	env := []string{"ARCHES=" + runtime.GOARCH, "VERSION=" + version, "BUILDAH=buildah " + strings.Join(p.storageFlags(), " ")}
	out := runProgram(t, env, "scripts/build-image.sh", name)
	id, ok := strings.CutPrefix(out, "linux/"+runtime.GOARCH+" ")
	if !ok {
		t.Fatalf("build-image.sh printed %q; want the architecture and an id", out)
	}
	return id
}

// command returns the start of a command line that runs podman. These settings need neither systemd nor overlayfs.
func (p *podman) command() []string {
	return append([]string{"podman", "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=none", "--tmpdir=" + p.dir + "/tmp"}, p.storageFlags()...)
}

// try runs podman and returns its trimmed standard output.
func (p *podman) try(args ...string) (string, error) {
	return output(slices.Concat(p.command(), args)...)
}

// run is try that fails the test after an error.
func (p *podman) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := p.try(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// runFlags returns the arguments of podman that start a container as restricted as those of the manifests.
func (p *podman) runFlags(name string) []string {
	return []string{
		"run", "--detach", "--name=" + name, "--pull=never", "--log-driver=k8s-file", "--http-proxy=false",
		"--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL", "--security-opt=no-new-privileges",
		"--cgroup-parent=/" + filepath.Base(p.dir),
		"--ulimit=nofile=4096:4096", "--ulimit=nproc=1024:1024", // podman's defaults exceed the limits of some machines
		"--timeout=1200", // ends the container if the test is killed
	}
}

// start starts a container of the image. flags are those of "podman run". If the test fails, it logs the container's
// output.
func (p *podman) start(t *testing.T, name string, flags []string, args ...string) {
	t.Helper()
	p.run(t, slices.Concat(p.runFlags(name), flags, []string{p.image}, args)...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("container %s:\n%s", name, p.logs(name))
		}
		p.run(t, "rm", "--force", "--volumes", "--time=0", name)
	})
}

// logs returns a container's standard output and standard error.
func (p *podman) logs(name string) string {
	line := append(p.command(), "logs", "--tail=60", name)
	out, _ := exec.CommandContext(context.Background(), line[0], line[1:]...).CombinedOutput() // contains the error
	return string(out)
}

// wantExit waits until a container has exited, and checks its exit code.
func (p *podman) wantExit(t *testing.T, name, code string) {
	t.Helper()
	if got := p.run(t, "wait", name); got != code {
		t.Fatalf("%s has exited with %s; want %s", name, got, code)
	}
}

// inNetwork returns the flag that runs a container in a network namespace.
func inNetwork(ns *clustertest.Namespace) string { return "--network=ns:" + namespaceFile(ns) }

func namespaceFile(ns *clustertest.Namespace) string {
	line := ns.Exec()
	return "/var/run/netns/" + line[len(line)-1]
}

// withBusybox returns the flags that add /busybox and its libraries to a container. The image has no shell.
func withBusybox(t *testing.T) []string {
	t.Helper()
	path, _ := exec.LookPath("busybox") // newPodman has found it
	flags := []string{"--volume=" + path + ":/busybox:ro"}
	for _, library := range librariesOf(path) {
		flags = append(flags, "--volume="+library+":"+library+":ro")
	}
	return flags
}

// librariesOf returns the paths of a program's shared libraries.
func librariesOf(program string) []string {
	libraries, _ := output("ldd", program) // fails for a static binary
	return regexp.MustCompile(`/\S+`).FindAllString(libraries, -1)
}

// output runs a program in the repository's root and returns its trimmed standard output. The error contains its
// standard error. It also works during a test's cleanup.
func output(line ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = repositoryRoot, &stderr, patience/4
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(line, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// waitFor waits until a condition holds whose check starts programs.
func waitFor(t *testing.T, what string, done func() bool) {
	t.Helper()
	clustertest.Eventually(t, patience, what, paced(done))
}
