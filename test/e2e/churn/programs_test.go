//go:build linux

package churn

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A round uses new locks below name, and name as their owner. Meanwhile, another session holds the lock name/busy.
type round func(ctx context.Context, name string) error

// A program is a process under test.
type program struct {
	name   string
	margin int // bytes by which its live heap may grow
	round  round
	heap   func() int // collects its garbage, and returns its live heap in bytes
}

func startPrograms(t *testing.T) (member api, programs []program) {
	t.Helper()
	lockkeeper, goDriver := build(t)
	reports := "CHURN_REPORTS=" + t.ArtifactDir()
	drivertest.TypeScript(t, "clients/typescript") // builds the client
	// The JVM's collector must keep neither soft references nor dead objects.
	java := drivertest.Java(t, "testdata/Driver.java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-Dzookeeper.sasl.client=false",
		"-XX:SoftRefLRUPolicyMSPerMB=0", "-XX:MarkSweepDeadRatio=0")
	python := childtest.Python(t)

	m := clustertest.Start(t, 1, clustertest.Options{
		Binary: lockkeeper, Env: []string{reports},
		Flags: []string{
			"--zookeeper-container-check-interval=200ms", "--min-ttl=40s", "--request-timeout=24s", "--audit-file=/dev/null",
			"--max-name-bytes=4096", "--max-text-bytes=4096",
		},
	}).Members[0]
	member = newAPI(t, m.URL())
	sidecar, sidecarPID := startSidecar(t, m, "env", reports, lockkeeper, "sidecar",
		"--max-holds=16", "--ttl=2m", "--retry-timeout=2m", "--log-level=error")
	start := func(command ...string) driver {
		return driver{t, childtest.Start(t, exec.CommandContext(t.Context(), command[0], command[1:]...)), member}
	}
	g := start("env", reports, goDriver, m.URL(), t.TempDir())
	p := start(python, "testdata/driver.py", m.URL())
	n := start("node", "--expose-gc", "--no-opt", "--no-sparkplug", "--no-flush-bytecode", "testdata/driver.mjs", m.URL())
	j := start(append(java, m.ZooKeeper)...)
	return member, []program{
		{"member", memberMargin, restRound(member, member), memberHeap(t, member, m.PID())},
		{"sidecar", margin, restRound(sidecar, member), probe(t, sidecarPID, "sidecar")},
		{"go", margin, g.round, probe(t, g.child.Cmd.Process.Pid, "go")},
		{"python", margin, p.round, p.heap},
		{"typescript", nodeMargin, n.round, n.heap},
		{"java", margin, j.round, j.heap},
	}
}

// probe returns the heap function of a process that has testdata/probe.go. The function also writes the artifact name.pprof.
func probe(t *testing.T, pid int, name string) func() int {
	t.Helper()
	path := filepath.Join(t.ArtifactDir(), strconv.Itoa(pid))
	return func() int {
		writeFile(t, path, "")
		if err := syscall.Kill(pid, syscall.SIGWINCH); err != nil {
			t.Fatal(err)
		}
		poll.Require(t, brief, poll.Timeout, name+" reports its heap", func() bool {
			text, _ := os.ReadFile(path)
			return bytes.HasSuffix(text, []byte("\n"))
		})
		if err := os.Rename(path+".pprof", filepath.Join(t.ArtifactDir(), name+".pprof")); err != nil {
			t.Fatal(err)
		}
		return number(t, find(t, path, `(\d+)`))
	}
}

// memberHeap is probe for a member. Etcd trims its log in memory every 100 entries, so small writes first replace the large ones.
func memberHeap(t *testing.T, member api, pid int) func() int {
	t.Helper()
	heap := probe(t, pid, "member")
	return func() int {
		s := script{api: member, ctx: t.Context()}
		for range 120 {
			s.do(http.MethodPut, "data/filler", nil)
		}
		if s.err != nil {
			t.Fatal(s.err)
		}
		return heap()
	}
}

// A driver is a program in testdata that uses a client library.
type driver struct {
	t      *testing.T
	child  *childtest.Child
	member api
}

func (d driver) round(ctx context.Context, name string) error {
	d.child.Send(d.t, name)
	if err := d.expect("held"); err != nil {
		return err
	}
	if err := force(ctx, d.member, name); err != nil {
		return err
	}
	return d.expect("done")
}

func (d driver) expect(want string) error {
	select {
	case got := <-d.child.Messages:
		if got == want {
			return nil
		}
	case <-time.After(poll.Timeout):
	}
	return fmt.Errorf("the driver has not written %q", want)
}

func (d driver) heap() (size int) {
	d.child.Send(d.t, "heap")
	d.child.Scan(d.t, "%d", &size)
	return size
}
