package lock

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A Token is a fencing token. Protected resources use it to reject requests from former holders. It is the
// czxid of the holder's or waiter's znode. Each grant of a lock has a greater token than all earlier ones, also
// after restarts. Tokens stay below 2^53, so they are exact as JSON numbers.
type Token int64

// A State is a contender's state in the queue.
type State string

// The states that the service reports.
const (
	Held     State = "held"
	Waiting  State = "waiting"
	Released State = "released" // only in the answer to a release
	// Delayed is the state of a former holder whose session has expired, during its lock-delay. No session
	// holds the lock, and the waiters continue to wait. The API reports this state as "resting".
	Delayed State = "resting"
)

// A Read says how fresh a read must be.
type Read = store.Read

// A Contender is the holder of a lock or one of its waiters. Clients of all protocols share one queue.
type Contender struct {
	Token    Token // a waiter has one, too; it changes when an election's leader hands over, or when permits are granted
	Session  lease.ID
	State    State
	Position int    // 0: it holds the lock, alone or with other readers; n: it waits behind n others, or is the n-th waiter for permits
	Owner    string // as in a [Request]; for a ZooKeeper client, its znode's data or its address
	Reason   string // as in a [Request]
	Metadata map[string]string
	Protocol string    // the client's protocol: "rest", "stream" or "zookeeper"; "" if it is not known
	Enqueued time.Time // when it joined the queue, by the clock of the quorum's leader, like all times of a Contender
	Since    time.Time // start of the hold; zero while waiting
	Znode    string    // path of its znode
	Permits  int       // number of a semaphore's permits that it holds or waits for; 0 for a lock
	Mode     Mode

	SinceUnknown bool      // this member has not seen the grant: Since is Enqueued, and the hold may have begun later
	DelayedUntil time.Time // end of the lock-delay; zero unless State is Delayed
	Reservation  bool      // it holds without a process that sends keepalives: its session has the label lifetime=reservation

	ExpectedWait time.Duration // estimated from the lock's recent hold times; 0: not known, or it does not wait
	Value        string        // of an election's candidate; of a ZooKeeper client, the znode's whole data
	Priority     int64         // of an election's candidate
}

// DisplayName returns the contender's name for people: its owner, or else its session.
func (c *Contender) DisplayName() string { return displayName(c.Owner, c.Session) }

// A Hold is a contender's state as reported to its own client. Check State: the lock may not be held yet.
type Hold struct {
	Name string
	Contender
	Ticket   string        // identifies the contender in Await and Leave, even after a hand-over has changed its token
	TTL      time.Duration // of its session
	Deadline time.Time     // the session cannot expire earlier, by this member's clock; zero: no keepalive was confirmed
	OneShot  bool          // the session is a one-shot session, which this request has opened or uses alone
	Count    int           // unreleased acquires of a reentrant hold; 1 for other locks, 0 for permits
	Revision int64         // of the quorum's log, as in all results
	Repeated bool          // the request was repeated, and this is the contender of the first request
}

// A Compat selects which ZooKeeper clients wait while a Lockkeeper client holds the lock. It has no effect
// in the other direction: a Lockkeeper client always waits while any ZooKeeper client holds the lock.
type Compat string

// The values of a Compat.
const (
	// CompatCurator, the default, is for Curator, go-zookeeper and kazoo. The leader adds znodes for kazoo when needed.
	CompatCurator Compat = ""
	// CompatAll always creates these znodes, so that kazoo's contenders() shows the holder and the waiters.
	CompatAll Compat = "all"
	// CompatLatch is for Curator's LeaderLatch, and for no other client. It is valid only with a Candidacy.
	CompatLatch Compat = "latch"
)

// A Request asks for a lock. If it has an Attempt, and arrives after the request with its RequestID has ended, it can
// fail with [znode.ErrRequestEnded]. Without an Attempt, it begins that request again.
type Request struct {
	Name       string            // a znode path without its leading slash, such as orders/42
	Session    lease.ID          // 0: open a one-shot session, which ends with its last hold
	Generation int64             // number of the session's attachment to a connection; an old one is rejected; 0: not checked
	TTL        time.Duration     // of the one-shot session; see [lease.Options]
	Labels     map[string]string // of the one-shot session; see [lease.Options]
	Origin     znode.Origin      // of the one-shot session's client
	Owner      string            // who holds the lock, for people; see also Reentrant and [BlockedActor]
	Reason     string            // why, for people
	Metadata   map[string]string
	RequestID  string // a repeated request with the same id finds its first contender; empty: it cannot be repeated
	Attempt    int    // 1 for the first request with this RequestID, then 2 and so on; 0: not counted
	Protocol   string // as in a [Contender]
	Compat     Compat
	Mode       Mode

	// Reentrant allows the session and Owner to acquire a lock that they hold already. Each acquire then
	// needs its own release. It requires a Session. Threads that share a session need different Owners, or
	// they do not exclude each other.
	Reentrant bool

	// LockDelay is how long no other session can acquire the lock after this hold's session has expired,
	// because the program may still be at work. If the hold is in ModeRead, other readers can still acquire it.
	// After any other end of the hold there is no delay. The maximum is [Config.MaxLockDelay].
	LockDelay time.Duration
	MaxQueue  int          // do not join a queue that has at least this many holders and waiters; 0: only [Config.MaxWaiters] applies
	LastToken Token        // reject the request unless the cluster's new tokens are above this one; 0: not checked
	Deadlock  DeadlockMode // how to handle a deadlock that this wait would cause; must not be DeadlockOff
	Candidacy *Candidacy   // of an election's candidate; nil for a lock

	// ClientKeepsAlive says that the client sends its own keepalives and counts its deadline from them.
	// The hold then has no Deadline, and Acquire does not wait until the leader has confirmed a keepalive.
	// It requires a Session.
	ClientKeepsAlive bool

	// OnWait, if not nil, is called once when Acquire begins to wait, with the waiter's ticket. It must
	// not block.
	OnWait func(ticket string)
}

// A Release names a hold to release, or a waiter to remove from the queue.
type Release struct {
	Name       string
	Session    lease.ID // 0 only with Force
	Generation int64    // as in a Request
	Token      Token    // 0: the session's hold of the lock, or else its oldest waiter; with Force, the lock's holder
	RequestID  string   // of the acquire; an alternative to Token, also with Force
	Force      bool     // end the hold or the wait of any session
	Reason     string   // of a forced release; reported to the former holder
}

// A ReleaseResult is the result of a release.
type ReleaseResult struct {
	Name     string
	Token    Token // of the released hold or the removed waiter
	Count    int   // releases that are still needed; above 0 only for a reentrant hold
	Revision int64
	Repeated bool // an earlier request had released it

	From Contender // of a forced release, or one by another client: the former holder or waiter, without State, Position and Since
}

// A Queue is a lock's holders and waiters, in order. Only readers hold a lock together.
type Queue struct {
	Name       string
	Contenders []Contender // at most as many as the caller asked for; empty if the lock is free
	Total      int         // number of all holders and waiters
	Holding    int         // number of all holders, including those in their lock-delay
	Readers    int         // number of readers that hold the lock, without those in their lock-delay
	Revision   int64
}

// A Page is one part of the list of locks, sorted by name.
type Page struct {
	Locks    []Queue // each with its first contender only; Total and Holding count its whole queue
	Next     string  // the argument "after" of [Locker.List] for the next page; empty: this is the last page
	Revision int64
}

// A Fence records the highest token that was checked against it. It rejects lower ones, which belong to
// former holders. See [Locker.CheckFence].
type Fence struct {
	Name     string
	Token    Token // 0: none was checked yet
	Revision int64
}
