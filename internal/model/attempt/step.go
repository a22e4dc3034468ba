// Package attempt has the decisions of an acquire and of a release, for locks, elections, semaphores and double
// barriers. [Acquire], [Release] and [JointRelease] are state machines without I/O: they read a member's tree, and name
// the next request to the leader or the answer to the client. Package acquire runs them, and a simulation tests them.
//
// An attempt is one arrival of a request at a member. A client that repeats a request makes several attempts. They can
// reach the log in any order, and any member's tree can be old. So each request to the leader carries the conditions
// under which it is right, and the leader checks them.
//
// The invariant: a hold that an attempt has returned ends only by a release, a forced release, a deletion of its znode
// or the end of its session. docs/adr/0015 explains the rules.
package attempt

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// A Step is what a machine does next: it sends operations, or has reached a state.
type Step struct {
	State   State
	Session znode.SessionID // of the request to the leader; 0: none
	Ops     []znode.Op      // not empty: send them, and pass their outcome to the machine when the tree shows it
}

// A State is the kind of a [Step].
type State uint8

// The states with operations.
const (
	Submit  State = iota + 1 // the request that joins the queue; it counts as a keepalive
	Write                    // another request with the client's rights and connection
	CleanUp                  // a request that must not depend on the client's rights or connection
)

// The states without operations.
const (
	Sync       State = iota + CleanUp + 1 // the tree may be old: let it catch up, and call [Release.Synced]
	Waiting                               // the request waits in a queue: call Next again when that may have changed
	Granted                               // the client may be given its hold
	Refused                               // the time is up, and no attempt is left that could get a hold
	Uncertain                             // the time is up, but another attempt may get the hold
	Rejected                              // the leader has rejected the request
	Gone                                  // the request's znode does not exist, or no longer
	OtherMode                             // an earlier attempt has asked for another mode of the lock
	OtherOwner                            // a request without a session has the request id of another owner's request
	TooDeep                               // a reentrant hold has too many acquires
	Done                                  // the release has happened, or the clean-up is complete
	Separately                            // a [JointRelease] has released nothing: run each of its parts
)
