package store_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// The subtests send requests while leadership moves between the members.
func TestRequestsSurviveLeaderChanges(t *testing.T) {
	members := membertest.Start(t, 3)
	t.Run("each request is applied exactly once", func(t *testing.T) { exactlyOnce(t, members) })
	t.Run("requests are applied in order", func(t *testing.T) { inOrder(t, members) })
	t.Run("rejections are true", func(t *testing.T) { trueRejections(t, members) })
}

// exactlyOnce creates sequential znodes through all members. Each request must get one answer and
// create one znode, and there must be no other znodes.
func exactlyOnce(t *testing.T, members []*membertest.Member) {
	const callers = 24
	ctx := t.Context()
	running, waitForMoves := membertest.MoveLeaderInBackground(t, members, 26, 4*time.Second)

	made := make([][]string, callers)
	zxids := make([][]int64, callers)
	var wg sync.WaitGroup
	for c := range callers {
		m := members[c%len(members)]
		wg.Go(func() {
			for i := 0; running.Err() == nil; i++ {
				out, err := m.Store.Do(ctx, createSequential(fmt.Sprintf("/q/c%02d-", c)))
				if err != nil || out.Code != znode.OK {
					t.Errorf("caller %d: %v, %v", c, out.Code, err)
					return
				}
				made[c] = append(made[c], out.Results[0].Path)
				zxids[c] = append(zxids[c], out.Zxid)
				if _, ok := dataAt(m, out.Results[0].Path); !ok {
					t.Errorf("caller %d cannot read %s after its answer", c, out.Results[0].Path)
				}
			}
		})
	}
	wg.Wait()
	moves := waitForMoves()

	total := 0
	seen := map[int64]bool{}
	for c := range made {
		total += len(made[c])
		if !slices.IsSorted(zxids[c]) {
			t.Errorf("caller %d: zxids are not in ascending order", c)
		}
		for _, path := range made[c] {
			seq := sequenceOf(t, path)
			if seen[seq] {
				t.Fatalf("%s has a sequence number that was issued twice", path)
			}
			seen[seq] = true
		}
	}
	for i := range int64(total) {
		if !seen[i] {
			t.Fatalf("sequence number %d of %d is in no answer: a request was applied twice", i, total)
		}
	}
	for _, m := range members {
		if err := m.Store.Sync(ctx); err != nil {
			t.Fatal(err)
		}
		if n := len(children(m, "/q")); n != total {
			t.Errorf("%s has %d znodes; want %d, one for each answer", m.Name(), n, total)
		}
	}
	membertest.CheckSameTrees(t, members...)
	t.Logf("%d creates over %d changes of leader", total, moves)
}

// inOrder starts requests without waiting for answers. They must be applied and answered in the order
// in which they were started.
func inOrder(t *testing.T, members []*membertest.Member) {
	ctx, waitForMoves := membertest.MoveLeaderInBackground(t, members, 10, 2*time.Second)

	var wg sync.WaitGroup
	for _, m := range members {
		wg.Go(func() {
			dir := "/" + m.Name()
			var mu sync.Mutex
			var got []int64
			slots := make(chan struct{}, 200)
			for i := 0; ctx.Err() == nil; i++ {
				slots <- struct{}{}
				err := m.Store.Start(createSequential(dir+"/n"), func(o znode.Outcome, err error) {
					defer func() { <-slots }()
					if err != nil || o.Code != znode.OK {
						t.Errorf("%s: %v, %v", m.Name(), o.Code, err)
						return
					}
					seq := sequenceOf(t, o.Results[0].Path)
					mu.Lock()
					got = append(got, seq)
					mu.Unlock()
				})
				if err != nil {
					t.Error(err)
					return
				}
			}
			for range cap(slots) { // wait for all
				slots <- struct{}{}
			}
			for i, seq := range got {
				if seq != int64(i) {
					t.Errorf("%s: answer %d has sequence number %d", m.Name(), i, seq)
					return
				}
			}
			t.Logf("%s: %d in order", m.Name(), len(got))
		})
	}
	wg.Wait()
	waitForMoves()
	membertest.CheckSameTrees(t, members...)
}

// trueRejections sends pairs of requests. The second must be rejected because the first was applied. A
// deposed leader could answer differently.
func trueRejections(t *testing.T, members []*membertest.Member) {
	ctx, waitForMoves := membertest.MoveLeaderInBackground(t, members, 10, 2*time.Second)
	var wg sync.WaitGroup
	for c := range 12 {
		m, path := members[c%3], fmt.Sprintf("/r%d", c)
		wg.Go(func() {
			for ctx.Err() == nil {
				for _, step := range []struct {
					r    *znode.Request
					want znode.Code
				}{
					{create(path), znode.OK},
					{create(path), znode.ErrNodeExists},
					{remove(path), znode.OK},
					{remove(path), znode.ErrNoNode},
				} {
					out, err := m.Store.Do(t.Context(), step.r)
					if err != nil || out.Code != step.want {
						t.Errorf("%s: %v, %v; want %v", path, out.Code, err, step.want)
						return
					}
				}
			}
		})
	}
	wg.Wait()
	waitForMoves()
}

// With slow disks, a read index waits for several fsyncs. A takeover would restart all TTLs, and keep dead clients' locks.
func TestSlowReadIndexCausesNoTakeover(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.Election, c.Store.StallLimit = 8*time.Second, 24*time.Second
	})
	leader := membertest.WaitLeader(t, members...)
	session := membertest.OpenSession(t, leader)
	mustDo(t, leader, create("/before"))
	epoch := leader.Store.Epoch()

	membertest.Isolate(leader)
	time.AfterFunc(2500*time.Millisecond, func() { membertest.Heal(leader) })
	if _, err := leader.Sessions.KeepAlive(membertest.StepContext(t), session, 0); err != nil {
		t.Fatal(err)
	}
	if now := leader.Store.Epoch(); now != epoch {
		t.Errorf("the epoch has grown from %d to %d", epoch, now)
	}
}
