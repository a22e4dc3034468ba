// Package rule lists the safety rules of replication, sessions and requests. The simulations in packages
// internal/store/replication and internal/model/attempt disable one rule at a time, or two that prevent the same failure, and must
// then find that failure, such as two holders of one lock. In production, all rules are in force.
//
// See docs/adr/0005-a-simulation-tests-each-protocol-rule.md.
package rule

// A Rule is one rule of the protocol.
//
//   - A takeover is the commit with which a leader begins its epoch, its time as leader. Then the leader serves: it
//     evaluates requests against its tree of znodes, and commits them in batches, one etcd transaction each.
//   - Streams are forwarding streams, not the clients' WebSockets. Over them, members send requests and
//     keepalives to the leader.
//   - The leader confirms a keepalive when a batch or a read index has proved that no other leader had taken
//     over before the keepalive arrived.
//   - An incarnation is a number that identifies one run of a member.
type Rule uint8

// The rules.
const (
	// Batches and takeovers.
	GuardBatches               Rule = iota // a batch commits only if no other leader has written since this leader's last write
	RememberGuard                          // the leader remembers the revision of its last write, and does not read it from its tree
	KeepUnknownOutcomes                    // a timeout or a cancelled context does not mean "not committed"
	CommitRejections                       // the leader rejects a request only after the request's batch is committed
	LogRejections                          // rejections are in the log, and are not sent over the stream
	TakeOverWheneverNeeded                 // a leader takes over whenever the epoch is not its own, not only when it gains leadership
	ServeAfterApply                        // the leader serves only after its tree has applied its epoch
	ServeInNewEpoch                        // the leader does not serve in an epoch of its earlier leadership
	GuardTakeovers                         // a takeover commits only if the previous leader has not written since the tree was read
	DropQueueAtTakeover                    // a takeover drops the queued requests, which their members send again
	EvaluateAfterPreviousBatch             // a batch is evaluated on top of the previous one if the tree does not show that one yet
	RequeueAtHead                          // requests of a batch that did not commit return to the head of the queue
	CloseSeesOwnBatch                      // closing a session also deletes the ephemerals that the same batch has created
	RejectEndedSessions                    // a session cannot be used after its end is in the log
	CheckOwner                             // the leader rejects requests that arrive over a session's earlier connections
	ResendOnlyFromMember                   // only the member that received a request sends it again, never the leader
	CheckSemaphores                        // a takeover checks all semaphores with waiters for permits to grant

	// The table, a copy of the tree in etcd's keys, and the checkpoints that update it.
	LoadWholeCheckpoint        // a member ignores the values of an unfinished checkpoint
	KeepLog                    // compaction keeps the batches that the table does not contain yet
	FinishCheckpointLast       // a checkpoint counts as complete only after its last value is written
	GuardCheckpoints           // a checkpoint fails if another leader has taken over
	GuardCheckpointProgress    // a checkpoint's transaction commits only directly after the previous one, and so at most once
	RepeatUnfinishedCheckpoint // a checkpoint also writes the keys of an earlier, unfinished one

	// Forwarding.
	AcceptStreamsWhileServing  // the leader accepts streams only while it serves
	AcceptStreamsAfterInflight // the leader accepts a member's new stream only when no request of that member is in flight
	IgnoreOldStreams           // the leader ignores messages from a member's older streams
	DropOldRequests            // the leader drops queued requests from a member's older streams
	NewIncarnation             // each run of a member has a new incarnation
	ResendAfterCatchUp         // a member sends requests again only after its tree has caught up with the leader's
	AnswerAfterApply           // a member answers only when its tree has reached the answer's revision

	// Keepalives and deadlines.
	CheckEpoch                 // after the read index, the epoch must still be the leader's
	ConfirmKeepAlives          // a keepalive is answered only when a batch or a read index has confirmed it
	ConfirmByLaterReadIndex    // a read index confirms only the keepalives that arrived before it started
	ConfirmAfterApply          // a read index confirms keepalives only when the leader's tree has reached it
	ConfirmOnlyByLeader        // a member never takes a batch in the log as the confirmation of its keepalives
	ConfirmByLaterBatch        // a batch confirms only the keepalives that arrived before it was proposed
	ResetKeepAlives            // a takeover sets the times of the last keepalives to now
	ResetKeepAlivesAfterCommit // a takeover sets those times only after its epoch is committed
	ForgetClosingMarks         // a takeover forgets which sessions are closing, because their close may never be committed
	ForgetUnconfirmed          // a takeover forgets unconfirmed keepalives
	ForgetCloses               // a takeover does not repeat a session's close whose outcome is unknown
	IgnoreClosingSessions      // the leader ignores keepalives of a closing session
	ReportExpiryAfterCommit    // a client learns that its session expired only after the close is committed
	UseNewTTL                  // a deadline uses the TTL in the tree, not the one at the last keepalive
	TrackSessionsInOrder       // the leader sets and removes deadlines in the order in which the log opens and closes sessions
	RenewReopenedSessions      // a session that is opened again does not inherit the deadline of the closed one
	OnlyRaiseTTL               // while a session stays attached to its connection, its TTL can only grow
	AddGrace                   // a session expires only after its TTL and a grace period for late messages

	// Answers to clients.
	HoldReplies           // a member writes ZooKeeper replies only while the session's last confirmed keepalive is recent
	HoldEvents            // the same for ZooKeeper watch events
	CountAgeFromSending   // the age of a keepalive counts from its sending, not from the arrival of its confirmation
	CountTTLFromSending   // a client counts its TTL from the sending of the keepalive, not from the answer
	ReadClockAfterArrival // the leader reads its clock after a keepalive has arrived

	// Attempts of requests, in all storage formats. Package attempt has the simulation of these and the next rules.
	RefuseAfterRemoval   // a member refuses a request only after the removal of its waiter is committed
	JoinBeforeAnswer     // an attempt returns a hold only if the log shows that it uses the hold's znode
	ChooseAgain          // a release whose znode has changed or is gone selects again
	KeepOtherHolds       // the leader closes a one-shot session for a request only if the session has no other znode
	CompareOwners        // a request without a session does not use the znode of another owner's request with its id
	JoinWithOtherTickets // a wait relies on its ticket only if an enqueue or a wait has returned that
	RespectWaits         // an attempt without a request id does not remove a znode that a ticket's wait uses

	// The attempts that the leader records.
	WithdrawOwnAttempt    // a caller that has gone removes only its own attempt, and the znode only with the last one
	GrantBeatsTimeout     // a request whose time is up is removed only while it waits
	MarkUnknownAttempts   // a znode that attempts without ids have used stays when a known attempt is withdrawn
	RejectEndedRequests   // a numbered attempt does not begin a request again that has ended
	RememberHandOvers     // a hand-over ends the leader's request, as a release does
	WaitStandsForRequest  // a wait that writes a znode counts as a repetition of its numbered request
	EndOnlyWithoutZnode   // a refusal ends a request only if no other attempt has begun it meanwhile
	RejectPartialRequests // a request for several locks does not wait for a lock that it has lost or released
)

// A Set says which rules are in force. In the zero Set, all are.
type Set struct{ off [2]uint64 }

// All is the Set for production.
var All Set

// Without returns a copy of s in which these rules are disabled, too. Only the simulation uses it.
func (s Set) Without(rules ...Rule) Set {
	for _, r := range rules {
		s.off[r/64] |= 1 << (r % 64)
	}
	return s
}

// On reports whether a rule is in force.
func (s Set) On(r Rule) bool { return s.off[r/64]&(1<<(r%64)) == 0 }

// Off reports whether the simulation has disabled a rule.
func (s Set) Off(r Rule) bool { return !s.On(r) }
