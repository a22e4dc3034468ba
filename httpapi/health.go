package httpapi

import (
	"net/http"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
)

// Health is the state of this member. The zero Health is that of a member that has just started.
type Health struct {
	Quorum            bool   // the quorum has responded recently
	CaughtUp          bool   // this member's copy of the data is recent enough to serve reads
	Obstacle          string // why the cluster is too old for this member to begin serving; empty: it is not
	StorageFull       bool   // the disk is nearly full, or the database too large: while this member leads, creates are rejected
	SlowDisk          bool   // this member has given leadership to one with a faster disk, and its own is still slow
	Late              bool   // this member has not confirmed for a second that its copy of the data is current
	LeaderUnreachable bool   // the quorum's leader does not respond, so this member can only serve reads
	Stalled           bool   // this member makes no progress; of the other fields, only Member and Revision are set
	Member            string // name of this member
	Leader            string // name of the quorum's leader; empty: unknown
	Revision          int64  // last revision of the quorum's log that this member has applied
	Lag               int64  // number of known revisions that are not applied yet
}

// reason returns the member's worst problem, or "", and whether clients can use the member in spite of it.
func (h *Health) reason() (reason string, ready bool) {
	return health.Status{
		Stalled: h.Stalled, Quorum: h.Quorum, LeaderUnreachable: h.LeaderUnreachable, CaughtUp: h.CaughtUp,
		Obstacle: h.Obstacle, StorageFull: h.StorageFull, SlowDisk: h.SlowDisk,
	}.Reason()
}

// healthz succeeds as long as the process can respond. It ignores problems that a restart would not solve,
// so that supervisors do not kill the member for them.
func (c *call) healthz() error {
	revision := c.api.cfg.Revision()
	return c.sendJSON(struct {
		Status   string `json:"status"`
		Revision int64  `json:"revision"`
	}{"alive", revision}, revision)
}

type readinessBody struct {
	Status      string `json:"status"`
	Reason      string `json:"reason,omitempty"`
	Quorum      bool   `json:"quorum"`
	CaughtUp    bool   `json:"caught_up"`
	StorageFull bool   `json:"storage_full"`
	Member      string `json:"member,omitempty"`
	Leader      string `json:"leader,omitempty"`
	Cluster     string `json:"cluster,omitempty"`
	Lag         int64  `json:"lag"`
	Fix         string `json:"fix,omitempty"`
	Revision    int64  `json:"revision"`
}

func (c *call) readyz() error {
	h := c.api.cfg.Health()
	reason, ready := h.reason()
	if c.api.shutdownAnnounced.Load() || c.api.shutdown.Err() != nil {
		reason, ready = "shutting_down", false
	}
	status, state := http.StatusOK, "ready"
	switch {
	case !ready:
		status, state = http.StatusServiceUnavailable, "unavailable"
		c.w.Header()["Retry-After"] = retryAfter
	case reason != "":
		state = "degraded"
	}
	body := readinessBody{
		Status: state, Reason: reason, Quorum: h.Quorum, CaughtUp: h.CaughtUp, StorageFull: h.StorageFull,
		Member: h.Member, Leader: h.Leader, Lag: h.Lag, Fix: h.Obstacle, Revision: h.Revision,
	}
	if !h.Stalled { // the tree has the id, and may be locked
		body.Cluster = c.api.cfg.Cluster()
	}
	return c.reply(status, body, h.Revision)
}
