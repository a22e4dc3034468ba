// Code generated from stream.proto by "go generate". DO NOT EDIT.

package wire

import (
	"bytes"
	"encoding/binary"
)

// A Frame is one request, answer or push. Its kind determines which fields it uses; the others are zero.
type Frame struct {
	Kind            Kind
	ID              uint64 // of a request: chosen by the client, above 0 and not in use; of an answer: the request's
	Session         uint64
	Name            string            // of a lock, semaphore, election, barrier, fence or znode; in SUBSCRIBE a prefix
	Token           int64             // a fencing token: grows with each grant of a lock
	RequestID       string            // makes a request repeatable, also on another stream; in RELEASE that of the ACQUIRE
	WaitMS          int64             // 0: try once; -1: wait without limit
	TTLMS           int64             // 0: the default, in ATTACH and TOUCH the current one; TOUCH can only raise it, and only if sessions has exactly one entry; in answers the granted TTL
	Owner           string            // for people: who holds the lock
	Reason          string            // for people: why the lock is held, or why it was released by force
	Labels          map[string]string // OPEN: describe the client
	Metadata        map[string]string // ACQUIRE, ENQUEUE: stored with the hold, and shown to other clients
	Ticket          string            // from ENQUEUE: identifies a place in a queue
	Force           bool              // RELEASE: take the lock from its holder, whichever session that is
	Target          uint64            // CANCEL, UNSUBSCRIBE: the id of the request to end; BODY, ACK: the id of a REST request
	Limit           int64             // largest number of entries in the answer, 0: the default; above 0 in the answer to DEADLOCKS or BLOCKERS: that answer is incomplete
	Sessions        []uint64
	Client          string   // HELLO: the client's name and version, for people
	After           string   // SUBSCRIBE: the id of the last event that the client has; EVENT: its id
	Compat          string   // ACQUIRE, ENQUEUE: "all": the request creates the aliases for kazoo clients immediately
	Deadlock        string   // ACQUIRE, ENQUEUE: "refuse" or "report" a wait that would close a cycle; empty: the member's setting
	Attachment      string   // OPEN, ATTACH: names this attachment of the session, for a later CLOSE on another stream
	Value           string   // CAMPAIGN, PROCLAIM: data that the leader publishes
	Priority        int64    // CAMPAIGN
	Candidate       int64    // HANDOVER: the token of the candidate that is to lead
	Mode            string   // ACQUIRE, ENQUEUE, ACQUIRE_ALL and their answers: "read" is shared, "write" and "" are exclusive
	Names           []string // ACQUIRE_ALL, RELEASE_ALL; in the answer to ATTACH the names of the contenders' locks
	Reentrant       bool     // ACQUIRE, ENQUEUE: this session and owner can acquire the lock again, and must release it as often
	LockDelayMS     int64    // ACQUIRE, ENQUEUE, ACQUIRE_ALL, CAMPAIGN: how long the lock stays blocked after its holder's session expires
	MaxQueue        int64    // ACQUIRE, ENQUEUE, ACQUIRE_ALL, ACQUIRE_PERMITS, ENQUEUE_PERMITS: fail with too_many_waiters if the queue already has this many holders and waiters; 0: no such limit
	LastToken       int64    // for the same requests: fail with bad_request unless the cluster's new tokens are above this one; 0: not checked
	PausedMS        int64    // TOUCH: how long the client's process was paused since its last answered TOUCH; 0: it was not
	Holds           []HoldID // TOUCH: holds that the client believes in; in the answer: those of them that have ended
	Transient       bool     // ENQUEUE, ENQUEUE_PERMITS, and the AWAIT or ACQUIRE that follows: withdraw the request with this request_id if the stream closes and the session is not attached again soon
	Known           Known    // LEADERSHIP
	State           State
	Revision        int64 // of the commit, or of the tree that the answer was read from
	RepeatedRequest bool  // the request was done before; this is its outcome
	Position        int64 // 0: holds; n: waits behind n others, or is the n-th waiter for permits
	SinceMS         int64 // start of the hold, in milliseconds since 1970 by the leader's clock
	Contenders      []Contender
	Total           int64  // number of contenders, participants or cycles, including those that did not fit
	Cause           string // why a session or a hold has ended
	Event           string // EVENT: the kind of event
	TimeMS          int64  // EVENT
	Lost            []Lost // TOUCH: the sessions that have ended
	Permits         int64  // requested, held or waited for; 0 in a request: one; 0 in an EVENT: it is about a lock
	PermitLimit     int64  // the semaphore's number of permits; 0 in ACQUIRE_PERMITS: the current one
	InUse           int64  // permits that are held
	Waiters         int64  // number of waiters, including those that did not fit
	Code            string // see docs/reference/stream.md
	Message         string
	Field           string // bad_request: the wrong field; too_many_waits: "max-stream-waiting" if that is the limit
	Fix             string // bad_request, not_permitted: what to do instead
	Highest         int64  // stale_token: the highest token seen
	RetryMS         int64  // above 0: the same request may succeed after this time
	Member          string
	Cluster         string
	Version         string
	MaxFrame        int64    // largest frame and largest batch that this member accepts, in bytes
	MaxInFlight     int64    // largest number of requests without an answer, not counting waiting ones
	Endpoints       []string // HTTP addresses of all members
	ServesREST      bool     // this member accepts the kind REST
	MaxLockDelayMS  int64    // largest lock_delay_ms that this member accepts; 0: not known
	Method          string
	URI             []byte            // the path and the query, as in the first line of an HTTP request
	Headers         map[string]string // by their canonical names, such as Content-Type
	Status          int64             // the HTTP status
	Events          bool              // the response is an event stream, which the client passes on before its end
	Count           int64             // how many participants open a double barrier; for a reentrant hold: how many releases it still needs
	Participant     string            // the participant's name at a double barrier; makes ENTER repeatable
	Closed          bool              // the barrier is closed: clients have to wait
	Data            []byte
	DataVersion     int64  // in requests the version to replace (the first is 0), -1 for no check, or -2 to write only if there is no value; in bad_version the actual one, -1: no data
	Lock            string // write only if token holds this lock
	Mzxid           int64  // zxid of the last change
	Account         string // EVENT: of the client that opened the session; empty: none
	ExpectedMS      int64  // estimated from the lock's recent holds; 0: not known
	Ahead           int64  // how many are ahead in the queue
	Links           []Link // DEADLOCKS, BLOCKERS and the error deadlock: each link waits for the next
}

