package replication

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// The leader's clock jumps, and a request reaches the writer before the next tick does.
func TestNoRaceRequestAfterAPauseClosesNoSession(t *testing.T) {
	w := newWorld(rule.All, evenProfile, record.NewestFormat)
	defer w.stop()
	w.warmUp()
	restHolds(w)
	x := w.members[0]
	w.tick(x)

	w.now += time.Hour
	w.submit(x)
	w.sendForward(x)
	w.deliverAll(map[*simMember]bool{x: true})
	txn := x.writer.newestTxn()
	if txn == nil || x.writer.tracker.Len() == 0 {
		t.Fatal("the writer has proposed no batch, or knows no session")
	}
	if len(txn.closes) > 0 {
		t.Errorf("the batch closes the sessions %v; want none", txn.closes)
	}
}
