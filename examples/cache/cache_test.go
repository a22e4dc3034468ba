//go:build linux

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// A client that is stopped during its query keeps the lock for the grace, and then releases it.
func TestCacheKeepsItsLockForTheGraceAtSIGTERM(t *testing.T) {
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
	program := exampletest.Program("LOCKKEEPER_ENDPOINTS="+cluster.Members[0].URL(), "REDIS_URL="+exampletest.Redis(t))
	p := exampletest.Start(t, "client", program)
	p.WaitFor(t, "rebuilding")
	stopped := time.Now()
	p.Terminate(t)
	cluster.MustRun(t, "lock", "cache/report", "--", "true")
	if idle := time.Since(stopped); idle < 5*time.Second {
		t.Errorf("the next holder had the lock after %v; want the grace of 5s", idle)
	}
	p.Wait(t)
}

// TestCache starts three clients. One builds the value, for which the others wait. When it has expired, the client
// that rebuilds it is paused. The others get the old value until one of them has rebuilt it. Redis refuses the
// value of the paused client. Without the lock service, the clients still get the old value.
func TestCache(t *testing.T) {
	redis := exampletest.Redis(t)
	member := exampletest.Member(t)
	var clients []*exampletest.Process
	for _, name := range []string{"client a", "client b", "client c"} {
		clients = append(clients, exampletest.Start(t, name, exampletest.Program("LOCKKEEPER_ENDPOINTS="+member.URL(), "REDIS_URL="+redis)))
	}
	var first string
	for _, p := range clients {
		value := p.WaitFor(t, "the report is (from .*)")
		if first == "" {
			first = value
		}
		if value != first {
			t.Errorf("the clients got %q and %q; want one value", first, value)
		}
	}

	var paused *exampletest.Process
	clustertest.Eventually(t, clustertest.WaitTimeout, "a client rebuilds the expired value", func() bool {
		for _, p := range clients {
			if output := p.Output(); strings.LastIndex(output, "rebuilding") > strings.LastIndex(output, "the report") {
				paused = p
			}
		}
		return paused != nil
	})
	paused.Pause(t)
	builds := 0
	for _, p := range clients {
		builds += strings.Count(p.Output(), "rebuilding")
	}
	if builds != 2 {
		t.Errorf("the clients have built the value %d times; want 2", builds)
	}
	for _, p := range clients {
		if p == paused {
			continue
		}
		p.WaitFor(t, "the report is "+first)
		for p.WaitFor(t, "the report is (from .*)") == first {
			// The old value is returned until the new one is built.
		}
	}
	paused.Resume(t)
	paused.WaitFor(t, `Redis refused token \d+`)

	member.Kill(t)
	for range 10 { // longer than a value is fresh
		clients[0].WaitFor(t, "the report is from")
	}
}
