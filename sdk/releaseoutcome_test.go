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

	secondToken int64 // of the second of several locks; 0: that of the first

	// Guarded by cluster.mu.
	answers    []string            // for the next requests; the last one is repeated
	unanswered []func(code string) // each answers a request that got answerNone
}

func newReleaseScene(t *testing.T, answers ...string) *releaseScene {
	s := &releaseScene{t: t, cluster: newFakeCluster(fakeTTL), answers: answers}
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
		granted := []wire.Contender{{Token: 7}, {Token: cmp.Or(s.secondToken, 7)}}
		st.sendLocked(&wire.Frame{Kind: wire.OK, ID: id, State: wire.Held, Token: 7, Names: r.Names, Contenders: granted})
	case wire.Release, wire.ReleaseAll, wire.HandOver:
		if code := s.answers[0]; code == answerNone {
			s.unanswered = append(s.unanswered, send)
		} else {
			send(code)
		}
		if len(s.answers) > 1 {
			s.answers = s.answers[1:]
		}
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
func orphanHold(s *releaseScene)   { s.holds[0].Orphan() }

func loseHold(s *releaseScene) {
	h := s.holds[0]
	report := &wire.Frame{Kind: wire.HoldLost, Session: uint64(h.Session().ID()), Name: h.Name(), Token: int64(h.Token()), Cause: "forced"}
	s.cluster.locked(func() { s.cluster.sessions[report.Session].sendLocked(report) })
}

// answerLate returns an event that answers the oldest request without an answer.
func answerLate(code string) func(*releaseScene) {
	return func(s *releaseScene) { s.cluster.locked(func() { s.unanswered[0](code) }) }
}

// releaseWays each take their holds, and return the call that gives them up.
var releaseWays = [...]struct {
	name string
	take func(*releaseScene) func(context.Context) error
}{
	{"Hold.Unlock", func(s *releaseScene) func(context.Context) error { return s.takeOne().Unlock }},
	{"MultiHold.Unlock", func(s *releaseScene) func(context.Context) error { return s.takeTwo().Unlock }},
	{"Hold.Release", func(s *releaseScene) func(context.Context) error { return withoutContext(s.takeOne().Release) }},
	{"MultiHold.Release", func(s *releaseScene) func(context.Context) error { return withoutContext(s.takeTwo().Release) }},
	{"Term.HandOver", func(s *releaseScene) func(context.Context) error {
		term := s.takeTerm()
		return func(ctx context.Context) error { return term.HandOver(ctx, 9) }
	}},
}

func withoutContext(f func() error) func(context.Context) error {
	return func(context.Context) error { return f() }
}

// A releaseCase is a course of events, and the outcome for each of releaseWays.
type releaseCase struct {
	name    string
	answers []string

	// Events before the call, while it may wait, and after its context has ended; nil: none.
	before, during, after func(*releaseScene)

	want outcomes
}

// An outcome has the call's error, the states of its holds some seconds later, and the error of an Unlock after that.
type outcomes [len(releaseWays)]string

func TestOutcomesOfARelease(t *testing.T) {
	for _, tt := range releaseCases {
		for i, way := range releaseWays {
			t.Run(tt.name+"/"+way.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newReleaseScene(t, tt.answers...)
					if got := s.play(&tt, way.take(s)); got != tt.want[i] {
						t.Errorf("the outcome is %q; want %q", got, tt.want[i])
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

// A repeated acquire can get one lock again, with a later token. The joint release names only the first lock's token.
func TestUnlockWithAnEndedContextReleasesALockWithAnotherToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReleaseScene(t, answerNone, answerOK, wire.CodeNotHeld)
		s.secondToken = 9
		m := s.takeTwo()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		wantError(t, "Unlock", m.Unlock(ctx), ErrUncertain)
		synctest.Wait()
		answerLate(wire.CodeNotHeld)(s)
		synctest.Wait()
		wantState(t, m.Holds()[1], Released)
		wantError(t, "the second Unlock", m.Unlock(t.Context()), nil)
	})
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
