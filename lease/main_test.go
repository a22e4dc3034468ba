package lease_test

import (
	"errors"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

// patient returns a context that is long enough for every call in these tests.
var patient = membertest.StepContext

func open(t *testing.T, m *membertest.Member, o lease.Options) lease.KeepAliveResult {
	t.Helper()
	s, err := m.Sessions.Open(patient(t), o)
	if err != nil {
		t.Fatalf("open at %s: %v", m.Name(), err)
	}
	return s
}

// wantLost fails the test unless err reports that session id has ended with that cause.
func wantLost(t *testing.T, err error, id lease.ID, cause lease.Cause) {
	t.Helper()
	e, ok := errors.AsType[*lease.LostError](err)
	if !ok || !errors.Is(err, lease.ErrLost) || e.ID != id || e.Cause != cause {
		t.Errorf("error %v; want a LostError for session %s with cause %s", err, lease.FormatID(id), cause)
	}
}

// ephemeral creates an ephemeral znode of the session.
func ephemeral(t *testing.T, m *membertest.Member, id lease.ID, path string) {
	t.Helper()
	out, err := m.Store.Do(patient(t), &znode.Request{Session: id, Ops: []znode.Op{{
		Kind: znode.OpCreate, Path: path, ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true,
	}}})
	if err != nil || out.Code != znode.OK {
		t.Fatalf("create %s: %v, %v", path, out.Code, err)
	}
}

func exists(m *membertest.Member, path string) (ok bool) {
	m.Store.View(func(tree *znode.Tree, _ int64) { _, ok = tree.Get(path) })
	return ok
}

// alive reports whether a member's tree has the session.
func alive(m *membertest.Member, id lease.ID) bool {
	_, _, ok := m.Sessions.GetLocal(id)
	return ok
}

func count(m *membertest.Member) (n int) {
	m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.NumSessions() })
	return n
}

const slack = 1500 * time.Millisecond // a silent session must end at most this long after its TTL
