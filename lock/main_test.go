package lock_test

import (
	"errors"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	membertest.UseFewerRapidChecks()
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

// Short names for helpers that every test uses.
var (
	patient = membertest.StepContext
	session = membertest.OpenSession
	is      = membertest.CheckError
)

// forever is a wait without limit.
const forever = membertest.WaitForever

// longTTL is the TTL of a hold that a test does not keep alive. It is longer than any test takes, even on a
// busy machine.
const longTTL = 10 * time.Minute

// acquire acquires a lock that must be free.
func acquire(t testing.TB, m *membertest.Member, r lock.Request) lock.Hold {
	t.Helper()
	if r.Session == 0 && r.TTL == 0 {
		r.TTL = longTTL
	}
	h, err := m.Locks.Acquire(patient(t), r, 0)
	if err != nil || h.State != lock.Held || h.Token <= 0 || h.Name != r.Name {
		t.Fatalf("acquire %q at %s = %+v, %v", r.Name, m.Name(), h, err)
	}
	return h
}

func release(t testing.TB, m *membertest.Member, r lock.Release) lock.ReleaseResult {
	t.Helper()
	d, err := m.Locks.Release(patient(t), r)
	if err != nil {
		t.Fatalf("release %q at %s: %v", r.Name, m.Name(), err)
	}
	return d
}

func enqueue(t testing.TB, m *membertest.Member, r lock.Request) lock.Hold {
	t.Helper()
	if r.Session == 0 && r.TTL == 0 {
		r.TTL = longTTL
	}
	h, err := m.Locks.Enqueue(patient(t), r)
	if err != nil {
		t.Fatalf("enqueue for %q at %s: %v", r.Name, m.Name(), err)
	}
	return h
}

// expireSoon lowers a session's TTL to the minimum. A session that is opened with that TTL can expire during a test's set-up.
func expireSoon(t testing.TB, m *membertest.Member, id lease.ID) {
	t.Helper()
	if _, err := m.Sessions.Move(patient(t), id, znode.Owner{Member: m.Quorum.ID(), Generation: 1}, lease.MinTTL); err != nil {
		t.Fatalf("lower the session's TTL: %v", err)
	}
}

// queue returns a lock's current queue.
func queue(t testing.TB, m *membertest.Member, name string) lock.Queue {
	t.Helper()
	q, err := m.Locks.Queue(patient(t), name, 100_000, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatalf("queue of %q: %v", name, err)
	}
	return q
}

// waitForQueueLength waits until a lock's queue has n contenders.
func waitForQueueLength(t testing.TB, m *membertest.Member, name string, n int) {
	t.Helper()
	quorumtest.Eventually(t, "the queue's length", func() bool {
		q, err := m.Locks.Queue(t.Context(), name, 1, lock.Read{})
		return err == nil && q.Total == n
	})
}

// wantHoldLost fails the test unless err reports the loss of the hold with this cause and reason.
func wantHoldLost(t testing.TB, err error, token lock.Token, cause, reason string) {
	t.Helper()
	e, ok := errors.AsType[*lock.HoldLostError](err)
	if !ok || !errors.Is(err, lock.ErrHoldLost) || e.Token != token || e.Cause != cause || e.Reason != reason {
		t.Errorf("error %v; want a HoldLostError for token %d: %s %s", err, token, cause, reason)
	}
}

// createZooKeeperContender creates a contender as a ZooKeeper client does.
func createZooKeeperContender(t testing.TB, m *membertest.Member, id lease.ID, stem string) znode.Result {
	t.Helper()
	return membertest.SubmitAsZooKeeper(t, m, id, znode.Op{
		Kind: znode.OpCreate, Path: stem, Data: []byte("10.0.0.7"), ACL: znode.OpenACL,
		Node: znode.Ephemeral, Sequential: true, Parents: true,
	})[0]
}
