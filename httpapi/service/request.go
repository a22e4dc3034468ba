package service

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// A Request has the fields of all operations. Each operation uses some of them. Fields that the client has left out are
// zero, except Limit and, over REST, Version: the protocols set defaults for these. The names of the fields in errors
// are those of the REST API.
type Request struct {
	lock.Request // of a lock, and the fields that other operations share with it, such as Name and Session

	Names            []string      // of several locks
	Wait             time.Duration // how long the operation may wait; 0: not at all; negative: without limit
	RemoteAddr       string        // address of the client
	Needs            znode.Role    // the role that the request needs; 0: admin
	RenewsOrReleases bool          // the request renews or releases holds; for its own holds, a client needs no right to the names
	Connection       znode.Owner   // the connection to which a new session is attached; zero: none
	Token            lock.Token    // of a hold or a waiter; for a fence, the token to check
	Ticket           string
	Force            bool   // release another session's lock
	OnAnswer         func() // for [BeginAcquire] and the like: the first request to the leader has its answer

	Permits     int    // to acquire; 0: one
	PermitLimit int    // the semaphore's total number of permits; 0: not given
	Count       int    // number of participants that open a double barrier
	Participant string // of a double barrier

	Value     string     // of a candidate in an election
	Priority  int64      // of a candidate
	Candidate lock.Token // of the candidate to which an election's leader hands over

	Data    []byte      // of a znode
	Version int32       // expected version of the data, which can be 0; [data.AnyVersion] matches any
	Lock    string      // a write requires that Token holds this lock
	Sender  data.Sender // such a write also requires that this session is still attached to the request's stream

	Read  lock.Read // how recent this member's copy of the znodes must be for a read
	Limit int       // maximum number of entries in a list

	Released FormerHolder // set if the request has ended another client's hold
}

// A FormerHolder has lost a lock to a forced release.
type FormerHolder struct {
	Owner   string
	Session string // its id, as [lease.FormatID] returns it
}

// Limits bounds the sizes of texts in a [Request].
type Limits struct {
	MaxNameBytes      int // length of a name; a ticket may be twice as long
	MaxTextBytes      int // length of an owner or a reason
	MaxRequestIDBytes int // length of a request id or a participant's id
	MaxLabelBytes     int // size of a session's labels, keys and values together
	MaxMetadataBytes  int // size of a hold's metadata, keys and values together, or of a candidate's value
}

// DefaultLimits are enough for what clients usually send.
var DefaultLimits = Limits{MaxNameBytes: 1024, MaxTextBytes: 1024, MaxRequestIDBytes: 128, MaxLabelBytes: 4 << 10, MaxMetadataBytes: 8 << 10}

// check returns an error for the first invalid text.
func (l *Limits) check(r *Request) error {
	err := cmp.Or(
		CheckLength("owner", len(r.Owner), l.MaxTextBytes),
		CheckLength("reason", len(r.Reason), l.MaxTextBytes),
		CheckLength("request_id", len(r.RequestID), l.MaxRequestIDBytes),
		CheckLength("id", len(r.Participant), l.MaxRequestIDBytes),
		CheckLength("ticket", len(r.Ticket), 2*l.MaxNameBytes), // it has the name in Base64
		CheckLength("value", len(r.Value), l.MaxMetadataBytes),
		CheckLength("lock", len(r.Lock), l.MaxNameBytes),
		CheckLength("labels", PairsSize(r.Labels), l.MaxLabelBytes),
		CheckLength("metadata", PairsSize(r.Metadata), l.MaxMetadataBytes),
	)
	if r.Name != "" {
		err = cmp.Or(err, l.CheckName(r.Name))
	}
	for _, name := range r.Names {
		err = cmp.Or(err, l.CheckName(name))
	}
	return err
}

// CheckName returns an error if name cannot be the name of a lock or another object.
func (l *Limits) CheckName(name string) error {
	if err := CheckLength("name", len(name), l.MaxNameBytes); err != nil {
		return err
	}
	_, err := lock.Path(name)
	return err
}

// CheckLength returns an error if the field has more bytes than the limit.
func CheckLength(field string, n, limit int) error {
	if n > limit {
		return BadInput(field, fmt.Sprintf("has %d bytes; the limit is %d", n, limit), "shorten it")
	}
	return nil
}

// BadInput returns the error for an invalid field. fix says what to send instead.
func BadInput(field, problem, fix string) error {
	return &lease.InputError{Field: field, Problem: problem, Fix: fix}
}

// PairsSize returns the size of all keys and values together.
func PairsSize(pairs map[string]string) (n int) {
	for k, v := range pairs {
		n += len(k) + len(v)
	}
	return n
}