func (m *Frame) append(b []byte, number int) []byte {
	b, start := beginMessage(b, number)
	b = appendVarint(b, 1, uint64(m.Kind))
	b = appendVarint(b, 2, m.ID)
	b = appendFixed64(b, 3, m.Session)
	b = appendText(b, 4, m.Name)
	b = appendVarint(b, 5, uint64(m.Token))
	b = appendText(b, 6, m.RequestID)
	b = appendVarint(b, 7, uint64(m.WaitMS))
	b = appendVarint(b, 8, uint64(m.TTLMS))
	b = appendText(b, 9, m.Owner)
	b = appendText(b, 10, m.Reason)
	b = appendMap(b, 11, m.Labels)
	b = appendMap(b, 12, m.Metadata)
	b = appendText(b, 13, m.Ticket)
	b = appendBool(b, 14, m.Force)
	b = appendVarint(b, 15, m.Target)
	b = appendVarint(b, 16, uint64(m.Limit))
	b = appendFixed64s(b, 17, m.Sessions)
	b = appendText(b, 18, m.Client)
	b = appendText(b, 19, m.After)
	b = appendVarint(b, 20, uint64(m.State))
	b = appendVarint(b, 21, uint64(m.Revision))
	b = appendBool(b, 22, m.RepeatedRequest)
	b = appendVarint(b, 23, uint64(m.Position))
	b = appendVarint(b, 24, uint64(m.SinceMS))
	b = appendList(b, 25, m.Contenders, (*Contender).append)
	b = appendVarint(b, 26, uint64(m.Total))
	b = appendText(b, 27, m.Cause)
	b = appendText(b, 28, m.Event)
	b = appendVarint(b, 29, uint64(m.TimeMS))
	b = appendList(b, 30, m.Lost, (*Lost).append)
	b = appendText(b, 31, m.Compat)
	b = appendText(b, 32, m.Mode)
	b = appendTexts(b, 33, m.Names)
	b = appendBool(b, 34, m.Reentrant)
	b = appendVarint(b, 35, uint64(m.LockDelayMS))
	b = appendText(b, 36, m.Deadlock)
	b = appendVarint(b, 37, uint64(m.Permits))
	b = appendVarint(b, 38, uint64(m.PermitLimit))
	b = appendVarint(b, 39, uint64(m.InUse))
	b = appendText(b, 40, m.Code)
	b = appendText(b, 41, m.Message)
	b = appendText(b, 42, m.Field)
	b = appendText(b, 43, m.Fix)
	b = appendVarint(b, 44, uint64(m.Highest))
	b = appendVarint(b, 45, uint64(m.RetryMS))
	b = appendVarint(b, 46, uint64(m.Waiters))
	b = appendText(b, 47, m.Attachment)
	b = appendVarint(b, 48, uint64(m.MaxQueue))
	b = appendVarint(b, 49, uint64(m.PausedMS))
	b = appendText(b, 50, m.Member)
	b = appendText(b, 51, m.Cluster)
	b = appendText(b, 52, m.Version)
	b = appendVarint(b, 53, uint64(m.MaxFrame))
	b = appendVarint(b, 54, uint64(m.MaxInFlight))
	b = appendTexts(b, 55, m.Endpoints)
	b = appendVarint(b, 56, uint64(m.LastToken))
	b = appendBool(b, 57, m.ServesREST)
	b = appendVarint(b, 58, uint64(m.MaxLockDelayMS))
	b = appendText(b, 60, m.Value)
	b = appendVarint(b, 61, uint64(m.Priority))
	b = appendVarint(b, 62, uint64(m.Candidate))
	b = appendVarint(b, 63, uint64(m.Known))
	b = appendVarint(b, 70, uint64(m.ExpectedMS))
	b = appendVarint(b, 71, uint64(m.Ahead))
	b = appendList(b, 72, m.Links, (*Link).append)
	b = appendVarint(b, 73, uint64(m.Count))
	b = appendText(b, 74, m.Participant)
	b = appendBool(b, 75, m.Closed)
	b = appendBytes(b, 76, m.Data)
	b = appendVarint(b, 77, uint64(m.DataVersion))
	b = appendText(b, 78, m.Lock)
	b = appendVarint(b, 79, uint64(m.Mzxid))
	b = appendText(b, 80, m.Account)
	b = appendList(b, 81, m.Holds, (*HoldID).append)
	b = appendBool(b, 82, m.Transient)
	b = appendText(b, 83, m.Method)
	b = appendBytes(b, 84, m.URI)
	b = appendMap(b, 85, m.Headers)
	b = appendVarint(b, 86, uint64(m.Status))
	b = appendBool(b, 87, m.Events)
	return endMessage(b, start)
}

