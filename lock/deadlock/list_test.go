package deadlock_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
)

// A queue is a tree with one lock. The tests of package lock compare the searches with a reference graph.
type queue struct {
	t    *testing.T
	tree *znode.Tree
	dir  *znode.Node
}

func newQueue(t *testing.T, sessions znode.SessionID) *queue {
	q := &queue{t: t, tree: znode.NewTree()}
	for id := range sessions {
		q.apply(&znode.Change{Kind: znode.SessionOpened, Record: znode.Session{ID: id + 1}})
	}
	q.dir = q.apply(&znode.Change{Kind: znode.Created, Path: "/a", Node: znode.Container})
	return q
}

func (q *queue) apply(c *znode.Change) *znode.Node {
	q.t.Helper()
	c.Zxid, c.ACL = q.tree.Zxid()+1, znode.OpenACL
	e := q.tree.Apply(c)
	if e.Err != nil {
		q.t.Fatal(e.Err)
	}
	return e.Node
}

// join adds a contender. form is its name without the sequence number.
func (q *queue) join(session znode.SessionID, form string) {
	path := fmt.Sprintf("/a/%s%010d", form, q.dir.QueueLen())
	q.apply(&znode.Change{Kind: znode.Created, Path: path, Node: znode.Ephemeral, Owner: session, Session: session})
}

// TestTwoUpgradingReadersAreACycle lets two readers of one lock also wait as writers. Each waits for
// itself, but also for the other, and that cycle must be found.
func TestTwoUpgradingReadersAreACycle(t *testing.T) {
	const read, write = "_c_00000000-0000-4000-8000-000000000000-__READ__", "_c_00000000-0000-4000-8000-000000000000-__WRIT__"
	for _, order := range [][]struct {
		session znode.SessionID
		form    string
	}{
		{{1, read}, {2, read}, {1, write}, {2, write}},
		{{1, read}, {2, read}, {2, write}, {1, write}},
		{{1, read}, {2, write}, {1, write}}, // one of them does not wait for its own hold
	} {
		q := newQueue(t, 2)
		for _, c := range order {
			q.join(c.session, c.form)
		}
		search := deadlock.Search{Index: deadlock.Index{}, Owner: func([]byte) []byte { return nil }, Limit: 1000}
		search.Index.AddQueue(q.dir)
		list, complete := search.List()
		if len(list) != 1 || len(list[0].Cycle) != 2 || list[0].Actors != 2 || !complete {
			t.Errorf("%v: %+v, complete: %t; want one cycle of two actors", order, list, complete)
		}
	}
}
