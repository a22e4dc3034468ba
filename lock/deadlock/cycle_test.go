package deadlock_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
)

// Three threads of a session wait for each other, while many others wait for one of their locks.
func TestCycleIsFoundAmongManyThreadsOfASession(t *testing.T) {
	const read, write, threads = "__READ__", "__WRIT__", 1000
	for name, mode := range map[string]string{"a writer closes it": write, "a reader closes it": read} {
		t.Run(name, func(t *testing.T) {
			q := newQueue(t, 1)
			search := deadlock.Search{Index: deadlock.Index{}, Owner: func(data []byte) []byte { return data }, Limit: 4096}
			join := func(dir *znode.Node, owner, mode string) *znode.Node {
				path := fmt.Sprintf("%s/_c_00000000-0000-4000-8000-000000000000-%s%010d", dir.Path(), mode, dir.QueueLen())
				n := q.apply(&znode.Change{Kind: znode.Created, Path: path, Data: []byte(owner), Node: znode.Ephemeral, Owner: 1, Session: 1})
				search.Index.Joined(dir, n)
				return n
			}
			lockOf := map[string]*znode.Node{}
			for _, owner := range []string{"ann", "bob", "eve"} {
				lockOf[owner] = q.apply(&znode.Change{Kind: znode.Created, Path: "/" + owner, Node: znode.Container})
				join(lockOf[owner], owner, write)
			}
			for i := range threads {
				join(lockOf["ann"], fmt.Sprint("thread ", i), write)
			}
			join(lockOf["bob"], "ann", write)
			join(lockOf["eve"], "bob", write)
			last := join(lockOf["ann"], "eve", mode)
			finder := search.Finder()
			if cycle := finder.Cycle(last, last.Czxid()); len(cycle) != 3 || !finder.Complete() {
				t.Errorf("the cycle has %d actors, complete: %t; want 3", len(cycle), finder.Complete())
			}
		})
	}
}
