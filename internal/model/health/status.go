package health

// maxLag is the number of unapplied revisions from which a member no longer counts as caught up.
const maxLag = 5000

// A Status is the part of a verdict that the HTTP API uses. Its fields are those of httpapi.Health.
type Status struct {
	Stalled           bool // of the other fields, only Revision is set
	Quorum            bool
	LeaderUnreachable bool
	CaughtUp          bool
	Obstacle          string
	StorageFull       bool
	SlowDisk          bool
	Late              bool // a whole round of Sync is missing, which is too little evidence for a reason
	Revision, Lag     int64
}

// Status returns the member's status. The readings may be newer than the state.
func (s *State) Status(r Readings) Status {
	if s.stalled {
		return Status{Stalled: true, Revision: r.Revision}
	}
	return Status{
		Quorum: r.QuorumAnswers && r.Leader != 0, LeaderUnreachable: r.LeaderSilent, CaughtUp: r.Loaded && r.Lag < maxLag && s.log != behind,
		Obstacle: r.Obstacle, StorageFull: r.StorageFull, SlowDisk: s.disk.sentAway, Revision: r.Revision, Lag: r.Lag,
		Late: s.sinceSync >= missedSync && r.SyncedAt == s.syncedAt && !r.Alone,
	}
}

// Reason returns the member's worst problem, or "", and whether clients can use the member in spite of it.
func (s Status) Reason() (reason string, ready bool) {
	switch {
	case s.Stalled:
		return "stalled", false
	case !s.Quorum:
		return "no_quorum", false
	case s.LeaderUnreachable:
		return "leader_unreachable", false
	case s.Obstacle != "":
		return "old_cluster", false
	case !s.CaughtUp:
		return "not_caught_up", false
	case s.StorageFull:
		return "storage_full", true
	case s.SlowDisk:
		return "slow_disk", true
	}
	return "", true
}
