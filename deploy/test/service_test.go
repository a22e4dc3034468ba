//go:build linux

package deploy

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A machine has the package installed. It has its own network, /etc and /var.
type machine struct {
	root      string
	namespace *clustertest.Namespace
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	skiptest.RequirePrograms(t, "setpriv")
	m := &machine{root: packageRoot(t), namespace: clustertest.NewNetwork(t, 1).Members[0]}
	runProgram(t, nil, "install", "-D", "/dev/null", m.root+"/var/bin/lockkeeper") // a mount point
	runProgram(t, nil, "install", "-m644", "deploy/package/lockkeeper.yaml", m.root+"/etc/lockkeeper")
	m.run(t, "install -d -m755 /var/log && install -d -o lockkeeper /var/log/lockkeeper") // the unit's LogsDirectory
	return m
}

// shell returns a command that runs a script as root. Like a reader's shell, it continues after a failure.
func (m *machine) shell(t *testing.T, script string) *exec.Cmd {
	t.Helper()
	const mounts = `mount --bind "$1" var/bin/lockkeeper && mount --bind etc /etc && mount --rbind var /var && cd /var || exit; `
	line := append(m.namespace.Exec(), "unshare", "--mount", "sh", "-uc", mounts+script, "sh", lockkeeperBinary(t))
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.Dir, cmd.Env = m.root, []string{"PATH=/var/bin:/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (m *machine) run(t *testing.T, script string) {
	t.Helper()
	if out, err := m.shell(t, script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// startService does the work of "systemctl start": it runs the unit's command as its user, and waits for the report.
func (m *machine) startService(t *testing.T) {
	t.Helper()
	unit := readText(t, repositoryRoot, "deploy/systemd/lockkeeper.service")
	found := regexp.MustCompile(`(?ms)^Type=notify$.*^ExecStart=/usr/bin/(.*?)$.*^User=(\w+)\nGroup=(\w+)$`).FindStringSubmatch(unit)
	if found == nil {
		t.Fatal("the unit lacks Type=notify, ExecStart, User or Group")
	}
	socket := listenAsSystemd(t, m.root+"/var/notify")
	asUser := "setpriv --pdeathsig=keep --clear-groups --reuid=" + found[2] + " --regid=" + found[3]
	member := m.shell(t, "NOTIFY_SOCKET=/var/notify exec "+asUser+" "+found[1])
	var log strings.Builder
	member.Stderr = &log
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan error)
	go func() {
		err := member.Wait()
		exited <- errors.Join(err, socket.SetDeadline(time.Now()))
	}()
	t.Cleanup(func() { t.Logf("the member ended with %v:\n%s", <-exited, &log) }) // the test's context has killed it
	awaitStartReport(t, socket)
}

// listenAsSystemd opens a socket for NOTIFY_SOCKET.
func listenAsSystemd(t *testing.T, path string) net.Conn {
	t.Helper()
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	// After a minute, a member reports in any state.
	if err := errors.Join(os.Chmod(path, 0o666), socket.SetDeadline(time.Now().Add(55*time.Second))); err != nil {
		t.Fatal(err)
	}
	return socket
}

func awaitStartReport(t *testing.T, socket net.Conn) {
	t.Helper()
	report := make([]byte, 100)
	if n, err := socket.Read(report); string(report[:n]) != "READY=1" {
		t.Fatalf("the member reports %q to systemd (%v); want READY=1", report[:n], err)
	}
}

func TestStatusSucceedsWhenTheServiceHasStarted(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.startService(t)
	m.run(t, "lockkeeper status")
}

// TestServiceOfAProtectedFounder follows "A new cluster" in docs/cluster/security.md on the first machine. The start must end
// although the others are missing, and status must lead to the member, which does not listen at the default address.
func TestServiceOfAProtectedFounder(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	page := strings.ReplaceAll(readText(t, repositoryRoot, "docs/cluster/security.md"), "192.0.2.", "127.0.2.")
	blocks := regexp.MustCompile("(?s)```(sh|yaml)\n(.*?)```").FindAllStringSubmatch(page, -1)
	for _, block := range blocks {
		if block[1] == "yaml" {
			if err := os.WriteFile(filepath.Join(m.root, "etc/lockkeeper/lockkeeper.yaml"), []byte(block[2]), 0o644); err != nil {
				t.Fatal(err)
			}
			break
		}
		m.run(t, block[2]+block[2]) // a repeat does no harm
	}
	m.startService(t)

	refused, _ := m.shell(t, "lockkeeper status").CombinedOutput()
	advice := regexp.MustCompile(`--endpoints unix:\S+`).Find(refused)
	if advice == nil {
		t.Fatalf("status does not name the socket:\n%s", refused)
	}
	if got, _ := m.shell(t, "lockkeeper status "+string(advice)).CombinedOutput(); !strings.Contains(string(got), "waits for: b") {
		t.Errorf("status %s prints:\n%s\nwant that the member waits for b", advice, got)
	}
}

// testStartWithoutQuorum starts the first member of a stopped cluster. It must report its start to systemd.
func testStartWithoutQuorum(t *testing.T, h *host) {
	path := filepath.Join(t.TempDir(), "notify")
	socket := listenAsSystemd(t, path)
	h.env = append(h.env, "NOTIFY_SOCKET="+path)
	h.start(t)
	awaitStartReport(t, socket)
	if !h.health(t) {
		t.Error("the member has reported its start, but does not answer")
	}
}
