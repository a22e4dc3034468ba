package lock

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// joinWith adds a contender with any data.
func (f *treeFixture) joinWith(lock string, session lease.ID, form string, data []byte) *znode.Node {
	f.zxid++
	f.contenders++
	path := fmt.Sprintf("/%s/%s%010d", lock, form, f.contenders)
	c := znode.Change{Kind: znode.Created, Zxid: f.zxid, Path: path, Node: znode.Ephemeral, Owner: session, Session: session}
	return f.apply(&c, data).Node
}

// Session 1 leads in a, and waits for b. Session 2 holds b, and waits for a with the request of the table.
func TestStandbyIsNotBlocked(t *testing.T) {
	campaign := func(protocol, owner string, mode DeadlockMode) Request {
		return Request{Protocol: protocol, Owner: owner, Deadlock: mode, Candidacy: &Candidacy{Value: "o"}}
	}
	for _, tt := range []struct {
		name     string
		session  znode.Protocol
		route    acquire.Route
		request  Request
		deadlock bool
	}{
		{"a library's campaign", znode.Stream, acquire.OwnStream, campaign("stream", "o", DeadlockReport), false},
		{"a library's campaign with a bare value", znode.Stream, acquire.OwnStream, campaign("stream", "", DeadlockReport), false},
		{"a campaign through a sidecar", znode.Stream, acquire.Sidecar, campaign("rest", "o", DeadlockReport), false},
		{"a lock for an application's lifetime", znode.REST, acquire.Elsewhere, Request{Owner: "o", Metadata: lifetime.Application()}, false},
		{"a campaign that refuses deadlocks", znode.Stream, acquire.OwnStream, campaign("stream", "o", DeadlockRefuse), true},
		{"a REST campaign", znode.REST, acquire.Elsewhere, campaign("rest", "o", DeadlockReport), true},
		{"a REST campaign with a bare value", znode.REST, acquire.Elsewhere, campaign("rest", "", DeadlockDefault), true},
		{"a library's lock", znode.Stream, acquire.OwnStream, Request{Protocol: "stream", Owner: "o", Deadlock: DeadlockReport}, true},
		{"a reason like the mark", znode.Stream, acquire.OwnStream, Request{Owner: "o", Reason: `,"standby":true`}, true},
		{"ZooKeeper data like the mark", znode.ZooKeeper, acquire.OwnStream, campaign("stream", "o", DeadlockReport), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newTreeFixture(t, 1)
			f.zxid++
			f.apply(&znode.Change{Kind: znode.SessionOpened, Zxid: f.zxid, Record: znode.Session{ID: 2, Protocol: tt.session}}, nil)
			data, err := tt.request.encodeData(new(dataOf(acquire.WithRoute(t.Context(), tt.route), &tt.request)))
			if err != nil || tt.request.Owner == "" && string(data) != "o" {
				t.Fatalf("the data is %s, %v; ZooKeeper clients need a value without an owner as it is", data, err)
			}
			f.join("a", 1, "o", nameForms[0])
			second := f.joinWith("a", 2, nameForms[0], data)
			f.join("b", 2, "o", nameForms[0])
			last := f.join("b", 1, "o", nameForms[0])

			_, refused := f.closedCycle(last)
			list, _ := f.l.deadlockComponents(f.tree)
			if refused != tt.deadlock || (len(list) > 0) != tt.deadlock {
				t.Errorf("refused: %t, listed: %d; want a deadlock: %t", refused, len(list), tt.deadlock)
			}
			for _, n := range []*znode.Node{second, last} {
				if _, cycle, _ := f.l.blockerChain(f.tree, n.Parent(), 0, n); cycle != tt.deadlock {
					t.Errorf("the blockers of %s form a cycle: %t", n.Path(), cycle)
				}
			}
			// A request in mode refuse searches from its own waiter.
			got := f.l.finderFor(f.tree, []*znode.Node{second}).Cycle(second, last.Czxid()) != nil
			if got != (tt.deadlock || tt.request.Owner == "") {
				t.Errorf("a search from the request's own waiter finds a cycle: %t", got)
			}
		})
	}
}

func TestMarkHidesNoDeadlockOfOthers(t *testing.T) {
	marked := []byte(`{"owner":"o","metadata":{"lifetime":"application"}}`)
	write, read := nameForms[2], nameForms[3]
	for name, fill := range map[string]func(*treeFixture){
		"the holder has the mark": func(f *treeFixture) { f.joinWith("a", 1, write, marked) },
		"a standby waits between two readers": func(f *treeFixture) {
			f.join("a", 1, "o", read)
			f.joinWith("a", 3, write, marked)
		},
	} {
		f := newTreeFixture(t, 3)
		fill(f)
		f.join("b", 2, "o", write)
		f.join("a", 2, "o", read)
		last := f.join("b", 1, "o", write)
		_, refused := f.closedCycle(last)
		if list, _ := f.l.deadlockComponents(f.tree); !refused || len(list) != 1 {
			t.Errorf("%s: refused: %t, listed: %d; want one deadlock", name, refused, len(list))
		}
	}
}
