package jobindex

import (
	"math"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Durations in milliseconds, the unit of all times in this package.
const (
	minute = int64(time.Minute / time.Millisecond)

	failureCounts  = 24 * 60 * minute // how long a failure counts if the job has no expectation
	forgetAfter    = 10 * minute      // from the end of a marked job's gap to its deletion
	rememberGone   = 60 * minute      // how long a late write of job.LastCheck is attributed to a deleted job
	clockTolerance = 5 * minute       // a success that lies less far in the future always counts

	never = int64(math.MaxInt64)
)

// suffixes returns the names of a job's values in the order of their deletion. The record is last, because it has the mark.
func suffixes() [4]string { return [...]string{job.LastCheck, job.Expect, job.NotBefore, job.LastRun} }

// A value is the state of one of a job's znodes.
type value struct {
	suffix              string
	data                []byte // shared with the tree
	czxid, mzxid, mtime int64
	version             int32
}

// A failure is a run that has failed, hung, died or lost its lock.
type failure struct {
	result    string // empty: there is none
	token, at int64
}

// A Job is the state of a scheduled job at one moment. A change of the tree replaces the Job, so it may be read at any time.
type Job struct {
	Name   string
	Expect time.Duration // the longest time from one success to the next; 0: no expectation
	Forget bool          // the leader will delete the job

	values   []value       // without foreign content
	acls     [][]znode.ACL // those that do not let every client read
	host     string        // of the last recorded run
	running  int64         // token of the recorded run, while it holds the lock
	failure  failure       // the latest one since the last success
	expected int64         // the last success or, if that is later, the start of the expectation
	forgetAt int64         // 0: never
	goneAt   int64         // when a deleted job was last seen; 0: the job exists

	wake, retryAt int64 // guarded by Index.mu: the key in Index.timers; the earliest time of the next attempt to forget
}

// read returns the job at path after a change at the time now, or nil if there is none. before is its previous state, or nil.
func read(t *znode.Tree, path string, before *Job, now int64) *Job {
	j := &Job{Name: path[1:]}
	var record job.Record
	dir, ok := t.Get(path)
	if ok {
		record = j.readValues(t, dir)
	}
	if !slices.ContainsFunc(j.values, func(v value) bool { return v.suffix != job.LastCheck }) {
		return j.asGone(before, now)
	}
	j.host, j.expected = record.Host, max(record.LastSuccessMS, j.value(job.Expect).mtime)
	if head := dir.QueueHead(); head != nil && head.Czxid() == record.Token && head.Kind() == znode.Ephemeral && record.Result == "" {
		j.running = record.Token
	}
	j.failure = j.lastFailure(&record, before, now)
	j.forgetAt = j.timeToForget(&record)
	j.Forget = j.forgetAt != 0
	return j
}

// readValues collects the children of dir that have the names and formats of a job's values. It returns the record.
func (j *Job) readValues(t *znode.Tree, dir *znode.Node) (record job.Record) {
	j.addACL(dir)
	for _, suffix := range suffixes() {
		n, ok := t.Get(dir.Path() + suffix)
		if !ok || n.Kind() != znode.Persistent {
			continue
		}
		switch suffix {
		case job.LastCheck:
			ok = job.Blank(n.Data())
		case job.Expect:
			j.Expect = job.ParseExpect(n.Data())
			ok = j.Expect != 0
		case job.NotBefore:
			_, ok = job.ParseNotBefore(n.Data())
		case job.LastRun:
			record = job.ParseRecord(n.Data())
			ok = record.Token != 0
		}
		if ok {
			s := n.Stat()
			j.values = append(j.values, value{suffix, n.Data(), s.Czxid, s.Mzxid, s.Mtime, s.Version})
			j.addACL(n)
		}
	}
	return record
}

func (j *Job) addACL(n *znode.Node) {
	if !znode.Permits(n.ACL(), nil, znode.PermRead) {
		j.acls = append(j.acls, n.ACL())
	}
}

// hidden reports whether an ACL keeps some clients from listing the job.
func (j *Job) hidden() bool { return len(j.acls) > 0 }

// value returns the zero value if the job lacks it.
func (j *Job) value(suffix string) value {
	for _, v := range j.values {
		if v.suffix == suffix {
			return v
		}
	}
	return value{}
}

// asGone handles a name that has no value of a job, except perhaps job.LastCheck. An empty znode with that name may belong
// to another program. So it is forgotten only if it has appeared while or after the job was deleted.
func (j *Job) asGone(before *Job, now int64) *Job {
	switch {
	case before == nil, len(j.values) > 0 && before.goneAt == 0 && !before.Forget:
		return nil
	case len(j.values) > 0:
		j.forgetAt = now
	}
	j.goneAt = now
	return j
}

// lastFailure returns the latest failure since the last success. A run replaces the record when it starts, so only before
// knows the failure of an earlier run.
func (j *Job) lastFailure(r *job.Record, before *Job, now int64) failure {
	if before == nil {
		before = &Job{}
	}
	switch {
	case r.Token == 0:
	case r.Result == job.Failed, r.Result == job.Hung, r.Result == job.Lost:
		return failure{r.Result, r.Token, j.lastWritten(r)}
	case j.running != 0, r.Result == job.NotStarted:
		if r.LastSuccessMS <= before.failure.at {
			return before.failure
		}
	case r.Result != "": // a success, or the end of a run whose client never learns a result
	case before.running == r.Token:
		return failure{job.Died, r.Token, now}
	case before.failure.token == r.Token:
		return before.failure
	default: // the tree does not show when the run has died
		return failure{job.Died, r.Token, j.lastWritten(r)}
	}
	return failure{}
}

// lastWritten returns the end of the recorded run, or else its start.
func (j *Job) lastWritten(r *job.Record) int64 {
	return min(max(r.StartMS, r.EndMS), j.value(job.LastRun).mtime)
}

// timeToForget returns when the leader may delete the job, or 0. A reset does not bring that time forward, because the
// run's client relies on job.ForgetMargin. A run that dies late stays for as long, so that it raises an alert.
func (j *Job) timeToForget(r *job.Record) int64 {
	if notBefore, ok := job.ParseNotBefore(j.value(job.NotBefore).data); !r.Forget || j.Expect != 0 || ok && r.Superseded(notBefore) {
		return 0
	}
	return min(max(r.NotBeforeMS, j.lastWritten(r), j.failure.at), never-forgetAfter) + forgetAfter
}

// A period is the time from its start to just before its end.
type period struct{ start, end int64 }

func (p period) contains(now int64) bool { return p.start <= now && now < p.end }

// next returns the first time after now at which the result of contains changes.
func (p period) next(now int64) int64 {
	switch {
	case now < p.start:
		return p.start
	case now < p.end:
		return p.end
	}
	return never
}

// always contains every time.
func always() period { return period{0, never} }

// failing returns when the job counts as failed. A failure far in the future comes from a wrong clock.
func (j *Job) failing() period {
	switch {
	case j.failure.result == "":
		return period{}
	case j.Expect != 0:
		return always()
	}
	return period{j.failure.at - failureCounts, j.failure.at + failureCounts}
}

// punctual returns when the job is not overdue. A success far in the future comes from a wrong clock, and must not hide
// that the job has stopped.
func (j *Job) punctual() period {
	if j.Expect == 0 {
		return always()
	}
	expect := j.Expect.Milliseconds()
	return period{j.expected - max(expect, clockTolerance), min(j.expected, never-expect) + expect}
}

// forgettable returns when the leader tries to delete the job. The caller holds Index.mu.
func (j *Job) forgettable() period {
	if j.forgetAt == 0 {
		return period{}
	}
	return period{max(j.forgetAt, j.retryAt), never}
}

// Failure returns the result of the failed run that counts at the time now, or "". It need not be the last run.
func (j *Job) Failure(now time.Time) string {
	if !j.failing().contains(now.UnixMilli()) {
		return ""
	}
	return j.failure.result
}

// Overdue reports whether the job has not succeeded as often as expected.
func (j *Job) Overdue(now time.Time) bool { return !j.punctual().contains(now.UnixMilli()) }

// Troubled reports whether the job has a failure that counts, or is overdue.
func (j *Job) Troubled(now time.Time) bool { return j.Failure(now) != "" || j.Overdue(now) }

// Changed returns the time and the zxid of the last write of any of the job's values.
func (j *Job) Changed() (at time.Time, zxid int64) {
	var ms int64
	for _, v := range j.values {
		ms, zxid = max(ms, v.mtime), max(zxid, v.mzxid)
	}
	return time.UnixMilli(ms), zxid
}

// Status describes the job's last run.
func (j *Job) Status() *job.Status {
	s, _ := job.Reader{ // these functions cannot fail
		Value:  func(suffix string) ([]byte, error) { return j.value(suffix).data, nil },
		Holder: func() (int64, error) { return j.running, nil },
	}.Status()
	if s == nil { // the job has only an expectation
		return &job.Status{Summary: "no recorded run", Result: job.Unknown}
	}
	return s
}
