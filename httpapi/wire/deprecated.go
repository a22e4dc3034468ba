package wire

// Deprecated: Use [HasLeader], [NoLeader] and [LeaderUnknown].
const (
	Leads      = HasLeader
	NobodyDoes = NoLeader
	NotKnown   = LeaderUnknown
)

// Deprecated: Use [CloseGoingAway].
const CloseGoing = CloseGoingAway

// Deprecated: [MaxNames] limits every list of texts, and is higher.
const MaxEndpoints = 1 << 10

// Deprecated: New versions add causes. docs/stream.md lists the values of [Frame.Cause].
const (
	CauseExpired = "expired"
	CauseClosed  = "closed"
	CauseForced  = "forced"
	CauseDeleted = "deleted"
	CauseUnknown = "unknown"
)

// Deprecated: New versions add kinds of events. docs/http-api-reference.md lists the values of [Frame.Event].
const (
	EventAcquired = "acquired"
	EventReleased = "released"
	EventLost     = "lost"
	EventWaiting  = "waiting"
	EventLeft     = "left"
	EventDeadlock = "deadlock"
)
