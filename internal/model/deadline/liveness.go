package deadline

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Liveness describes a session's keepalives at one moment. Members send it to each other as JSON.
type Liveness struct {
	// Silent is the age of the last keepalive. With Inherited, it is the time since the takeover.
	Silent time.Duration `json:"silent"`
	// Inherited reports that no keepalive has arrived since the takeover, so the last one is older than Silent.
	Inherited bool `json:"inherited,omitempty"`
	// ExpiresIn is the rest of the TTL, without the [Grace]. A takeover or a pause of the leader extends it.
	ExpiresIn time.Duration `json:"expires_in"`
}

// Liveness describes a session's keepalives. It returns false if the session is unknown.
func (d *Set) Liveness(id znode.SessionID, now time.Duration) (Liveness, bool) {
	e := d.sessions[id]
	if e == nil {
		return Liveness{}, false
	}
	return Liveness{Silent: max(now-e.heard, 0), Inherited: e.inherited, ExpiresIn: max(e.lastKeepAlive+e.ttl-now, 0)}, true
}

// Extend gives a session a new TTL like [Set.KeepAlive], although its client has sent nothing.
func (d *Set) Extend(id znode.SessionID, now time.Duration) {
	if e := d.sessions[id]; e != nil {
		heard, inherited := e.heard, e.inherited
		d.KeepAlive(id, now)
		e.heard, e.inherited = heard, inherited
	}
}
