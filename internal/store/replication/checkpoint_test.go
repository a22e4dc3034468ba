package replication

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// Each transaction of a checkpoint times out, and so does a batch behind it. Both commit later.
func TestNoRaceSlowCheckpointNeedsNoNewEpoch(t *testing.T) {
	w := newWorld(rule.All, evenProfile, record.NewestFormat)
	defer w.stop()
	w.warmUp()
	x := w.members[0]
	x.writer.checkpointBackoff, x.writer.checkpointOps = checkpointBackoff, 1
	epoch := x.replica.pos.Epoch
	submit := func() {
		w.submit(x)
		w.sendForward(x)
		w.deliverAll(map[*simMember]bool{x: true})
	}
	catchUp := func() {
		for w.deliverOutcome(x) || w.applyNext(x) {
		}
	}
	wait := func(d time.Duration) {
		for end := w.now + d; w.now < end; w.tick(x) {
			w.now += 100 * time.Millisecond
			for _, c := range w.clients {
				x.writer.tracker.KeepAlive(c.id, w.now)
			}
		}
	}
	commitAll := func() {
		for range len(w.proposals) {
			w.decideProposal(0, stepCommit)
		}
		catchUp()
	}
	for x.writer.checkpoint != nil || len(w.proposals) > 0 {
		wait(time.Second)
		commitAll()
	}
	for x.writer.checkpoint == nil {
		submit()
		commitAll()
	}

	run, steps := x.writer.checkpoint, 0
	for ; x.writer.checkpoint == run; steps++ {
		for !run.committing() {
			wait(100 * time.Millisecond)
		}
		if len(x.writer.inflight) == 0 {
			submit()
		}
		wait(7 * time.Second)
		for i := range w.proposals {
			w.decideProposal(i, stepLose)
		}
		catchUp()
		wait(3 * time.Second)
		if len(w.proposals) != 2 {
			t.Fatalf("step %d: %d proposals; want one of the checkpoint and one batch", steps, len(w.proposals))
		}
		commitAll()
		if wait(9 * time.Second); run.committing() {
			t.Fatalf("step %d: the checkpoint continues before it has paused for as long as its transaction took", steps)
		}
	}
	if at := x.replica.pos; at.Epoch != epoch || at.TableRev != run.revision || steps < 2 {
		t.Errorf("after %d steps: epoch %v, table at %d; want epoch %v, table at %d", steps, at.Epoch, at.TableRev, epoch, run.revision)
	}
	if w.load(x); w.accident != "" {
		t.Error(w.accident)
	}
}
