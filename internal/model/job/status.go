package job

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Status describes the last run of a job. It is the field "job" of GET /v1/locks/{name}. Unknown times are zero.
type Status struct {
	Summary     string    `json:"summary"` // all other fields, as one line without control characters
	Result      string    `json:"result"`
	Host        string    `json:"host,omitempty"`
	Started     time.Time `json:"started,omitzero"`
	Ended       time.Time `json:"ended,omitzero"`
	ExitCode    int       `json:"exit_code,omitempty"`
	LastSuccess time.Time `json:"last_success,omitzero"`
	NotBefore   time.Time `json:"not_before,omitzero"`
}

// A Reader reads the data of one job. No call may return an older state than an earlier call.
type Reader struct {
	Value  func(suffix string) ([]byte, error) // returns nil if there is no such value
	Holder func() (token int64, err error)     // returns 0 if no client holds the job's lock
}

// maxReads limits how often Status reads again because a run has started or ended meanwhile.
const maxReads = 3

// Status returns the status of the job, or nil if the name has no data of a job.
func (r Reader) Status() (*Status, error) {
	record, err := r.record()
	if err != nil {
		return nil, err
	}
	for read := 1; ; read++ {
		status, err := r.statusWith(&record)
		if status == nil {
			return nil, err
		}
		// A run that ends between the reads would seem to have died, and one that starts would seem to have no record.
		latest, err := r.record()
		if err != nil {
			return nil, err
		}
		if latest == record || read == maxReads {
			status.Summary = status.summary()
			return status, nil
		}
		record = latest
	}
}

func (r Reader) record() (Record, error) {
	data, err := r.Value(LastRun)
	return ParseRecord(data), err
}

// statusWith compares a record with the end of the gap and with the lock's holder.
func (r Reader) statusWith(record *Record) (*Status, error) {
	data, err := r.Value(NotBefore)
	notBefore, hasValue := ParseNotBefore(data)
	if err != nil || !hasValue && record.Token == 0 {
		return nil, err
	}
	s := &Status{Result: Unknown, LastSuccess: timeOf(record.LastSuccessMS), NotBefore: timeOf(notBefore)}
	if record.Token == 0 || !s.NotBefore.IsZero() && record.Superseded(notBefore) {
		return s, nil // a later run has written no record
	}
	s.Host, s.Started, s.Ended, s.ExitCode = record.Host, timeOf(record.StartMS), timeOf(record.EndMS), record.ExitCode
	switch record.Result {
	case Succeeded, Failed, Hung, Lost, NotStarted:
		s.Result = record.Result
	case "":
		holder, err := r.Holder()
		if err != nil {
			return nil, err
		}
		s.Result = Died
		if holder == record.Token {
			s.Result = Running
		}
	}
	return s, nil
}

// timeOf converts Unix milliseconds. It returns the zero time for 0, and for times that RFC 3339 cannot express.
func timeOf(ms int64) time.Time {
	t := time.UnixMilli(ms).UTC()
	if ms <= 0 || t.Year() > 9999 {
		return time.Time{}
	}
	return t
}

// Subject returns "last run", or "last recorded run" after a reset: without the end of the gap, there is no sign of a
// later run that wrote no record.
func (s *Status) Subject() string {
	if s.NotBefore.IsZero() && s.Result != Unknown && s.Result != Running {
		return "last recorded run"
	}
	return "last run"
}

// Outcome returns the result in words that follow Subject: "failed with exit code 3".
func (s *Status) Outcome() string {
	switch s.Result {
	case Succeeded:
		return "succeeded"
	case Failed:
		if s.ExitCode != 0 {
			return fmt.Sprintf("failed with exit code %d", s.ExitCode)
		}
		return "failed"
	case Hung:
		return "hung and was ended"
	case Lost:
		return "lost its lock"
	case NotStarted:
		return "could not start"
	case Running:
		return "is running"
	case Died:
		return "died or was cut off"
	}
	return "has no known result"
}

func (s *Status) summary() string {
	text := "the " + s.Subject() + " " + s.Outcome()
	if s.Host != "" {
		text += " on " + quoteHost(s.Host)
	}
	switch {
	case s.Started.IsZero():
		text += " (its client has written no record)"
	case s.Ended.IsZero():
		text += " (started " + s.Started.Format(time.RFC3339) + ")"
	default:
		text += " (" + s.Started.Format(time.RFC3339) + " to " + s.Ended.Format(time.RFC3339) + ")"
	}
	if s.LastSuccess.IsZero() {
		text += "; no recorded success"
	} else {
		text += "; last recorded success " + s.LastSuccess.Format(time.RFC3339)
	}
	if !s.NotBefore.IsZero() {
		text += "; end of the gap " + s.NotBefore.Format(time.RFC3339)
	}
	return text
}

// quoteHost returns a host name as it is. It shortens and quotes other text, which any client can have written.
func quoteHost(host string) string {
	const longest = 80
	if len(host) > longest || strings.ContainsFunc(host, func(r rune) bool { return r == ' ' || !strconv.IsPrint(r) }) {
		return fmt.Sprintf("%.*q", longest, host)
	}
	return host
}
