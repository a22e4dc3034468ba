package job

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"time"
)

// The names of a job's values follow the job's own name.
const (
	NotBefore = "/not-before" // the end of the gap; it alone decides whether a run may start
	LastCheck = "/last-check" // empty; a client writes it to learn the leader's time
	LastRun   = "/last-run"   // a Record
	Expect    = "/expect"     // how often the job must succeed; see ParseExpect
)

// The results that a Record can have.
const (
	Succeeded  = "succeeded"
	Failed     = "failed"
	Hung       = "hung"
	Lost       = "lost"
	NotStarted = "not_started"
)

// Unknown is the result of a run without a record. A client also records it if it cannot learn the result.
const Unknown = "unknown"

// Incomplete is the result of a command that has reported a success, but whose background work was terminated. It is
// recorded as Failed, and never ends the gap: the processes may have been only a forgotten helper of a finished job.
const Incomplete = "incomplete"

// The results that only a Status can have.
const (
	Running = "running"
	Died    = "died"
)

// clockTolerance is the least difference between the clocks of two leaders that Blocks takes for a wrong clock.
const clockTolerance = 5 * time.Minute

// ForgetMargin is a time after the end of a gap in which the leader certainly keeps a job with the mark Forget. Later,
// the job's values may be new ones, whose versions have restarted.
const ForgetMargin = 5 * time.Minute

// space is the white space around a value that all clients ignore.
const space = " \t\n\v\f\r"

// Blank reports whether data has nothing but white space. Clients treat such a value as a missing one.
func Blank(data []byte) bool { return len(bytes.Trim(data, space)) == 0 }

// ParseNotBefore reads the value NotBefore: a Unix time in milliseconds, as decimal text.
func ParseNotBefore(data []byte) (ms int64, ok bool) {
	ms, err := strconv.ParseInt(string(bytes.Trim(data, space)), 10, 64)
	return ms, err == nil
}

// Blocks reports whether a gap that ends at notBefore, and was stored at written, forbids a run for a call that has
// waited this long by now. The three times are the leader's. The gap must have been over when the call began, or a call
// that waits out an outage would repeat the run that it has missed.
//
// A gap that was stored far in the future comes from a wrong clock, and does not count. That test ignores the wait,
// because a correct clock has also stored the gap of a missed run after the call began.
func Blocks(notBefore, written, now time.Time, waited time.Duration) bool {
	return notBefore.After(now.Add(-waited)) && written.Sub(now) <= max(notBefore.Sub(written), clockTolerance)
}

// NoHold is the token in the Record of a machine that could not start the job, and so has not taken the lock. All released
// versions require a positive token.
const NoHold = 1

// A Record describes a run. Its client writes it at the start, and again at the end. Times are Unix milliseconds by the
// leader's clock.
type Record struct {
	Token         int64  `json:"token"`
	Host          string `json:"host,omitempty"`
	StartMS       int64  `json:"start_ms"`
	NotBeforeMS   int64  `json:"not_before_ms"` // the value NotBefore that this run has stored
	LastSuccessMS int64  `json:"last_success_ms,omitempty"`
	Result        string `json:"result,omitempty"` // empty until the end
	EndMS         int64  `json:"end_ms,omitempty"`
	ExitCode      int    `json:"exit_code,omitempty"`
	Forget        bool   `json:"forget,omitempty"` // the leader deletes the job's values after the gap
}

// ParseRecord reads the value LastRun. It returns the zero Record if data is not a record.
func ParseRecord(data []byte) Record {
	var r Record
	if json.Unmarshal(data, &r) != nil || r.Token <= 0 || r.StartMS <= 0 {
		return Record{}
	}
	return r
}

// Superseded reports whether notBefore, the value NotBefore, comes from a later run that has written no record. A time
// before the record's start does not: a run writes its record first, and may die before its gap.
func (r *Record) Superseded(notBefore int64) bool {
	return notBefore != r.NotBeforeMS && notBefore > r.StartMS
}

// Encode returns the record as the value LastRun.
func (r *Record) Encode() []byte {
	data, _ := json.Marshal(r) // cannot fail for strings and integers
	return data
}

// An expectation is the content of the value Expect.
type expectation struct {
	MS int64 `json:"expect_ms"`
}

// ParseExpect reads the value Expect: the longest time from one success to the next. It returns 0 for other data.
func ParseExpect(data []byte) time.Duration {
	var e expectation
	if json.Unmarshal(data, &e) != nil || e.MS <= 0 || e.MS > math.MaxInt64/int64(time.Millisecond) {
		return 0
	}
	return time.Duration(e.MS) * time.Millisecond
}

// EncodeExpect returns the value Expect for a time of at least a millisecond.
func EncodeExpect(d time.Duration) []byte {
	data, _ := json.Marshal(expectation{d.Milliseconds()}) // cannot fail for an integer
	return data
}
