package znode

// A ChangeKind is the kind of a [Change].
type ChangeKind uint8

// The kinds of changes.
const (
	Created ChangeKind = iota + 1
	Deleted
	DataSet
	ACLSet
	SessionOpened
	SessionMoved // the session has another connection or TTL, or has begun to close
	SessionClosed
	FenceRaised
	Unchanged    // nothing had to change: a check succeeded, or a fence had the token already
	Rejected     // nothing changed: Code has the reason, and Step is the index of the failed operation
	DelayStarted // a holder's session expired: its znode became a TTL znode, to keep the lock for the lock-delay
	// KindSet turns a persistent znode into a container, or the reverse. An [ACLSet] can also
	// make a container persistent; see tokenMadePersistent.
	KindSet
	AttemptsSet  // the attempts that use a znode have changed; only in storage format 3
	RequestEnded // the session Owner remembers the end of the request with the key Token; only in storage format 3
	FenceDeleted // only in storage format 3
)

// A Change is one entry of a batch's change list. Applied in order to the same tree, a change list gives
// the same tree, results and events on every member.
type Change struct {
	Kind       ChangeKind
	Request    RequestID // zero: the leader made the change without a request
	Step       int32     // index of the operation in its request
	SideEffect bool      // not the operation's result, but caused by it: a created parent, a deleted ephemeral
	Last       bool      // the last change of its request
	Session    SessionID // of the request; if a session is closed, that session
	Zxid       int64     // 0 for Unchanged and Rejected
	Time       int64     // in milliseconds since 1970, by the leader's clock

	Path     string    // of the znode, or the fence's name
	Node     Kind      // of a Created or Deleted znode; the new kind for KindSet
	Owner    SessionID // session of a Created or Deleted ephemeral
	TTL      int64     // of a Created znode; see [Node.TTL]
	Version  int32     // after the change
	Aversion int32     // after the change
	Length   int32     // of the data after the change
	Data     []byte    // for Created and DataSet: after the change
	ACL      []ACL     // for Created and ACLSet: after the change
	Code     Code      // for Rejected
	Account  string    // for Created, DataSet and ACLSet: see [Content]
	Attempts []Attempt // for Created and AttemptsSet: after the change

	// Token depends on the kind. For FenceRaised and FenceDeleted, and for an Unchanged or Rejected fence, it is the highest
	// token seen. For Created, it is the czxid if that is not Zxid. For ACLSet, see tokenMadePersistent.
	// For a Rejected semaphore operation, see [Result]. For [ErrFull], it is Batch.MaxBytes if that is exceeded,
	// or tokenShareFull.
	Token int64

	Record   Session // for SessionOpened and SessionMoved, after the change
	Repeated bool    // for DataSet: a repeated create has only incremented the version
	Note     string  // for Deleted: the reason
	Expired  bool    // the session is closed because it was overdue

	// Moved is the waiter's old token in an [OpHandOver], which recreates the waiters' znodes to give them new
	// tokens. In the change that deletes the former holder, Moved is the old token of the new holder.
	Moved int64
}

// A Content is the value of a znode's own key in etcd. Its fields are explained at [Stat] and [Node].
type Content struct {
	Data              []byte
	ACL               []ACL
	Kind              Kind
	TTL               int64
	Owner             SessionID
	Account           string // whose share of the storage the znode uses; empty: none; only in storage format 3
	Czxid, Mzxid      int64
	Ctime, Mtime      int64
	Version, Aversion int32
	Attempts          []Attempt
}

// Counters is the value of a znode's child-counter key in etcd. The key exists from the first child on.
type Counters struct {
	Creates int64 // children ever created
	Pzxid   int64 // see [Stat]
}

// A Result is the result of one operation of a request.
type Result struct {
	Code Code

	// Path is that of the created znode, with its sequence number. Stat describes the znode right after the
	// operation, or before its deletion. For ErrHeld and ErrNotHolder, both describe a holder or, if a reader would
	// have to wait, the exclusive entry that it would wait for.
	Path string
	Stat Stat

	// Token is the highest token seen for OpFence and OpDeleteFence, the number of permits in use for ErrNoPermits, and the
	// semaphore's limit for ErrLimitDiffers and ErrTooManyPermits.
	Token int64

	Session  Session // for OpOpenSession and OpAttachSession
	Repeated bool    // a repeated request has found the znode of the first one; see Op.Protected
}

// An Outcome is the result of a request.
type Outcome struct {
	ID       RequestID
	Code     Code     // OK, or the reason of the rejection
	Failed   int      // index of the operation at fault, or -1
	Results  []Result // one for each operation; if the request was rejected, only Results[Failed] is valid
	Zxid     int64    // of the request's changes; 0 if nothing changed
	Revision int64    // of the log entry that has the outcome
	Time     int64    // of that entry, by the leader's clock, in Unix milliseconds; 0: the outcome is not in the log
}
