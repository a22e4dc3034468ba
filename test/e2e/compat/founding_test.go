//go:build linux

package compat

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestReleaseFoundsAClusterWithThisVersion starts two founders of this version and one of the last release.
func TestReleaseFoundsAClusterWithThisVersion(t *testing.T) {
	t.Parallel()
	c := clustertest.NewCluster(clustertest.NewMember(t, "old"), clustertest.NewMember(t, "a"), clustertest.NewMember(t, "b"))
	c.Members[0].SetBinary(buildtest.Release(t).Binary)
	var founders []string
	for _, m := range c.Members {
		founders = append(founders, m.Name+"="+m.Peer)
	}
	for _, m := range c.Members {
		m.AddFlags("--initial-cluster", strings.Join(founders, ","))
		m.Restart(t)
	}
	c.WaitReady(t, c.Members...)
	for _, m := range c.Members {
		c.MustRun(t, "lock", "job", "--endpoints", m.URL(), "--", "true")
	}
}