func (m *Frame) decodeField(tag int, v uint64, data []byte) (err error) {
	switch tag {
	case 1<<3 | typeVarint:
		m.Kind = Kind(v)
	case 2<<3 | typeVarint:
		m.ID = v
	case 3<<3 | typeFixed64:
		m.Session = binary.LittleEndian.Uint64(data)
	case 4<<3 | typeBytes:
		m.Name, err = decodeText(data)
	case 5<<3 | typeVarint:
		m.Token = int64(v)
	case 6<<3 | typeBytes:
		m.RequestID, err = decodeText(data)
	case 7<<3 | typeVarint:
		m.WaitMS = int64(v)
	case 8<<3 | typeVarint:
		m.TTLMS = int64(v)
	case 9<<3 | typeBytes:
		m.Owner, err = decodeText(data)
	case 10<<3 | typeBytes:
		m.Reason, err = decodeText(data)
	case 11<<3 | typeBytes:
		err = decodePair(data, &m.Labels)
	case 12<<3 | typeBytes:
		err = decodePair(data, &m.Metadata)
	case 13<<3 | typeBytes:
		m.Ticket, err = decodeText(data)
	case 14<<3 | typeVarint:
		m.Force = v != 0
	case 15<<3 | typeVarint:
		m.Target = v
	case 16<<3 | typeVarint:
		m.Limit = int64(v)
	case 17<<3 | typeBytes, 17<<3 | typeFixed64:
		err = decodeFixed64s(data, &m.Sessions)
	case 18<<3 | typeBytes:
		m.Client, err = decodeText(data)
	case 19<<3 | typeBytes:
		m.After, err = decodeText(data)
	case 20<<3 | typeVarint:
		m.State = State(v)
	case 21<<3 | typeVarint:
		m.Revision = int64(v)
	case 22<<3 | typeVarint:
		m.RepeatedRequest = v != 0
	case 23<<3 | typeVarint:
		m.Position = int64(v)
	case 24<<3 | typeVarint:
		m.SinceMS = int64(v)
	case 25<<3 | typeBytes:
		err = decodeElement(data, &m.Contenders, MaxContenders, (*Contender).decodeField)
	case 26<<3 | typeVarint:
		m.Total = int64(v)
	case 27<<3 | typeBytes:
		m.Cause, err = decodeText(data)
	case 28<<3 | typeBytes:
		m.Event, err = decodeText(data)
	case 29<<3 | typeVarint:
		m.TimeMS = int64(v)
	case 30<<3 | typeBytes:
		err = decodeElement(data, &m.Lost, MaxLost, (*Lost).decodeField)
	case 31<<3 | typeBytes:
		m.Compat, err = decodeText(data)
	case 32<<3 | typeBytes:
		m.Mode, err = decodeText(data)
	case 33<<3 | typeBytes:
		err = decodeTexts(data, &m.Names)
	case 34<<3 | typeVarint:
		m.Reentrant = v != 0
	case 35<<3 | typeVarint:
		m.LockDelayMS = int64(v)
	case 36<<3 | typeBytes:
		m.Deadlock, err = decodeText(data)
	case 37<<3 | typeVarint:
		m.Permits = int64(v)
	case 38<<3 | typeVarint:
		m.PermitLimit = int64(v)
	case 39<<3 | typeVarint:
		m.InUse = int64(v)
	case 40<<3 | typeBytes:
		m.Code, err = decodeText(data)
	case 41<<3 | typeBytes:
		m.Message, err = decodeText(data)
	case 42<<3 | typeBytes:
		m.Field, err = decodeText(data)
	case 43<<3 | typeBytes:
		m.Fix, err = decodeText(data)
	case 44<<3 | typeVarint:
		m.Highest = int64(v)
	case 45<<3 | typeVarint:
		m.RetryMS = int64(v)
	case 46<<3 | typeVarint:
		m.Waiters = int64(v)
	case 47<<3 | typeBytes:
		m.Attachment, err = decodeText(data)
	case 48<<3 | typeVarint:
		m.MaxQueue = int64(v)
	case 49<<3 | typeVarint:
		m.PausedMS = int64(v)
	case 50<<3 | typeBytes:
		m.Member, err = decodeText(data)
	case 51<<3 | typeBytes:
		m.Cluster, err = decodeText(data)
	case 52<<3 | typeBytes:
		m.Version, err = decodeText(data)
	case 53<<3 | typeVarint:
		m.MaxFrame = int64(v)
	case 54<<3 | typeVarint:
		m.MaxInFlight = int64(v)
	case 55<<3 | typeBytes:
		err = decodeTexts(data, &m.Endpoints)
	case 56<<3 | typeVarint:
		m.LastToken = int64(v)
	case 57<<3 | typeVarint:
		m.ServesREST = v != 0
	case 58<<3 | typeVarint:
		m.MaxLockDelayMS = int64(v)
	case 60<<3 | typeBytes:
		m.Value, err = decodeText(data)
	case 61<<3 | typeVarint:
		m.Priority = int64(v)
	case 62<<3 | typeVarint:
		m.Candidate = int64(v)
	case 63<<3 | typeVarint:
		m.Known = Known(v)
	case 70<<3 | typeVarint:
		m.ExpectedMS = int64(v)
	case 71<<3 | typeVarint:
		m.Ahead = int64(v)
	case 72<<3 | typeBytes:
		err = decodeElement(data, &m.Links, MaxLinks, (*Link).decodeField)
	case 73<<3 | typeVarint:
		m.Count = int64(v)
	case 74<<3 | typeBytes:
		m.Participant, err = decodeText(data)
	case 75<<3 | typeVarint:
		m.Closed = v != 0
	case 76<<3 | typeBytes:
		m.Data = bytes.Clone(data)
	case 77<<3 | typeVarint:
		m.DataVersion = int64(v)
	case 78<<3 | typeBytes:
		m.Lock, err = decodeText(data)
	case 79<<3 | typeVarint:
		m.Mzxid = int64(v)
	case 80<<3 | typeBytes:
		m.Account, err = decodeText(data)
	case 81<<3 | typeBytes:
		err = decodeElement(data, &m.Holds, MaxHolds, (*HoldID).decodeField)
	case 82<<3 | typeVarint:
		m.Transient = v != 0
	case 83<<3 | typeBytes:
		m.Method, err = decodeText(data)
	case 84<<3 | typeBytes:
		m.URI = bytes.Clone(data)
	case 85<<3 | typeBytes:
		err = decodePair(data, &m.Headers)
	case 86<<3 | typeVarint:
		m.Status = int64(v)
	case 87<<3 | typeVarint:
		m.Events = v != 0
	}
	return err
}

