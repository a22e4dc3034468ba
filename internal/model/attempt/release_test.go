package attempt_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A leader of version 0.11.0 ends all holds at an OpCloseSession, and closes no session at an OpDelete.
func TestReleaseSendsACloseOnlyForTheLastHoldInItsTree(t *testing.T) {
	for _, tt := range []struct {
		name     string
		requests [][]string // the locks of each; the first request opens the session
		want     znode.OpKind
	}{
		{"the only lock closes the session", [][]string{{"/a"}}, znode.OpCloseSession},
		{"the first lock is deleted", [][]string{{"/a"}, {"/b"}}, znode.OpDelete},
		{"a later lock is deleted", [][]string{{"/b"}, {"/a"}}, znode.OpDelete},
		{"one of several locks is deleted", [][]string{{"/a", "/b"}}, znode.OpDelete},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := &world{tree: znode.NewTree()}
			for i, dirs := range tt.requests {
				c := &client{recipe: recipe{dirs: dirs, infix: "-lock-", oneShot: i == 0}}
				w.commit(1, (&request{client: c, uuid: uuidFor("1"), session: 1}).ops(), nil)
			}
			r := attempt.Release{Contender: attempt.Contender{Dir: "/a", Session: 1}}
			if step := r.Next(w.tree); len(step.Ops) != 1 || step.Ops[0].Kind != tt.want {
				t.Errorf("the step is %+v; want one operation of kind %d", step, tt.want)
			}
		})
	}
}
