package stream

import (
	"fmt"
	"runtime/debug"

	"github.com/lockkeeper/lockkeeper/httpapi/operation"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
)

// flags describe how the stream treats a kind of request, besides calling its handler.
type flags uint8

const (
	selfCleaning   flags = 1 << iota // undoes its own work when it is cancelled, for example leaves the queue
	returnsSession                   // its answer names a session, which may have been lost in the meantime
	returnsHold                      // its answer names holds, which may have been lost in the meantime
	usesSession                      // its session must be attached to the stream, except in a forced release
)

// handlers has an entry for each kind of request that gets an answer: its name in the
// metrics, its rules, the function that fills in the answer or returns an error, and its flags.
var handlers = [wire.MaxRequest + 1]struct {
	name string
	operation.Rules
	handle func(*stream, *job) error
	flags  flags
}{
	wire.Hello: {"hello", operation.Hello, (*stream).hello, 0},
	wire.REST:  {"rest", operation.Rules{}, (*stream).rest, 0}, // the request's route has its rules

	wire.Open:   {"open", operation.OpenSession, (*stream).openSession, returnsSession},
	wire.Attach: {"attach", operation.AttachSession, (*stream).attachSession, returnsSession},
	wire.Close:  {"close", operation.CloseSession, (*stream).closeSession, 0},
	wire.Touch:  {"touch", operation.Touch, (*stream).keepAlive, 0},

	wire.Acquire:    {"acquire", operation.Acquire, call((*service.Service).Acquire, fillHold), usesSession | returnsHold | selfCleaning},
	wire.Enqueue:    {"enqueue", operation.Acquire, call((*service.Service).Enqueue, fillPlace), usesSession | returnsHold | selfCleaning},
	wire.Await:      {"await", operation.Acquire, call((*service.Service).Await, fillAwaited), returnsHold | selfCleaning},
	wire.Leave:      {"leave", operation.Release, call((*service.Service).Leave, fillRelease), 0},
	wire.Release:    {"release", operation.Release, call((*service.Service).Release, fillRelease), usesSession},
	wire.Queue:      {"queue", operation.Read, list((*service.Service).Queue, fillQueue), 0},
	wire.Downgrade:  {"downgrade", operation.Downgrade, call((*service.Service).Downgrade, fillHold), usesSession | returnsHold},
	wire.AcquireAll: {"acquire_all", operation.Acquire, call((*service.Service).AcquireAll, fillHolds), usesSession | returnsHold | selfCleaning},
	wire.ReleaseAll: {"release_all", operation.Release, call((*service.Service).ReleaseAll, fillAllReleased), usesSession},
	wire.Deadlocks:  {"deadlocks", operation.Read, (*stream).deadlocks, 0},
	wire.Blockers:   {"blockers", operation.Read, call((*service.Service).Blockers, fillChain), 0},

	wire.Fence: {"fence", operation.Read, call((*service.Service).Fence, fillFence), 0},
	wire.Check: {"check", operation.CheckFence, call((*service.Service).CheckFence, fillFence), 0},

	wire.Subscribe:   {"subscribe", operation.Subscribe, (*stream).subscribe, 0},
	wire.Unsubscribe: {"unsubscribe", operation.Unsubscribe, (*stream).unsubscribe, 0},

	wire.AcquirePermits: {"acquire_permits", operation.Acquire, call((*service.Service).AcquirePermits, fillHold), usesSession | returnsHold | selfCleaning},
	wire.EnqueuePermits: {"enqueue_permits", operation.Acquire, call((*service.Service).EnqueuePermits, fillPlace), usesSession | returnsHold | selfCleaning},
	wire.ReleasePermits: {"release_permits", operation.Release, call((*service.Service).ReleasePermits, fillRelease), usesSession},
	wire.Semaphore:      {"semaphore", operation.Read, list((*service.Service).Semaphore, fillSemaphore), 0},
	wire.SetLimit:       {"set_limit", operation.SetLimit, call((*service.Service).SetLimit, fillLimit), 0},

	wire.SetBarrier:    {"set_barrier", operation.SetBarrier, call((*service.Service).SetBarrier, fillBarrier), 0},
	wire.RemoveBarrier: {"remove_barrier", operation.RemoveBarrier, call((*service.Service).RemoveBarrier, fillBarrier), 0},
	wire.AwaitBarrier:  {"await_barrier", operation.WaitBarrier, call((*service.Service).WaitBarrier, fillBarrier), 0},
	wire.Enter:         {"enter", operation.EnterBarrier, call((*service.Service).EnterBarrier, fillParticipant), usesSession | selfCleaning},
	wire.Exit:          {"exit", operation.LeaveBarrier, call((*service.Service).LeaveBarrier, fillParticipant), usesSession},
	wire.Barrier:       {"barrier", operation.Read, (*stream).getBarrier, 0},

	wire.GetValue:    {"get_value", operation.Read, (*stream).getValue, 0},
	wire.PutValue:    {"put_value", operation.WriteValue, call((*service.Service).PutValue, fillValue), 0},
	wire.DeleteValue: {"delete_value", operation.WriteValue, call((*service.Service).DeleteValue, fillRevision), 0},

	wire.Campaign:   {"campaign", operation.Acquire, call((*service.Service).Campaign, fillHold), usesSession | returnsHold | selfCleaning},
	wire.Candidates: {"candidates", operation.Read, list((*service.Service).Candidates, fillQueue), 0},
	wire.Proclaim:   {"proclaim", operation.Proclaim, call((*service.Service).Proclaim, fillRelease), usesSession},
	wire.HandOver:   {"handover", operation.Release, call((*service.Service).HandOver, fillRelease), usesSession},
	wire.Observe:    {"observe", operation.Subscribe, (*stream).observe, 0},
}

