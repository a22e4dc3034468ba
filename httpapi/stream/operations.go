package stream

import (
	"math"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// apiName is the protocol that is recorded for holders and waiters that use the stream API.
const apiName = "stream"

// call returns a handler that carries out an operation. fill copies the result to the answer.
func call[T any](op service.Operation[T], fill func(*job, T)) func(*stream, *job) error {
	return func(s *stream, j *job) error {
		if err := s.readRequest(j); err != nil {
			return err
		}
		return execute(j, op, fill)
	}
}

// list is like call, for an operation that reads a list.
func list[T any](op service.Operation[T], fill func(*job, T)) func(*stream, *job) error {
	return func(s *stream, j *job) error {
		if err := s.readRequest(j); err != nil {
			return err
		}
		j.in.Limit = s.pageLimit(&j.request)
		return s.answerList(j, j.in.Limit, func() error { return execute(j, op, fill) })
	}
}

// execute carries out an operation with the request in j.in, and fills in the answer.
func execute[T any](j *job, op service.Operation[T], fill func(*job, T)) error {
	result, err := service.Do(j, j.stream.server.cfg.Service, op, &j.in)
	if err == nil {
		fill(j, result)
	}
	return err
}

// readRequest converts the frame of a request to j.in. Operations with priority renew or release something. For
// them it sets RenewsOrReleases, which lets a client do so with its own holds even if its account has lost the right to their names.
func (s *stream) readRequest(j *job) error {
	f := &j.request
	switch {
	case f.WaitMS < -1:
		return service.BadInput("wait_ms", "is below -1", "send 0 to try once, or -1 to wait without limit")
	case f.Permits < 0 || f.Permits > math.MaxInt32:
		return service.BadInput("permits", "is not between 1 and 2^31-1", "send a number of permits, or leave it out")
	case f.PermitLimit < 0 || f.PermitLimit > math.MaxInt32:
		return service.BadInput("permit_limit", "is not between 1 and 2^31-1", "send a number of permits, or leave it out")
	case f.DataVersion < -2 || f.DataVersion > math.MaxInt32:
		return service.BadInput("data_version", "is not between -2 and 2^31-1", "send the data_version of an earlier answer, -2 to create the value, or -1 to overwrite any version")
	}
	j.in = service.Request{
		Request: lock.Request{
			Name: f.Name, Session: lease.ID(f.Session), Owner: f.Owner, Reason: f.Reason, Metadata: f.Metadata, RequestID: f.RequestID,
			Mode: lock.Mode(f.Mode), Compat: lock.Compat(f.Compat), Deadlock: lock.DeadlockMode(f.Deadlock), LockDelay: millis(f.LockDelayMS), Reentrant: f.Reentrant, MaxQueue: int(min(max(f.MaxQueue, 0), math.MaxInt32)),
			LastToken: lock.Token(f.LastToken), Protocol: apiName, ClientKeepsAlive: true, OnWait: j.onWait,
		},
		Names: f.Names, Wait: millis(f.WaitMS), RemoteAddr: s.remoteAddr, Needs: j.rules.Needs, RenewsOrReleases: j.rules.Priority, Token: lock.Token(f.Token), Ticket: f.Ticket, Force: f.Force, OnAnswer: j.onCommit,
		Permits: int(f.Permits), PermitLimit: int(f.PermitLimit), Count: int(min(f.Count, math.MaxInt32)), Participant: f.Participant,
		Value: f.Value, Priority: f.Priority, Candidate: lock.Token(f.Candidate),
		Data: f.Data, Version: int32(f.DataVersion), Lock: f.Lock,
		Read: lock.Read{Linearizable: true},
	}
	if f.Kind == wire.Leave { // without a generation, the release counts as another client's
		j.in.Generation, _ = s.generation(uint64(lock.TicketSession(f.Ticket)))
	}
	if (f.Kind == wire.PutValue || f.Kind == wire.DeleteValue) && f.Token != 0 && f.Session != 0 {
		generation, err := s.generation(f.Session)
		j.in.Sender = data.Sender{Session: j.in.Session, Connection: s.ownerOf(generation)}
		return err
	}
	if j.flags&usesSession == 0 {
		return nil
	}
	if f.Force && (f.Kind == wire.Release || f.Kind == wire.ReleasePermits) {
		j.in.Session = 0 // a forced release needs no session
		return nil
	}
	var err error
	j.in.Generation, err = s.generation(f.Session)
	return err
}

// maxDuration caps the times in requests: it is as good as no limit, and adding to it does not overflow.
const maxDuration = 100 * 365 * 24 * time.Hour

// millis converts milliseconds to a duration. Negative values become -1 ms.
func millis(ms int64) time.Duration {
	return time.Duration(max(min(ms, maxDuration.Milliseconds()), -1)) * time.Millisecond
}

func unixMillis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// getBarrier answers with the state of a barrier or, if the request has a limit or a count, with the state and
// the participants of a double barrier.
func (s *stream) getBarrier(j *job) error {
	if err := s.readRequest(j); err != nil {
		return err
	}
	if j.request.Count == 0 && j.request.Limit == 0 {
		return execute(j, (*service.Service).Barrier, fillBarrier)
	}
	j.in.Limit = int(min(max(j.request.Limit, 1), int64(s.server.limits.PageLimit)))
	return s.answerList(j, j.in.Limit, func() error { return execute(j, (*service.Service).DoubleBarrier, fillDoubleBarrier) })
}

// defaultCycles is how many cycles the answer to DEADLOCKS has at most if the request sets no limit.
const defaultCycles = 16

func (s *stream) deadlocks(j *job) error {
	if err := s.readRequest(j); err != nil {
		return err
	}
	if j.in.Limit = defaultCycles; j.request.Limit > 0 {
		j.in.Limit = s.pageLimit(&j.request)
	}
	// The search visits every waiter, whatever the request's limit. MaxInt makes answerList throttle it like a long list.
	return s.answerList(j, math.MaxInt, func() error { return execute(j, (*service.Service).Deadlocks, fillDeadlocks) })
}
