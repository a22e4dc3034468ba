package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// Answers of a releaseScene, besides error codes.
const (
	answerOK   = "ok"
	answerNone = "none"
)

// A releaseScene has the holds of one call, and a member that answers their releases and hand-overs from a list.
type releaseScene struct {
	t       *testing.T
	cluster *fakeCluster
	client  *Client
	holds   []*Hold
	unlock  func(context.Context) error // of the Hold or the MultiHold

	// Guarded by cluster.mu.
	answers    []string                       // for the requests about each lock; the last one is repeated
	requests   map[string]int                 // their number so far, by lock
	unanswered map[string][]func(code string) // by lock; each answers a request that got answerNone
}

func newReleaseScene(t *testing.T, answers ...string) *releaseScene {
	s := &releaseScene{t: t, cluster: newFakeCluster(fakeTTL), answers: answers}
	s.requests, s.unanswered = map[string]int{}, map[string][]func(string){}
	s.cluster.afterRequest = s.answer
	s.client = s.cluster.client(t)
	return s
}

func (s *releaseScene) answer(st *fakeStream, r *wire.Frame) bool {
	id := r.ID
	send := func(code string) {
		if code == answerOK {
			st.sendLocked(&wire.Frame{Kind: wire.OK, ID: id})
		} else {
			st.sendLocked(&wire.Frame{Kind: wire.Error, ID: id, Code: code})
		}
	}
	switch r.Kind {
	case wire.Campaign, wire.AcquireAll:
		granted := []wire.Contender{{Token: 7}, {Token: 9}} // a repeated acquire can get a lock again, with a later token
		st.sendLocked(&wire.Frame{Kind: wire.OK, ID: id, State: wire.Held, Token: 7, Names: r.Names, Contenders: granted})
	case wire.Release, wire.HandOver:
		if code := s.answers[min(s.requests[r.Name], len(s.answers)-1)]; code == answerNone {
			s.unanswered[r.Name] = append(s.unanswered[r.Name], send)
		} else {
			send(code)
		}
		s.requests[r.Name]++
	default:
		return true
	}
	return false
}

func (s *releaseScene) takeOne() *Hold {
	h := lock(s.t, s.client.Mutex("x"))
	s.holds, s.unlock = []*Hold{h}, h.Unlock
	return h
}

func (s *releaseScene) takeTwo() *MultiHold {
	m, err := s.client.MultiLock([]string{"x", "y"}).Lock(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	s.holds, s.unlock = m.Holds(), m.Unlock
	return m
}

func (s *releaseScene) takeTerm() *Term {
	term, err := s.client.Election("x").Campaign(s.t.Context(), "me")
	if err != nil {
		s.t.Fatal(err)
	}
	s.holds, s.unlock = []*Hold{term.Hold()}, term.Resign
	return term
}

func breakStream(s *releaseScene)  { s.cluster.cut() }
func loseSession(s *releaseScene)  { s.cluster.endSessions(true) }
func closeSession(s *releaseScene) { _ = s.holds[0].Session().Close(s.t.Context()) }
func closeClient(s *releaseScene)  { _ = s.client.Close(s.t.Context()) }
func stopClient(s *releaseScene)   { s.client.stop() }
func unlockHolds(s *releaseScene)  { _ = s.unlock(s.t.Context()) }

func orphanHold(s *releaseScene) {
	for _, h := range s.holds {
		h.Orphan()
	}
}

func loseHold(s *releaseScene) {
	for _, h := range s.holds {
		report := &wire.Frame{Kind: wire.HoldLost, Session: uint64(h.Session().ID()), Name: h.Name(), Token: int64(h.Token()), Cause: "forced"}
		s.cluster.locked(func() { s.cluster.sessions[report.Session].sendLocked(report) })
	}
}

// answerLate returns an event that answers each lock's oldest request without an answer.
func answerLate(code string) func(*releaseScene) {
	return func(s *releaseScene) {
		for _, h := range s.holds {
			s.answerLate(h.Name(), code)
		}
	}
}

func (s *releaseScene) answerLate(name, code string) {
	s.cluster.locked(func() { s.unanswered[name][0](code) })
}

// releaseWays each take their holds, and return the call that gives them up.
var releaseWays = [...]struct {
	name    string
	outcome int // the index in outcomes: several locks have the outcome of one
	take    func(*releaseScene) func(context.Context) error
}{
	{"Hold.Unlock", 0, func(s *releaseScene) func(context.Context) error { return s.takeOne().Unlock }},
	{"MultiHold.Unlock", 0, func(s *releaseScene) func(context.Context) error { return s.takeTwo().Unlock }},
	{"Hold.Release", 1, func(s *releaseScene) func(context.Context) error { return withoutContext(s.takeOne().Release) }},
	{"MultiHold.Release", 1, func(s *releaseScene) func(context.Context) error { return withoutContext(s.takeTwo().Release) }},
	{"Term.HandOver", 2, func(s *releaseScene) func(context.Context) error {
		term := s.takeTerm()
		return func(ctx context.Context) error { return term.HandOver(ctx, 9) }
	}},
}

func withoutContext(f func() error) func(context.Context) error {
	return func(context.Context) error { return f() }
}

// A releaseCase is a course of events, and its outcomes.
type releaseCase struct {
	name    string
	answers []string

	// Events before the call, while it may wait, and after its context has ended; nil: none.
	before, during, after func(*releaseScene)

	want      outcomes
	multiHold string // the outcome of MultiHold.Unlock if it differs from that of Hold.Unlock
}

// An outcome has the call's error, the states of its holds some seconds later, and the error of an Unlock after that.
type outcomes [3]string

func TestOutcomesOfARelease(t *testing.T) {
	for _, tt := range releaseCases {
		for _, way := range releaseWays {
			t.Run(tt.name+"/"+way.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newReleaseScene(t, tt.answers...)
					want := tt.want[way.outcome]
					if way.name == "MultiHold.Unlock" {
						want = cmp.Or(tt.multiHold, want)
					}
					if got := s.play(&tt, way.take(s)); got != want {
						t.Errorf("the outcome is %q; want %q", got, want)
					}
				})
			})
		}
	}
}

