//go:build linux

// Package languages tests programs in several languages that take a lock.
package languages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const ttl = 10 * time.Second // of all programs

func TestMain(m *testing.M) { clustertest.Main(m) }

func buildGo(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "zookeeper")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, "./zookeeper").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return program
}

// TestLanguages gives each language a lock of its own. Its first holder, in that language, is paused until its
// session has expired. The second, in the next language, is killed. The third, again in that language, outlives
// a restart of the member, and writes. Then the first continues, and its write is refused.
func TestLanguages(t *testing.T) {
	skiptest.RequirePrograms(t, "curl", "python3", "node")
	exampletest.InstallNodePackages(t)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	member, bin := cluster.Members[0], t.TempDir()
	if err := os.Symlink(clustertest.Binary(t), filepath.Join(bin, "lockkeeper")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	languages := []struct {
		name    string
		command []string
	}{
		{"shell", []string{"./lock.sh"}},
		{"Python", []string{childtest.Python(t), "lock.py"}},
		{"JavaScript", []string{"node", "lock.mjs"}},
		{"Go", []string{buildGo(t)}},
		{"Java", childtest.Java(t, "CuratorLock.java")},
	}
	lock := func(i int) string { return fmt.Sprintf("orders/%d", i) }
	// startHolders starts a program for each lock, and waits until each holds its lock.
	startHolders := func(shift int) (holders []*exampletest.Process, tokens []int) {
		for i := range languages {
			l := languages[(i+shift)%len(languages)]
			cmd := exampletest.Command(l.command[0], l.command[1:]...)
			cmd.Args = append(cmd.Args, member.URL(), lock(i))
			if l.name == "Go" || l.name == "Java" {
				cmd.Args = append(cmd.Args, member.ZooKeeper)
			}
			holders = append(holders, exampletest.Start(t, l.name, cmd))
		}
		for _, p := range holders {
			token, err := strconv.Atoi(p.WaitFor(t, `token (\d+): press Enter`))
			if err != nil {
				t.Fatal(err)
			}
			tokens = append(tokens, token)
		}
		return holders, tokens
	}

	paused, first := startHolders(0)
	for _, p := range paused {
		p.Pause(t)
	}
	killed, second := startHolders(1)
	for _, p := range killed {
		p.Kill(t)
	}
	writers, third := startHolders(0)
	member.Kill(t)
	member.Restart(t)
	cluster.WaitReady(t, member)
	clustertest.Sleep(t, ttl+2*time.Second) // a program that has not reconnected loses its lock
	for i, l := range languages {
		if first[i] >= second[i] || second[i] >= third[i] {
			t.Errorf("%s: the tokens are %d, %d and %d; want growing ones", l.name, first[i], second[i], third[i])
		}
		writers[i].PressEnter()
		if code := writers[i].Wait(t); code != 0 {
			t.Errorf("%s: the holder exits with %d", l.name, code)
		}
		paused[i].PressEnter()
		paused[i].Resume(t)
		if code := paused[i].Wait(t); code == 0 {
			t.Errorf("%s: the former holder reports success", l.name)
		}
		if got, want := member.Get(t, "/v1/data/results/"+lock(i)), fmt.Sprintf("%s, token %d", l.name, third[i]); got != want {
			t.Errorf("%s: the value is %q; want %q", l.name, got, want)
		}
	}
}
