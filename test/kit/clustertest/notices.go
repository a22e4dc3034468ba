//go:build linux

package clustertest

import (
	"context"
	"testing"
	"time"
)

// A Notice is trouble that a member reports.
type Notice struct {
	Kind    string    `json:"kind"`
	Member  string    `json:"member"`
	Since   time.Time `json:"since"`
	Ended   time.Time `json:"ended"` // zero: still active
	Session string    `json:"session"`
	Owner   string    `json:"owner"`
	Names   []string  `json:"names"`
	Cause   string    `json:"cause"`
	Text    string    `json:"text"`
	Fix     string    `json:"fix"`
}

// Notices returns the notices of the whole cluster as m reports them, or nil if it does not answer.
func (c *Cluster) Notices(tb testing.TB, m *Member) []Notice {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), statusTimeout)
	defer cancel()
	var list struct{ Notices []Notice }
	if _, err := getJSON(ctx, c.http, m.URL()+"/v1/notices", &list); err != nil {
		return nil
	}
	return list.Notices
}