// A Contender is a holder or a waiter.
type Contender struct {
	Token        int64
	Session      uint64
	State        State
	Position     int64
	Owner        string
	Reason       string
	Metadata     map[string]string
	Door         string // the API that the client used: "rest", "stream" or "zookeeper"; empty: not known
	EnqueuedMS   int64
	SinceMS      int64
	Znode        string
	Mode         string
	RestsUntilMS int64  // state RESTS: the end of the lock-delay
	SinceUnknown bool   // the member does not know the time of the grant: since_ms is enqueued_ms, and may be too early
	Ahead        int64  // how many are ahead in the queue; 0: it holds
	ExpectedMS   int64  // estimated from the lock's recent holds; 0: not known, or it holds
	Permits      int64  // of a semaphore; 0: it is a lock's contender
	Value        string // of a candidate
	Priority     int64  // of a candidate
}

func (m *Contender) append(b []byte, number int) []byte {
	b, start := beginMessage(b, number)
	b = appendVarint(b, 1, uint64(m.Token))
	b = appendFixed64(b, 2, m.Session)
	b = appendVarint(b, 3, uint64(m.State))
	b = appendVarint(b, 4, uint64(m.Position))
	b = appendText(b, 5, m.Owner)
	b = appendText(b, 6, m.Reason)
	b = appendMap(b, 7, m.Metadata)
	b = appendText(b, 8, m.Door)
	b = appendVarint(b, 9, uint64(m.EnqueuedMS))
	b = appendVarint(b, 10, uint64(m.SinceMS))
	b = appendText(b, 11, m.Znode)
	b = appendText(b, 12, m.Mode)
	b = appendVarint(b, 13, uint64(m.RestsUntilMS))
	b = appendBool(b, 14, m.SinceUnknown)
	b = appendVarint(b, 20, uint64(m.Ahead))
	b = appendVarint(b, 21, uint64(m.ExpectedMS))
	b = appendVarint(b, 22, uint64(m.Permits))
	b = appendText(b, 60, m.Value)
	b = appendVarint(b, 61, uint64(m.Priority))
	return endMessage(b, start)
}

