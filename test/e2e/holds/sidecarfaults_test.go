//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	longDelay  = 3 * noticeTime         // callers leave before it ends
	watchLimit = 120 * time.Millisecond // enough for a member's answer
)

// confirmations are the requests with which the sidecar asks whether a granted hold still exists.
var confirmations = []wire.Kind{wire.Queue, wire.Semaphore}

// delayAnswers delays the answers to forwarded requests, those to the confirmations of grants, or all frames to the sidecar.
func delayAnswers(s *sequence) {
	switch s.random.IntN(3) {
	case 0:
		s.proxy.delayResponses(wire.REST)
		s.record("to forwarded requests")
	case 1:
		s.proxy.delayResponses(confirmations...)
		s.record("to confirmations")
	default:
		onLink(func(_ *sequence, l *link) string {
			l.stalls[toClient] = time.Now().Add(longDelay)
			return "with all other frames"
		})(s)
	}
}

// upset runs a fault of the sidecar as the current step, unless another one is running.
func (s *sequence) upset(arguments string, fault func(context.Context) error) {
	if s.isUpset() {
		return
	}
	s.yield()
	s.launch(arguments, nil, time.Hour, fault)
	s.app.fault = s.calls[len(s.calls)-1]
}

func (s *sequence) isUpset() bool { return slices.Contains(s.calls, s.app.fault) }

// loseSession cuts the stream until the sidecar has given up its session. The cluster keeps that session a little longer,
// as after the loss of the quorum, and grants its waiters their locks.
func loseSession(s *sequence) {
	if len(s.app.orders) < 2 {
		return
	}
	s.upset("", func(ctx context.Context) error {
		session := s.app.state().Session
		if session == "" {
			return errors.New("the sidecar has no session")
		}
		s.proxy.cutStreams(true)
		givenUp := clustertest.PollEvery(ctx, s.mode.ttl/10, func() bool {
			_, _ = s.rest.KeepSessionAlive(ctx, session) // a step may have closed it
			return s.app.state().Session != session
		})
		entries, err := s.read(ctx, s.rest)
		s.proxy.cutStreams(false)
		if !givenUp || err != nil {
			return errors.Join(ctx.Err(), err)
		}
		s.locked(func() {
			s.disturbAll()
			for _, e := range where(entries, func(e entry) bool { return e.Session == session && e.State == waiting }) {
				s.app.overdue[e.tag()] = session
			}
			s.action = "after the loss, wait for a ticket"
			for _, o := range idle((*order).hasTicket)(s) {
				awaitTicket(s, o)
			}
		})
		for _, e := range where(entries, func(e entry) bool { return e.State == held }) {
			_ = s.rest.Do(ctx, http.MethodPost, e.path()+"/release", fields{"force": true, "token": e.Token}, 0, &struct{}{}) // it may have ended
		}
		free := entry{Name: s.prefix + "free"} // an application may name the session of an earlier answer
		q := question{method: http.MethodPost, path: free.path() + "/acquire", body: fields{"session": session}}
		if _, err := s.app.ask(ctx, q, &free); err == nil {
			s.contradict("the sidecar has granted %s in a session that it had given up", free)
		}
		time.Sleep(longDelay)
		return s.rest.CloseSession(ctx, session)
	})
}

func stopSidecar(s *sequence) { s.drain(s.sigterm()) }

func raiseDoubt(s *sequence) {
	if s.app.heartbeat != "" {
		s.drain(s.missingHeartbeat())
	}
}

// A drainCause is a fault that makes the sidecar give up its session.
type drainCause struct {
	name   string
	begin  func() error
	finish func(ctx context.Context, session string) error // waits for the end of the drain, and makes the sidecar usable again
}

// sigterm stops the sidecar while the application works, and starts a new sidecar after the exit.
func (s *sequence) sigterm() drainCause {
	process := s.app.process
	return drainCause{
		name:  "SIGTERM",
		begin: func() error { return process.Process.Signal(syscall.SIGTERM) },
		finish: func(context.Context, string) error {
			if err := process.Wait(); err != nil {
				s.contradict("the sidecar has ended with: %v", err)
			}
			return s.startSidecar()
		},
	}
}

// missingHeartbeat deletes the heartbeat of the working application, until the sidecar has given up its session.
func (s *sequence) missingHeartbeat() drainCause {
	return drainCause{
		name:  "no heartbeat",
		begin: func() error { return os.Remove(s.app.heartbeat) },
		finish: func(ctx context.Context, session string) error {
			clustertest.Poll(ctx, func() bool { return session == "" || s.app.state().Session != session })
			return s.app.beat()
		},
	}
}

func (a *application) beat() error { return os.WriteFile(a.heartbeat, nil, 0o600) }

// drain runs a drain as the current step. The application mostly releases its holds in it.
func (s *sequence) drain(cause drainCause) {
	works := func(o *order) bool { return !o.released && o.isGranted() && s.isIntact(o) }
	if !slices.ContainsFunc(s.app.orders, works) && s.chance(90) {
		return
	}
	work, releases := oneOf(s, 10*time.Millisecond, 200*time.Millisecond), s.chance(60)
	s.upset(fmt.Sprint("work=", work, " releases=", releases), func(ctx context.Context) error {
		return s.runDrain(ctx, cause, work, releases)
	})
}

// runDrain begins a drain, and returns after its end. The application works a little longer, and may then release its orders.
func (s *sequence) runDrain(ctx context.Context, cause drainCause, work time.Duration, releases bool) error {
	before, end := s.app.state(), time.Now().Add(s.app.stopTimeout)
	s.locked(func() {
		for _, h := range before.Holds { // after its deadline, the session may be lost
			s.app.awaited[holdKey{h.Name, h.Token}] = slices.MinFunc([]time.Time{end, h.Deadline}, time.Time.Compare)
		}
	})
	if err := cause.begin(); err != nil {
		s.contradict("begin the drain: %v", err)
	}
	time.Sleep(work)
	_, _ = s.read(ctx, s.rest) // it checks the safe times
	s.locked(func() {
		if s.action = "during the drain, release"; releases {
			s.giveUpOrders()
		}
	})
	if err := cause.finish(ctx, before.Session); err != nil {
		s.contradict("continue after the drain: %v", err)
	}
	_, err := s.read(ctx, s.rest)
	return err
}

// isAwaited reports whether a draining sidecar must still wait for the release of a hold. An injected error may end its session.
func (s *sequence) isAwaited(h entry) bool {
	return time.Now().Before(s.app.awaited[h.key()]) && !s.disturbed[h.Name] && s.proxy.errors.any == 0
}

// checkForwarded checks the result of the first request that releases an order.
func (s *sequence) checkForwarded(o *order, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if clustertest.ErrorCode(err) == "app_absent" && !o.mayBeAtLimit() && slices.ContainsFunc(o.holds, s.isAwaited) {
		s.contradictLocked("the draining sidecar has not forwarded the release of #%s: %v", o.tag, err)
	}
}
