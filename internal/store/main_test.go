package store_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

func create(path string) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: path, ACL: znode.OpenACL, Parents: true}}}
}

func createSequential(stem string) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: stem, ACL: znode.OpenACL, Sequential: true, Parents: true}}}
}

// sequenceOf returns the sequence number at the end of a path.
func sequenceOf(t *testing.T, path string) int64 {
	t.Helper()
	seq, err := strconv.ParseInt(path[len(path)-10:], 10, 64)
	if err != nil {
		t.Errorf("%s has no sequence number: %v", path, err)
	}
	return seq
}

func set(path, data string) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpSetData, Path: path, Data: []byte(data), Version: -1}}}
}

func remove(path string) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpDelete, Path: path, Version: -1}}}
}

// mustDo sends a request that must succeed.
func mustDo(t *testing.T, m *membertest.Member, r *znode.Request) znode.Outcome {
	t.Helper()
	out, err := m.Store.Do(membertest.Context(t, quorumtest.WaitTimeout), r)
	if err != nil || out.Code != znode.OK {
		t.Fatalf("%v %.60q at %s = %v, %v", r.Ops[0].Kind, r.Ops[0].Path, m.Name(), out.Code, err)
	}
	return out
}

// mustReject sends a request that must be rejected with code.
func mustReject(t *testing.T, m *membertest.Member, r *znode.Request, code znode.Code) {
	t.Helper()
	out, err := m.Store.Do(membertest.Context(t, quorumtest.WaitTimeout), r)
	if err != nil || out.Code != code {
		t.Fatalf("%v %.60q = %v, %v; want %v", r.Ops[0].Kind, r.Ops[0].Path, out.Code, err, code)
	}
}

// dataAt returns the data of a znode in a member's tree.
func dataAt(m *membertest.Member, path string) (text string, ok bool) {
	m.Store.View(func(tree *znode.Tree, _ int64) {
		var n *znode.Node
		if n, ok = tree.Get(path); ok {
			text = string(n.Data())
		}
	})
	return text, ok
}

func children(m *membertest.Member, path string) (names []string) {
	m.Store.View(func(tree *znode.Tree, _ int64) {
		if n, ok := tree.Get(path); ok {
			names = n.ChildNames()
		}
	})
	return names
}

// contextFor returns a context for a call that is expected to time out.
func contextFor(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	return membertest.Context(t, d)
}

// awaitServing waits until m answers requests.
func awaitServing(t *testing.T, m *membertest.Member) {
	t.Helper()
	mustDo(t, m, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCheck, Path: "/", Version: -1}}})
}

// filled returns a request that creates a znode with that many bytes of data.
func filled(path string, bytes int) *znode.Request {
	r := create(path)
	r.Ops[0].Data = make([]byte, bytes)
	return r
}

func open(id znode.SessionID, ttl time.Duration) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpOpenSession, Session: znode.Session{ID: id, TTL: ttl}}}}
}

func closeSession(id znode.SessionID) *znode.Request {
	return &znode.Request{Session: id, Ops: []znode.Op{{Kind: znode.OpCloseSession}}}
}