// play runs a case, and returns its outcome.
func (s *releaseScene) play(tt *releaseCase, release func(context.Context) error) string {
	const step = 700 * time.Millisecond // no event coincides with a retry or a keepalive
	withTimeout := func(call func(context.Context) error) string {
		ctx, cancel := context.WithTimeout(s.t.Context(), 3*step/2)
		defer cancel()
		return sentinelsOf(call(ctx))
	}
	happen := func(event func(*releaseScene)) {
		if event != nil {
			event(s)
		}
		time.Sleep(step)
	}
	happen(tt.before)
	result := make(chan string, 1)
	go func() { result <- withTimeout(release) }()
	time.Sleep(step)
	happen(tt.during)
	happen(tt.after)
	var states []string
	for _, h := range s.holds {
		states = append(states, h.State().String())
	}
	return fmt.Sprintf("%s, %s, %s", <-result, strings.Join(slices.Compact(states), "+"), withTimeout(s.unlock))
}

// sentinelsOf lists the sentinels that err matches: "Uncertain+Closed".
func sentinelsOf(err error) string {
	if err == nil {
		return "nil"
	}
	var names []string
	for _, sentinel := range []struct {
		name string
		err  error
	}{
		{"Uncertain", ErrUncertain},
		{"Timeout", context.DeadlineExceeded},
		{"NotHeld", ErrNotHeld},
		{"Lost", ErrLost},
		{"SessionLost", ErrSessionLost},
		{"Released", ErrReleased},
		{"Closed", ErrClosed},
		{"NotPermitted", ErrNotPermitted},
		{"Input", ErrInput},
		{"Internal", ErrInternal},
	} {
		if errors.Is(err, sentinel.err) {
			names = append(names, sentinel.name)
		}
	}
	return cmp.Or(strings.Join(names, "+"), err.Error())
}

// OnState stops at the state Released, and would miss a loss that the answer reports.
func TestAHoldIsUncertainFromTheStartOfItsRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReleaseScene(t, answerOK)
		h := s.takeOne()
		s.client.mu.Lock() // stops Release between the end of the hold and its request
		go func() { _ = h.Release() }()
		<-h.Context().Done()
		state := h.State()
		s.client.mu.Unlock()
		if state != Uncertain {
			t.Errorf("the state is %v; want uncertain", state)
		}
	})
}

func TestUnlockWithAnEndedContextLeavesNothingInTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReleaseScene(t, answerNone)
		h := s.takeOne()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		wantError(t, "Unlock", h.Unlock(ctx), ErrUncertain)
		synctest.Wait()
		answerLate(answerOK)(s)
		synctest.Wait()
		s.client.mu.Lock()
		left := len(h.session.holds)
		s.client.mu.Unlock()
		if left != 0 {
			t.Errorf("the session has %d holds; want none", left)
		}
		wantError(t, "the second Unlock", h.Unlock(t.Context()), nil)
		wantError(t, "the third Unlock", h.Unlock(t.Context()), ErrNotHeld)
	})
}

func TestTheNextUnlockOfSeveralLocksReturnsTheOutcomeOfAll(t *testing.T) {
	for _, tt := range []struct{ inTime, late, want string }{
		{answerOK, answerOK, "nil"},
		{answerOK, wire.CodeNotHeld, "NotHeld"},
		{wire.CodeHoldLost, answerOK, "Lost"},
	} {
		for _, names := range [][2]string{{"x", "y"}, {"y", "x"}} {
			synctest.Test(t, func(t *testing.T) {
				s := newReleaseScene(t, answerNone)
				m := s.takeTwo()
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				time.AfterFunc(time.Second/2, func() { s.answerLate(names[0], tt.inTime) })
				wantError(t, "Unlock", m.Unlock(ctx), ErrUncertain)
				s.answerLate(names[1], tt.late)
				synctest.Wait()
				if got := sentinelsOf(m.Unlock(t.Context())); got != tt.want {
					t.Errorf("after %s for %s and a late %s, the next Unlock = %s; want %s", tt.inTime, names[0], tt.late, got, tt.want)
				}
			})
		}
	}
}

func TestAHoldIsNotLostIfItsSecondUnlockOvertakesTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReleaseScene(t, answerNone)
		h := s.takeOne()
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			wantError(t, "Unlock", h.Unlock(ctx), ErrUncertain)
			cancel()
		}
		answerLate(wire.CodeNotHeld)(s)
		synctest.Wait()
		wantState(t, h, Released)
	})
}
