package lock

import (
	"bytes"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A standby waits to take over from another replica, perhaps for weeks. Its program works meanwhile and releases its other
// locks, so the search for deadlocks does not count the program as blocked.

// campaignsAsStandby reports whether a campaign with the data c comes from a library or a sidecar, in the mode that they
// choose for threads that share an actor. The member marks such a campaign itself: with metadata from the client, ZooKeeper
// clients would read JSON instead of the candidate's value.
func (r *Request) campaignsAsStandby(c *contenderData) bool {
	return r.Deadlock == DeadlockReport && (c.Sidecar || znode.ParseProtocol(r.Protocol) == znode.Stream)
}

// isStandby reports whether the waiter n is a standby.
func isStandby(t *znode.Tree, n *znode.Node) bool {
	if attempt.IsObject(n.Data()) {
		// No text in the data can match, because JSON escapes its quotation marks.
		return bytes.Contains(n.Data(), []byte(`,"standby":true`)) && !isFromZooKeeper(t, n) || lastsForApplication(t, n)
	}
	// A candidate's bare value has no room for a mark. Without an owner, the libraries campaign in mode report.
	s, ok := t.Session(n.Owner())
	return ok && s.Protocol == znode.Stream
}

// lastsForApplication reports whether a contender has the metadata of package lifetime.
func lastsForApplication(t *znode.Tree, n *znode.Node) bool {
	if !lifetime.MayBeIn(n.Data()) {
		return false // most locks need no JSON parser
	}
	return lifetime.IsApplication(decodeContenderData(attempt.OwnData(t, n)).Metadata)
}
