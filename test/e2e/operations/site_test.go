//go:build linux

package operations

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A site has the manual's three machines, and an administrator who types the pages' commands.
type site struct {
	t        *testing.T
	a, b, c  *machine
	machines []*machine
	dir      string              // the administrator's working directory, on all machines
	observer *clustertest.Client // uses the admin socket of a, which works with all settings
}

// A machine has a network namespace and a member.
type machine struct {
	*clustertest.Member
	site     *site
	network  *clustertest.Namespace
	etc      string // its /etc/lockkeeper
	settings string // the text of its lockkeeper.yaml, with the pages' paths
}

// newSite creates the machines. Their members have default settings, and do not run yet.
func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, dir: t.TempDir()}
	if err := os.Symlink(clustertest.Binary(t), filepath.Join(s.dir, "lockkeeper")); err != nil {
		t.Fatal(err)
	}
	for i, ns := range clustertest.NewNetwork(t, 3).Members {
		member := clustertest.NewDefaultMember(t, "abc"[i:i+1], ns)
		s.machines = append(s.machines, &machine{Member: member, site: s, network: ns, etc: t.TempDir()})
	}
	s.a, s.b, s.c = s.machines[0], s.machines[1], s.machines[2]
	s.observer = s.a.adminClient()
	t.Cleanup(s.observer.Close)
	return s
}

// installCertificates runs the passage's commands that create the certificates, and install them on each machine.
func (s *site) installCertificates(p passage) {
	s.t.Helper()
	s.a.run(p.block("lockkeeper cert create"))
	for _, m := range s.machines {
		m.run(strings.NewReplacer("tls/a/", "tls/"+m.Name+"/", "-g lockkeeper", fmt.Sprint("-g ", os.Getgid())).Replace(p.block("install ")))
	}
}

// wantPeers checks that the cluster has stored each member's address with this scheme.
func (s *site) wantPeers(scheme string, members ...*machine) {
	s.t.Helper()
	list := s.a.run("lockkeeper member list --endpoints unix:/var/lib/lockkeeper/admin.sock")
	for _, m := range members {
		if peer := scheme + "://" + m.network.Address + ":2380"; !strings.Contains(list, peer) {
			s.t.Fatalf("the cluster does not know %s at %s, so no other member can reach it:\n%s", m.Name, peer, list)
		}
	}
}

// awaitOutput repeats a command on the machine of a until its output ends with the text.
func (s *site) awaitOutput(command, end string) {
	s.t.Helper()
	clustertest.EventuallyEvery(s.t, slowPoll, clustertest.WaitTimeout, command+" prints "+end, func() bool {
		out, _ := s.a.shell(command)
		return strings.HasSuffix(strings.TrimSpace(out), end)
	})
}

// localize replaces the pages' paths with those of this machine.
func (m *machine) localize(text string) string {
	return strings.NewReplacer("/etc/lockkeeper", m.etc, "/var/lib/lockkeeper", m.DataDir).Replace(text)
}

// command returns a command for this machine, with the binary under test in its PATH.
func (m *machine) command(ctx context.Context, env []string, args ...string) *exec.Cmd {
	args = append(m.network.Exec(), args...)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = m.site.dir, append([]string{"PATH=" + m.site.dir + ":" + os.Getenv("PATH")}, env...)
	return cmd
}

// shell runs a script without sh's flag -e, because a reader's shell continues after a failure too.
func (m *machine) shell(script string) (string, error) {
	ctx, cancel := context.WithTimeout(m.site.t.Context(), clustertest.WaitTimeout)
	defer cancel()
	patient := []string{"LOCKKEEPER_TIMEOUT=1m"}
	out, err := m.command(ctx, patient, "sh", "-c", m.localize(script)).CombinedOutput()
	return string(out), err
}

// run runs a script that must succeed, and returns its output.
func (m *machine) run(script string) string {
	m.site.t.Helper()
	out, err := m.shell(script)
	if err != nil {
		m.site.t.Fatalf("on %s: %s\n%v\n%s", m.Name, script, err, out)
	}
	return out
}

// configure writes the settings that a page shows for a, with this machine's name and addresses. The member's next
// starts get the flags of serve, a command line.
func (m *machine) configure(settings, serve string) {
	m.site.t.Helper()
	m.settings = strings.NewReplacer("name: a\n", "name: "+m.Name+"\n",
		"listen: "+m.site.a.network.Address, "listen: "+m.network.Address).Replace(settings)
	m.set("")
	m.AddFlags(strings.Fields(m.localize(strings.TrimPrefix(serve, "lockkeeper serve")))...)
}

// set adds lines to the member's settings.
func (m *machine) set(lines string) {
	m.site.t.Helper()
	m.settings += lines + "\n"
	if err := os.WriteFile(filepath.Join(m.etc, "lockkeeper.yaml"), []byte(m.localize(m.settings)), 0o600); err != nil {
		m.site.t.Fatal(err)
	}
}

// unset removes the settings whose keys match the pattern, with their indented lines.
func (m *machine) unset(key string) {
	m.site.t.Helper()
	m.settings = regexp.MustCompile(`(?m)^(`+key+`):.*\n( .*\n)*`).ReplaceAllString(m.settings, "")
	m.set("")
}

// restart stops the member if it runs, starts it, and waits until it is ready.
func (m *machine) restart() {
	m.site.t.Helper()
	if m.Running() {
		m.Stop(m.site.t)
	}
	m.Restart(m.site.t)
	m.awaitReady()
}

func (m *machine) awaitReady() {
	t := m.site.t
	t.Helper()
	client := m.adminClient()
	defer client.Close()
	clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" is ready", func() bool {
		if m.Ended() {
			t.Fatalf("%s exited before it was ready", m.Name)
		}
		r, err := client.Ready(t.Context())
		return err == nil && r.Status == "ready"
	})
}

// awaitRemoval waits until a removed member has exited, and deletes its data.
func (m *machine) awaitRemoval() {
	t := m.site.t
	t.Helper()
	err := m.WaitExit(t)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 9 {
		t.Fatalf("the removed member %s ends with %v; want exit code 9", m.Name, err)
	}
	deleteData(t, m.Member)
}

func (m *machine) dialAdminSocket(ctx context.Context, _, _ string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(m.DataDir, "admin.sock"))
}

func (m *machine) adminClient() *clustertest.Client {
	return clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{"http://localhost"}, Dial: m.dialAdminSocket})
}