// process carries out a request, or the rest of it, in a worker.
func (s *stream) process(j *job) {
	handle := (*stream).handle
	if j.begun != nil {
		handle = inlineHandlers[j.request.Kind].finish
	}
	s.encodeAnswer(j, s.callHandler(j, handle))
}

func (s *stream) handle(j *job) error {
	if j.request.Kind != wire.REST {
		if err := s.checkRole(j); err != nil {
			return err
		}
	} else if !s.server.cfg.Service.Accounts.IsValid(s.client) { // REST checks the credentials of each request
		s.startDrain()
		return errShuttingDown
	}
	return handlers[j.request.Kind].handle(s, j)
}

// checkRole returns an error if the client lacks the request's role for every name.
func (s *stream) checkRole(j *job) error {
	return s.server.cfg.Service.Accounts.CheckAny(s.client, access.RequiredRole(j.rules.Needs))
}

// callHandler calls handle. If that panics, the client gets an error and the member keeps running.
func (s *stream) callHandler(j *job, handle func(*stream, *job) error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			s.server.log.Error("stream handler panicked", "kind", int(j.request.Kind), "panic", fmt.Sprint(v), "stack", string(debug.Stack()))
			err = errInternal
		}
	}()
	h := &handlers[j.request.Kind]
	j.flags, j.rules = h.flags, h.Rules
	return handle(s, j)
}

// encodeAnswer encodes the answer for finishLocked. err is the result of the handler.
func (s *stream) encodeAnswer(j *job, err error) {
	code := "ok"
	switch {
	case err == nil:
		j.answer.Kind, j.answer.ID = wire.OK, j.request.ID
		j.encoded = wire.AppendFrame(j.encoded[:0], &j.answer)
	case err == errAlreadyAnswered: //nolint:errorlint // never wrapped
		j.encoded = j.encoded[:0]
	default:
		code = s.server.setError(j, err)
		j.encoded = wire.AppendFrame(j.encoded[:0], &j.answer)
	}
	if j.rest == nil { // else the REST API has counted it
		s.countRequest(j.request.Kind, code, s.elapsed()-j.started)
	}
}

func (s *stream) hello(j *job) error {
	h, l := s.server.cfg.Hello(), &s.server.limits
	a := &j.answer
	a.Member, a.Cluster, a.Version, a.Endpoints = h.Member, h.Cluster, h.Version, h.Endpoints
	a.MaxFrame, a.MaxInFlight = int64(l.MaxFrameBytes), int64(l.MaxInFlight)
	a.MaxLockDelayMS = h.MaxLockDelay.Milliseconds()
	a.ServesREST = s.server.cfg.REST != nil // a sidecar of version 0.12.0 leaves a member without it
	return nil
}
