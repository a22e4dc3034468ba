// Package operation has the rules of each operation that clients can request, so that REST and streams apply the
// same ones. Routes that only REST has, such as those for members and accounts, have their rules in package httpapi.
//
// Programs may not import this package, because its exported names change freely.
package operation

import (
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Rules say who may request an operation, and how the member treats the request.
type Rules struct {
	Needs    znode.Role // lowest role that may request it
	Priority bool       // it releases something or keeps it alive, so it may use the reserved slots for requests in progress
	Renews   bool       // a session expires without it, so other requests never keep it out; it also has Priority
	Action   string     // its name in the audit log; empty: only a client that lacks the right gets an entry
}

// Sessions and streams.
var (
	Hello         = Rules{Needs: znode.Viewer, Priority: true, Renews: true}
	OpenSession   = Rules{Needs: znode.User}
	AttachSession = Rules{Needs: znode.User, Priority: true, Renews: true}
	CloseSession  = Rules{Needs: znode.User, Priority: true, Action: access.CloseSession}
	KeepAlive     = Rules{Needs: znode.User, Priority: true, Renews: true}   // of a session or a hold, over REST
	Touch         = Rules{Needs: znode.Viewer, Priority: true, Renews: true} // of the sessions that are attached to a stream
	Subscribe     = Rules{Needs: znode.Viewer}                               // to events or to an election
	Unsubscribe   = Rules{Needs: znode.Viewer, Priority: true}
)

// Locks, semaphores, elections and fences.
var (
	Acquire    = Rules{Needs: znode.User, Action: access.Acquire}                 // also to enqueue, await a ticket or campaign
	Release    = Rules{Needs: znode.User, Priority: true, Action: access.Release} // also to leave a queue, resign or hand over
	Downgrade  = Rules{Needs: znode.User, Priority: true}
	SetLimit   = Rules{Needs: znode.Operator, Action: access.SetLimit}
	Proclaim   = Rules{Needs: znode.User}
	CheckFence = Rules{Needs: znode.User}
)

// Barriers and data.
var (
	SetBarrier    = Rules{Needs: znode.User}
	RemoveBarrier = Rules{Needs: znode.User, Priority: true}
	WaitBarrier   = Rules{Needs: znode.User}
	EnterBarrier  = Rules{Needs: znode.User}
	LeaveBarrier  = Rules{Needs: znode.User, Priority: true}
	WriteValue    = Rules{Needs: znode.User} // also to delete it
)

// Read has the rules for reading a queue, a fence, a barrier, a value or the deadlocks.
var Read = Rules{Needs: znode.Viewer}
