package attempt_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestReleaseClosesAOneShotSessionWithItsLastHold(t *testing.T) {
	for _, tt := range []struct {
		name     string
		requests [][]string // the locks of each; the first request opens the session
		closes   bool
	}{
		{"the only lock closes the session", [][]string{{"/a"}}, true},
		{"the first lock leaves it open", [][]string{{"/a"}, {"/b"}}, false},
		{"a later lock leaves it open", [][]string{{"/b"}, {"/a"}}, false},
		{"one of several locks leaves it open", [][]string{{"/a", "/b"}}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := &world{tree: znode.NewTree()}
			for i, dirs := range tt.requests {
				c := &client{recipe: recipe{dirs: dirs, infix: "-lock-", oneShot: i == 0}}
				w.commit(1, (&request{client: c, uuid: uuidFor("1"), session: 1}).ops(), nil)
			}
			r := attempt.Release{Contender: attempt.Contender{Dir: "/a", Session: 1}}
			step := r.Next(w.tree)
			if len(step.Ops) != 1 || step.Ops[0].Kind != znode.OpDelete {
				t.Fatalf("the step is %+v; want one deletion", step)
			}
			w.commit(step.Session, step.Ops, nil)
			if _, open := w.tree.Session(1); open == tt.closes {
				t.Errorf("the session is open: %t; want %t", open, !tt.closes)
			}
		})
	}
}
