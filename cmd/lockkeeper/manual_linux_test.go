package main

import (
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
)

// Alert rules, charts and clients stay in use after an upgrade of the members.
func TestSystemManualHasTheTopicsThatReleasesName(t *testing.T) {
	m := readManual(t)
	releases := []string{
		buildtest.First, buildtest.Second, buildtest.Third, buildtest.Fourth, buildtest.Fifth, buildtest.Sixth, buildtest.Last,
	}
	for _, commit := range slices.Compact(releases) {
		t.Run(commit[:7], func(t *testing.T) { openTopics(t, m, namedTopics(t, buildtest.Tree(t, commit))) })
	}
}