func (m *Contender) decodeField(tag int, v uint64, data []byte) (err error) {
	switch tag {
	case 1<<3 | typeVarint:
		m.Token = int64(v)
	case 2<<3 | typeFixed64:
		m.Session = binary.LittleEndian.Uint64(data)
	case 3<<3 | typeVarint:
		m.State = State(v)
	case 4<<3 | typeVarint:
		m.Position = int64(v)
	case 5<<3 | typeBytes:
		m.Owner, err = decodeText(data)
	case 6<<3 | typeBytes:
		m.Reason, err = decodeText(data)
	case 7<<3 | typeBytes:
		err = decodePair(data, &m.Metadata)
	case 8<<3 | typeBytes:
		m.Door, err = decodeText(data)
	case 9<<3 | typeVarint:
		m.EnqueuedMS = int64(v)
	case 10<<3 | typeVarint:
		m.SinceMS = int64(v)
	case 11<<3 | typeBytes:
		m.Znode, err = decodeText(data)
	case 12<<3 | typeBytes:
		m.Mode, err = decodeText(data)
	case 13<<3 | typeVarint:
		m.RestsUntilMS = int64(v)
	case 14<<3 | typeVarint:
		m.SinceUnknown = v != 0
	case 20<<3 | typeVarint:
		m.Ahead = int64(v)
	case 21<<3 | typeVarint:
		m.ExpectedMS = int64(v)
	case 22<<3 | typeVarint:
		m.Permits = int64(v)
	case 60<<3 | typeBytes:
		m.Value, err = decodeText(data)
	case 61<<3 | typeVarint:
		m.Priority = int64(v)
	}
	return err
}

