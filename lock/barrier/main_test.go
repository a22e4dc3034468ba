package barrier_test

import (
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	membertest.UseFewerRapidChecks()
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

// Short names for helpers that every test uses.
var (
	patient           = membertest.StepContext
	session           = membertest.OpenSession
	asZooKeeperClient = membertest.SubmitAsZooKeeper
	is                = membertest.CheckError
)

// forever is a wait without a time limit.
const forever = membertest.WaitForever

// doubleBarrier returns the current state of a double barrier.
func doubleBarrier(t testing.TB, m *membertest.Member, name string) barrier.DoubleBarrierState {
	t.Helper()
	g, err := m.Barriers.DoubleBarrier(patient(t), name, 100, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// awaitParticipants waits until a double barrier has n participants.
func awaitParticipants(t testing.TB, m *membertest.Member, name string, n int) {
	t.Helper()
	quorumtest.Eventually(t, fmt.Sprintf("%d participants", n), func() bool {
		g, err := m.Barriers.DoubleBarrier(t.Context(), name, 100, lock.Read{})
		return err == nil && g.Total == n
	})
}

// An enterResult is the result of Enter.
type enterResult struct {
	state barrier.ParticipantState
	err   error
}

// enter calls Enter in the background. waits is closed when the call has to wait.
func enter(t testing.TB, m *membertest.Member, e barrier.Entry, wait time.Duration) (waits chan struct{}, done chan enterResult) {
	t.Helper()
	waits, done = make(chan struct{}), make(chan enterResult, 1)
	e.OnWait = func() { close(waits) }
	ctx := patient(t)
	go func() {
		p, err := m.Barriers.Enter(ctx, e, wait)
		done <- enterResult{p, err}
	}()
	return waits, done
}
