//go:build linux

package clustertest

import (
	"strings"
	"testing"
)

// Restore creates the data directories of all members from a snapshot, starts the members, and waits until they are
// ready. The members must be new ones from [NewMember].
func (c *Cluster) Restore(tb testing.TB, snapshot string, flags ...string) {
	tb.Helper()
	var founders []string
	for _, m := range c.Members {
		founders = append(founders, m.Name+"=http://"+m.Peer)
	}
	for _, m := range c.Members {
		c.MustRun(tb, append([]string{
			"snapshot", "restore", snapshot, "--name", m.Name, "--data-dir", m.DataDir,
			"--peer-listen", m.Peer, "--initial-cluster", strings.Join(founders, ","),
		}, flags...)...)
	}
	for _, m := range c.Members {
		m.Restart(tb)
	}
	c.WaitReady(tb, c.Members...)
}
