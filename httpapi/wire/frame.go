// Package wire defines the messages of the stream API, GET /v1/stream, and encodes and decodes them. The
// encoding is that of protocol buffers, with the definitions in stream.proto; docs/reference/stream.md describes how
// clients use them. The server and the Go client share this package, which uses only the standard library.
//
// Each WebSocket message is a batch of frames. A frame is a request of the client, the answer of the member (the
// server) to it, or a push: a notification from the member, such as the loss of a lock.
//
// Programs may not import this package, because its exported names change freely.
package wire

//go:generate go test -run TestGeneratedCodeIsCurrent -update

const (
	// Path is the URL path of the stream API.
	Path = "/v1/stream"
	// Subprotocol is the WebSocket subprotocol that client and server agree on. An incompatible change
	// of the messages gets a new subprotocol.
	Subprotocol = "lockkeeper.v1"
)

// A Kind is the kind of a request, an answer or a push. Members reject an unknown kind in the ranges of requests (see
// [Kind.IsRequest]). All other unknown kinds are ignored.
type Kind int32

// Requests about sessions, locks and events. Every request except Cancel gets one OK or Error with the same id.
const (
	Hello       Kind = 1  // must be the first request of a stream
	Open        Kind = 2  // opens a session
	Attach      Kind = 3  // attaches a session to this stream; its previous stream gets Detached
	Close       Kind = 4  // closes a session, which releases its holds
	Touch       Kind = 5  // sends keepalives for sessions
	Acquire     Kind = 6  // acquires a lock, and waits for it
	Enqueue     Kind = 7  // joins a lock's queue without waiting, and returns a ticket for the place
	Await       Kind = 8  // waits until a ticket's waiter holds the lock
	Leave       Kind = 9  // leaves the queue, or releases the hold, of a ticket
	Release     Kind = 10 // releases a lock
	Queue       Kind = 11 // lists the holder and the waiters of a lock
	Fence       Kind = 12 // returns the highest token that a fence has seen
	Check       Kind = 13 // rejects a token if the fence has seen a higher one; else the fence records it
	Subscribe   Kind = 14 // subscribes to events
	Unsubscribe Kind = 15 // ends a subscription
	Cancel      Kind = 16 // cancels the request with the id Target
	Downgrade   Kind = 17 // changes a hold from mode write to read
	AcquireAll  Kind = 18 // acquires several locks, or none
	ReleaseAll  Kind = 19 // releases several locks
)

// Frames that carry the REST requests of a sidecar. Body and Ack get no answer.
const (
	REST Kind = 20 // carries a REST request
	Body Kind = 21 // carries a part of a long body, before its REST request
	Ack  Kind = 22 // acknowledges frames of kind Part, or as a push those of kind Body
)

// Requests about semaphores.
const (
	AcquirePermits Kind = 72 // acquires permits, and waits for them
	EnqueuePermits Kind = 73 // joins the queue without waiting, and returns a ticket
	ReleasePermits Kind = 74 // releases permits
	Semaphore      Kind = 75 // lists the holders and the waiters
	SetLimit       Kind = 76 // sets the number of permits
)

// Requests about deadlocks.
const (
	Deadlocks Kind = 80 // lists the cycles of waits
	Blockers  Kind = 81 // lists who blocks a waiter, directly or indirectly
)

// Requests about barriers and the data of znodes.
const (
	SetBarrier    Kind = 84 // closes a barrier
	RemoveBarrier Kind = 85 // opens a barrier
	AwaitBarrier  Kind = 86 // waits until a barrier is open
	Enter         Kind = 87 // enters a double barrier, and waits until enough participants have entered
	Exit          Kind = 88 // leaves a double barrier, and waits until all participants have left
	Barrier       Kind = 89 // returns the state of a barrier or a double barrier

	GetValue    Kind = 90 // reads data
	PutValue    Kind = 91 // writes data
	DeleteValue Kind = 92 // deletes data
)

// Requests about elections. A term, the time for which a candidate leads, is a hold: Await, Leave and Release
// apply to terms, too.
const (
	Campaign   Kind = 64 // waits to lead
	Candidates Kind = 65 // lists the leader and the candidates
	Proclaim   Kind = 66 // changes the value of a term
	HandOver   Kind = 67 // hands a term to a candidate
	Observe    Kind = 68 // subscribes to changes of the leader
)

// MaxRequest is the highest kind that a request can have.
const MaxRequest Kind = 95

// IsRequest reports whether k is in the ranges reserved for requests.
func (k Kind) IsRequest() bool { return k > 0 && k < OK || k >= 64 && k <= MaxRequest }

// Answers.
const (
	OK    Kind = 32
	Error Kind = 33
)

// Pushes. Those about a request have its id.
const (
	Waiting     Kind = 48 // a request waits, or its position in the queue has changed
	Event       Kind = 49 // an event of a Subscribe
	SessionLost Kind = 50 // a session has ended
	HoldLost    Kind = 51 // a hold is lost
	Detached    Kind = 52 // another stream has attached a session of this stream
	Going       Kind = 53 // the member is stopping, or the client's credentials are no longer valid

	Leadership Kind = 54 // the state of the election of an Observe
	Asked      Kind = 55 // asks the client to hand its term to a candidate with a higher priority
	Part       Kind = 56 // a part of the response to a REST request
)

// A State is the state of a contender: a holder or a waiter.
type State int32

// States of a contender.
const (
	Held  State = 1
	Waits State = 2
	Rests State = 3 // the holder's session has expired, and the lock-delay has not passed yet
)

// A Known is the state of an election, as far as the member knows it.
type Known int32

// States of an election.
const (
	HasLeader     Known = 1 // there is a leader
	NoLeader      Known = 2 // there is no leader
	LeaderUnknown Known = 3 // the member does not know
)

// Reset sets m to the zero Frame. It does not change the slices and maps that the fields referred to.
func (m *Frame) Reset() { *m = Frame{} }
