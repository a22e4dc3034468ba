//go:build linux

package operations

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// contenderTTL outlasts every wait of the test. So a waiter that gets the lock proves that the holder's release has reached
// the cluster, and that both clients have reconnected.
const contenderTTL = "5m"

// A contender is a client's process. It waits for a lock, sends "held TOKEN", and holds the lock until its input ends. It
// exits with 0 only if it has kept the lock until its release.
type contender struct {
	*childtest.Child
	sidecar *childtest.Child // nil: it has none
}

// A starter starts a contender on a machine. env has the client's settings, and the lock's name in LOCK.
type starter func(m *machine, env []string) contender

func (m *machine) startChild(env []string, args ...string) *childtest.Child {
	return childtest.Start(m.site.t, m.command(context.Background(), env, args...))
}

func startLockCommand(m *machine, env []string) contender {
	const script = `exec lockkeeper lock "$LOCK" --ttl ` + contenderTTL + ` --timeout 1m -- sh -c 'echo "says held $LOCKKEEPER_TOKEN"; cat'`
	return contender{Child: m.startChild(env, "sh", "-c", script)}
}

func startSidecarApplication(m *machine, env []string) contender {
	return startApplicationBeside("lockkeeper", m, env)
}

// startApplicationBeside starts the application with a sidecar of this binary.
func startApplicationBeside(binary string, m *machine, env []string) contender {
	t := m.site.t
	socket := filepath.Join(t.TempDir(), "sidecar.sock")
	sidecar := m.startChild(env, binary, "sidecar", "--app-always", "--log-level", "warn",
		"--ttl", contenderTTL, "--listen", "unix:"+socket)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the sidecar listens", func() bool {
		_, err := os.Stat(socket)
		return err == nil
	})
	application := m.startChild(env, "setsid", "sh", m.site.testdata("sidecar_contender.sh"), socket)
	t.Cleanup(func() {
		select {
		case <-application.Done:
		default: // the test has failed; a waiting curl would keep the script's output open
			_ = syscall.Kill(-application.Cmd.Process.Pid, syscall.SIGKILL)
		}
	})
	return contender{application, sidecar}
}

func startPythonProgram(m *machine, env []string) contender {
	return contender{Child: m.startChild(env, childtest.Python(m.site.t), m.site.testdata("python_contender.py"))}
}

func startKazooProgram(m *machine, env []string) contender {
	return contender{Child: m.startChild(env, childtest.KazooPython(m.site.t), m.site.testdata("kazoo_contender.py"))}
}

func (s *site) testdata(name string) string {
	path, err := filepath.Abs(filepath.Join("testdata", name))
	if err != nil {
		s.t.Fatal(err)
	}
	return path
}

// A pair is the holder of a lock and a waiter behind it. Both are clients of one kind on the machine of a.
type pair struct {
	site           *site
	lock           string
	start          starter
	env            []string // the settings of the next contender
	holder, waiter contender
	token          int64 // of the holder
}

func (s *site) startPair(lock string, start starter, env ...string) *pair {
	s.t.Helper()
	p := &pair{site: s, lock: lock, start: start, env: append([]string{"LOCK=" + lock}, env...)}
	p.waiter = start(s.a, p.env)
	p.awaitGrant()
	p.startWaiter()
	return p
}

func (p *pair) startWaiter() {
	p.site.t.Helper()
	p.waiter = p.start(p.site.a, p.env)
	p.check("the start of a waiter")
}

// awaitGrant waits until the waiter has become the holder, with a higher token.
func (p *pair) awaitGrant() {
	t := p.site.t
	t.Helper()
	before := p.token
	p.holder, p.waiter = p.waiter, contender{}
	p.holder.Scan(t, "held %d", &p.token)
	if p.token <= before {
		t.Fatalf("%s is granted with token %d after token %d", p.lock, p.token, before)
	}
}

// release ends the holder, which must not have lost the lock.
func (p *pair) release() {
	t := p.site.t
	t.Helper()
	p.holder.Release(t)
	p.holder.Wait(t)
	if sidecar := p.holder.sidecar; sidecar != nil {
		sidecar.Signal(t, syscall.SIGTERM)
		sidecar.Wait(t)
	}
	if t.Failed() {
		t.Fatalf("the holder of %s has not released it", p.lock)
	}
}

// restartWith changes some settings, and restarts both clients. Each does so when it has held and released the lock.
func (p *pair) restartWith(env ...string) {
	p.site.t.Helper()
	p.env = slices.Concat(p.env, env) // the last value of a variable counts
	for range 2 {
		p.release()
		p.awaitGrant()
		p.startWaiter()
	}
}

// finish lets both clients hold and release the lock.
func (p *pair) finish() {
	p.site.t.Helper()
	p.release()
	p.awaitGrant()
	p.release()
}

// check waits until the lock has a waiter. The holder must still have the lock, with the same token.
func (p *pair) check(after string) {
	t := p.site.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	clustertest.Eventually(t, clustertest.WaitTimeout, p.lock+" has a waiter after "+after, func() bool {
		for role, c := range map[string]contender{"holder": p.holder, "waiter": p.waiter} {
			select {
			case message, running := <-c.Messages:
				if !running {
					message = "nothing, and has ended"
				}
				t.Fatalf("after %s, the %s of %s reports %s", after, role, p.lock, message)
			default:
			}
		}
		q, err := p.site.observer.Queue(ctx, p.lock)
		if err != nil || q.Holder == nil || q.Holder.Token != p.token {
			t.Fatalf("after %s, %s has the holder %+v, %v; want token %d", after, p.lock, q.Holder, err, p.token)
		}
		return len(q.Waiters) == 1
	})
}

// endpoints returns the setting that gives a client these comma-separated addresses.
func endpoints(list string) string { return "LOCKKEEPER_ENDPOINTS=" + list }

// zooKeeperHosts is like endpoints for kazoo, which uses another port at the same hosts.
func zooKeeperHosts(list, port string) string {
	return "ZOOKEEPER_HOSTS=" + strings.ReplaceAll(list, ":7070", ":"+port)
}
