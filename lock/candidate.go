package lock

import (
	"unicode/utf8"

	"github.com/lockkeeper/lockkeeper/lease"
)

// A Candidacy has the fields that an election's candidate adds to a lock request. Package election
// documents them.
type Candidacy struct {
	Value    string
	Priority int64
}

func (r *Request) encodeData(c *contenderData) ([]byte, error) {
	if r.Candidacy == nil {
		return c.encode()
	}
	c.Value, c.Priority = r.Candidacy.Value, r.Candidacy.Priority
	c.Standby = r.campaignsAsStandby(c)
	return c.encodeCandidate()
}

// infix returns the part of the contender's name between the UUID and the sequence number.
func (r *Request) infix() string {
	if r.Compat == CompatLatch {
		return latchInfix
	}
	return r.Mode.infix()
}

const latchInfix = "-latch-"

// encodeCandidate returns the data of a candidate's znode. If a client sets only the value, the data is the bare
// value, as in Curator's and kazoo's elections. A value that starts with "{" is the exception, because it could be
// mistaken for JSON.
func (c *contenderData) encodeCandidate() ([]byte, error) {
	if !utf8.ValidString(c.Value) {
		return nil, &lease.InputError{Field: "value", Problem: "is not UTF-8", Fix: "send UTF-8 text"}
	}
	bare := c.Owner == "" && c.Reason == "" && len(c.Metadata) == 0 && c.Priority == 0
	if bare && c.Value != "" && c.Value[0] != '{' {
		return []byte(c.Value), nil
	}
	// Data without a protocol counts as a value.
	c.Election = c.Value == "" && c.Priority == 0 && c.Protocol != ""
	return c.encode()
}

// ReplaceCandidateValue returns the data of a candidate's znode with the value replaced.
func ReplaceCandidateValue(data []byte, value string) ([]byte, error) {
	c := decodeContenderData(data)
	if c.Value == string(data) {
		// The old value was the whole data, so the candidate has set no other field. Drop the owner, into which
		// decodeContenderData has copied a short value.
		c = contenderData{}
	}
	if len(c.Entries) > 0 { // a new value could replace the count of its acquires
		return nil, &lease.InputError{Field: "name", Problem: "is held as a reentrant lock, which has no value", Fix: "campaign for it instead"}
	}
	c.Value = value
	return c.encodeCandidate()
}
