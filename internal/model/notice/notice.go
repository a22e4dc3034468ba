// Package notice decides when a member reports trouble, for example a client that has stopped sending keepalives, and
// writes the text of these notices. It does no I/O and reads no clock: callers pass measured values and the time.
//
// [Find] applies the rules to the measurements of one moment. A [Set] remembers when each notice began and ended.
package notice

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// A Kind is the kind of a [Notice]. Each has a section in docs/runbook.md.
type Kind string

// The kinds of notices.
const (
	KeepAliveLate   Kind = "keepalive_late"   // a session is close to its end, because its client sends no keepalives
	HoldLong        Kind = "hold_long"        // a lock is held much longer than usual
	WaitLong        Kind = "wait_long"        // a client waits much longer for a lock than usual
	LeaderChanges   Kind = "leader_changes"   // the members change their leader again and again
	LeaderStalled   Kind = "leader_stalled"   // a leader committed nothing, so another member took over
	DiskSlow        Kind = "disk_slow"        // the disk of one member is slower than those of the others
	MemberPaused    Kind = "member_paused"    // a member did not run for a while
	ClockJump       Kind = "clock_jump"       // the wall clock of a member has jumped
	ElectionTimeout Kind = "election_timeout" // --election is too short for the network
	Certificate     Kind = "certificate"      // a certificate expires soon, or its file cannot be used
	IssuerFailed    Kind = "issuer_failed"    // a member gets no keys from the issuer of JWTs
	RecipeMismatch  Kind = "recipe_mismatch"  // a ZooKeeper client's recipe does not wait for another client of the same lock
	AccountShare    Kind = "account_share"    // an account has nearly used up its share of the storage or of the sessions
	OldMember       Kind = "old_member"       // a member's version is too old to run beside this one
	JobFailed       Kind = "job_failed"       // scheduled jobs have failed, hung, died or lost their locks
	JobOverdue      Kind = "job_overdue"      // scheduled jobs have not succeeded as often as expected
)

// kinds has all kinds, the most serious first.
var kinds = [...]Kind{
	RecipeMismatch, OldMember, LeaderStalled, LeaderChanges, DiskSlow, ElectionTimeout, MemberPaused, Certificate, IssuerFailed,
	AccountShare, JobFailed, JobOverdue, KeepAliveLate, HoldLong, WaitLong, ClockJump,
}

// Kinds returns all kinds, the most serious first.
func Kinds() []Kind { return slices.Clone(kinds[:]) }

// rank returns the position of a kind in kinds: 0 is the most serious. Unknown kinds, from members of a newer
// version, are last.
func (k Kind) rank() int {
	if i := slices.Index(kinds[:], k); i >= 0 {
		return i
	}
	return len(kinds)
}

// A Cause says why the keepalives of a session were late.
type Cause string

// The causes that are known.
const (
	Paused Cause = "paused" // the client's process did not run
	Ran    Cause = "ran"    // the client's process was not paused, so its keepalives were delayed or lost on their way
)

// A Notice reports trouble to operators. Members send it to each other as JSON, and clients get the same fields, except
// Redactions.
type Notice struct {
	Kind    Kind      `json:"kind"`
	Member  string    `json:"member"`            // name of the member that it is about; for a session, the one that serves it
	Since   time.Time `json:"since"`             // when the member noticed it
	Ended   time.Time `json:"ended,omitzero"`    // zero: still active
	Session string    `json:"session,omitempty"` // id; if the notice is about several sessions, one of them
	Owner   string    `json:"owner,omitempty"`   // owner name of the session's locks
	Account string    `json:"account,omitempty"` // the account that it is about, which may read it whatever its Names are
	Names   []string  `json:"names,omitempty"`   // the locks that the text mentions
	Cause   Cause     `json:"cause,omitempty"`   // why the keepalives were late, set once they have arrived; empty: not known
	Text    string    `json:"text"`
	Fix     string    `json:"fix"` // advice

	// Redactions maps each phrase of Text and Fix that has a client's host or address to a replacement without it.
	Redactions map[string]string `json:"redactions,omitempty"`

	subject string        // distinguishes notices of the same kind
	lasts   time.Duration // how long the notice stays active if it is about a single moment, such as a jump of the clock
}

// Redact removes the clients' hosts and addresses from the texts, for a reader that may not read other clients' sessions.
func (n *Notice) Redact() {
	for phrase, replacement := range n.Redactions {
		n.Text, n.Fix = strings.ReplaceAll(n.Text, phrase, replacement), strings.ReplaceAll(n.Fix, phrase, replacement)
	}
}

// addRedaction records a phrase for Redact, unless it is empty.
func (n *Notice) addRedaction(phrase, replacement string) {
	if phrase == "" {
		return
	}
	if n.Redactions == nil {
		n.Redactions = map[string]string{}
	}
	n.Redactions[phrase] = replacement
}

// compare orders notices: active ones first, then the most serious, then the oldest.
func (n *Notice) compare(b *Notice) int {
	if n.Ended.IsZero() != b.Ended.IsZero() {
		if n.Ended.IsZero() {
			return -1
		}
		return 1
	}
	return cmp.Or(
		cmp.Compare(n.Kind.rank(), b.Kind.rank()), n.Since.Compare(b.Since),
		cmp.Compare(n.Member, b.Member), cmp.Compare(n.Session, b.Session), cmp.Compare(n.Text, b.Text),
	)
}

func sortNotices(list []Notice) {
	slices.SortFunc(list, func(a, b Notice) int { return a.compare(&b) })
}

// MaxReported is the maximum number of notices in a [Report].
const MaxReported = 32

// A Report is what a member sends to the others, as a part of its registration: the record in which it publishes
// its name and addresses.
type Report struct {
	Notices []Notice      `json:"notices,omitempty"` // at most MaxReported; the active ones first, then by severity
	Omitted int           `json:"omitted,omitempty"` // number of further notices
	Pauses  []Pause       `json:"pauses,omitempty"`  // client pauses, each of which caused a notice of this or another member
	Fsync   time.Duration `json:"fsync,omitempty"`   // the member's median fsync time, rounded by RoundFsync; 0: not known
}

// NewReport returns a report with the most serious of the notices.
func NewReport(list []Notice) Report {
	list = slices.Clone(list)
	sortNotices(list)
	n := min(len(list), MaxReported)
	return Report{Notices: list[:n:n], Omitted: len(list) - n}
}

// Merge returns the notices of all reports: the active ones first, then by severity. If a pause in any report
// caused a notice, Merge adds this cause to the notice. omitted is the number of notices that the reports have left
// out.
func Merge(reports []Report) (list []Notice, omitted int) {
	var pauses []Pause
	for i := range reports {
		list, pauses = append(list, reports[i].Notices...), append(pauses, reports[i].Pauses...)
		omitted += reports[i].Omitted
	}
	for i := range list {
		list[i].explain(pauses)
	}
	sortNotices(list)
	return list, omitted
}
