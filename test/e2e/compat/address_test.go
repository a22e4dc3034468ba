//go:build linux

package compat

import (
	"bufio"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// killAt starts m, and kills it as soon as its log has message.
func killAt(t *testing.T, m *clustertest.Member, message string) {
	t.Helper()
	log, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	m.SetOutput(output)
	m.Restart(t)
	m.SetOutput(nil)
	output.Close()
	log.SetReadDeadline(time.Now().Add(clustertest.WaitTimeout))
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if strings.Contains(lines.Text(), message) {
			m.Kill(t)
			return
		}
	}
	t.Fatalf("%s has not logged %q", m.Name, message)
}

// TestMemberKilledDuringItsChangeOfAddressStartsAgain kills a single member after each step of the change. It then starts at
// the old or the new address, and keeps its hold. The last release opens its data, and joins it.
func TestMemberKilledDuringItsChangeOfAddressStartsAgain(t *testing.T) {
	t.Parallel()
	release := buildtest.Release(t).Binary
	steps := []struct{ name, message string }{
		{"before its checks", "msg=starting"},
		{"with the address in its record", "starting an etcd server"},
		{"as leader", "became leader"},
		{"with the address in its log", "updated member"},
		{"with the address in its database", "member is ready"},
	}
	for _, settings := range []string{"old", "new"} {
		t.Run("with the "+settings+" settings", func(t *testing.T) {
			t.Parallel()
			m := clustertest.NewMember(t, "a")
			m.Restart(t)
			c := clustertest.NewCluster(m)
			c.WaitReady(t, m)
			client := c.Client(clustertest.ClientOptions{})
			defer client.Close()
			held, err := client.Acquire(t.Context(), "job", clustertest.Acquire{TTL: 10 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			check := func(step, binary string) {
				m.SetBinary(binary)
				m.Restart(t)
				c.WaitReady(t, m)
				if list := c.MustRun(t, "member", "list"); !strings.Contains(list, "http://"+m.Peer) {
					t.Errorf("killed %s, the member has not stored %s:\n%s", step, m.Peer, list)
				}
				if now, err := client.KeepAlive(t.Context(), "job", held.Session); err != nil || now.Token != held.Token {
					t.Errorf("killed %s: keepalive = %v, %v; want token %d", step, now, err, held.Token)
				}
			}
			for _, step := range steps {
				m.Stop(t)
				changed := clustertest.NewMember(t, m.Name, "--data-dir", m.DataDir, "--log-level", "debug")
				killAt(t, changed, step.message)
				if settings == "new" {
					m.Peer = changed.Peer
					m.AddFlags("--peer-listen", m.Peer)
				}
				check(step.name, clustertest.Binary(t))
				m.Kill(t)
				check(step.name, release)
			}
			second := clustertest.NewMember(t, "b", "--join", m.Client)
			second.SetBinary(release)
			second.Restart(t)
			c.WaitReady(t, second)
		})
	}
}

// TestUpgradeStopsNoMemberAtAnotherAddress upgrades a member whose peer address differs from the stored one. Its release
// has neither checked nor recorded that address.
func TestUpgradeStopsNoMemberAtAnotherAddress(t *testing.T) {
	t.Parallel()
	c := unpackFixture(t, "0.2.0", lagging).prepareMembers(t)
	m := c.Members[2]
	m.AddFlags("--peer-listen", strings.Replace(m.Peer, ":2380", ":2381", 1), "--initial-cluster=")
	for _, other := range c.Others(m) {
		other.Restart(t)
	}
	for range 2 {
		m.Restart(t)
		c.WaitReady(t, m)
		m.Stop(t)
	}
	if log := m.Log(t); strings.Count(log, "at another peer address") != 1 || !strings.Contains(log, "stored=http://"+m.Peer) {
		t.Errorf("want one warning with the stored address:\n%s", log)
	}
}
