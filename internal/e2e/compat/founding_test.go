//go:build linux

package compat

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestReleaseFoundsAClusterWithThisVersion starts two founders of this version and one of a release. All three must
// read the storage format that the first leader chooses.
func TestReleaseFoundsAClusterWithThisVersion(t *testing.T) {
	forReleases(t, allReleases[1:], func(t *testing.T, r *buildtest.Version) {
		c := clustertest.NewCluster(clustertest.NewMember(t, "old"), clustertest.NewMember(t, "a"), clustertest.NewMember(t, "b"))
		c.Members[0].SetBinary(r.Binary)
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
	})
}