// A HoldID identifies a hold of a lock, an election or a semaphore.
type HoldID struct {
	Session uint64
	Name    string
	Token   int64
}

func (m *HoldID) append(b []byte, number int) []byte {
	b, start := beginMessage(b, number)
	b = appendFixed64(b, 1, m.Session)
	b = appendText(b, 2, m.Name)
	b = appendVarint(b, 3, uint64(m.Token))
	return endMessage(b, start)
}

func (m *HoldID) decodeField(tag int, v uint64, data []byte) (err error) {
	switch tag {
	case 1<<3 | typeFixed64:
		m.Session = binary.LittleEndian.Uint64(data)
	case 2<<3 | typeBytes:
		m.Name, err = decodeText(data)
	case 3<<3 | typeVarint:
		m.Token = int64(v)
	}
	return err
}

// A Lost is a session that has ended.
type Lost struct {
	Session uint64
	Cause   string
}

func (m *Lost) append(b []byte, number int) []byte {
	b, start := beginMessage(b, number)
	b = appendFixed64(b, 1, m.Session)
	b = appendText(b, 2, m.Cause)
	return endMessage(b, start)
}

func (m *Lost) decodeField(tag int, v uint64, data []byte) (err error) {
	switch tag {
	case 1<<3 | typeFixed64:
		m.Session = binary.LittleEndian.Uint64(data)
	case 2<<3 | typeBytes:
		m.Cause, err = decodeText(data)
	}
	return err
}

// A Link is one actor, a session with the owner that it names, in a cycle or a chain of waits.
type Link struct {
	Session      uint64 // 0: the contender belongs to no session
	Owner        string
	Door         string // the API that the client used
	Holds        string // the lock that the previous link waits for; empty at the start of a chain
	HoldsToken   int64
	HoldsState   State // WAITS: it does not hold that lock, but is ahead in its queue
	HoldsSinceMS int64
	Waits        string // the lock that this link waits for; empty at the end of a chain
	WaitsToken   int64
	WaitsSinceMS int64
	Cycle        int64 // DEADLOCKS: the number of its cycle, from 1
	Actors       int64 // DEADLOCKS: how many actors wait for each other; the links of the cycle are some of them
	Closes       bool  // BLOCKERS: this actor is also one of the previous links, so the chain is a cycle
}

func (m *Link) append(b []byte, number int) []byte {
	b, start := beginMessage(b, number)
	b = appendFixed64(b, 1, m.Session)
	b = appendText(b, 2, m.Owner)
	b = appendText(b, 3, m.Door)
	b = appendText(b, 4, m.Holds)
	b = appendVarint(b, 5, uint64(m.HoldsToken))
	b = appendVarint(b, 6, uint64(m.HoldsState))
	b = appendVarint(b, 7, uint64(m.HoldsSinceMS))
	b = appendText(b, 8, m.Waits)
	b = appendVarint(b, 9, uint64(m.WaitsToken))
	b = appendVarint(b, 10, uint64(m.WaitsSinceMS))
	b = appendVarint(b, 11, uint64(m.Cycle))
	b = appendVarint(b, 12, uint64(m.Actors))
	b = appendBool(b, 13, m.Closes)
	return endMessage(b, start)
}

func (m *Link) decodeField(tag int, v uint64, data []byte) (err error) {
	switch tag {
	case 1<<3 | typeFixed64:
		m.Session = binary.LittleEndian.Uint64(data)
	case 2<<3 | typeBytes:
		m.Owner, err = decodeText(data)
	case 3<<3 | typeBytes:
		m.Door, err = decodeText(data)
	case 4<<3 | typeBytes:
		m.Holds, err = decodeText(data)
	case 5<<3 | typeVarint:
		m.HoldsToken = int64(v)
	case 6<<3 | typeVarint:
		m.HoldsState = State(v)
	case 7<<3 | typeVarint:
		m.HoldsSinceMS = int64(v)
	case 8<<3 | typeBytes:
		m.Waits, err = decodeText(data)
	case 9<<3 | typeVarint:
		m.WaitsToken = int64(v)
	case 10<<3 | typeVarint:
		m.WaitsSinceMS = int64(v)
	case 11<<3 | typeVarint:
		m.Cycle = int64(v)
	case 12<<3 | typeVarint:
		m.Actors = int64(v)
	case 13<<3 | typeVarint:
		m.Closes = v != 0
	}
	return err
}
