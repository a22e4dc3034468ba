package replication

import (
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A change can fit the tree although an earlier batch is missing: without the holder's batch, the first waiter holds
// the lock. So a replica checks that each batch follows the one before. The checks rely only on facts that hold for
// every released version and storage format:
//
//   - A takeover, a restore and an import write the guard key with batch number 0.
//   - The batches of an epoch are numbered from 1, and their zxids never fall.
//   - A batch and the guard key are written in one transaction, with the same epoch, number and zxid.
//
// Decision 34 in docs/adr lists the comparisons that are left out.

// errBatchOrder means that a batch is missing, repeated or out of order.
var errBatchOrder = errors.New("a batch of the log is missing or out of order")

// A batchID identifies a batch or, with number 0, the beginning of an epoch. The zero batchID is unknown.
type batchID struct {
	known         bool
	epoch, number uint64
	zxid          int64 // the last one issued
}

// beforeAnyEpoch precedes the first batch of every epoch.
var beforeAnyEpoch = batchID{known: true}

func idOfBatch(b *record.Batch) batchID { return batchID{true, b.Epoch, b.Number, b.Zxid} }

func idOfGuard(g record.Guard) batchID { return batchID{true, g.Epoch, g.Batch, g.Zxid} }

// String returns a text such as "batch 7 of epoch 2 (zxid 0x200000009)".
func (id batchID) String() string {
	switch {
	case !id.known || id == beforeAnyEpoch:
		return "the table"
	case id.number == 0:
		return fmt.Sprintf("the beginning of epoch %d", id.epoch)
	}
	return fmt.Sprintf("batch %d of epoch %d (zxid %#x)", id.number, id.epoch, id.zxid)
}

// checkFollows returns errBatchOrder unless the batch may come directly after previous. Any batch may follow an unknown one.
func (id batchID) checkFollows(previous batchID) error {
	// A batch of rejections uses no zxid, so the zxid need not grow.
	continuesEpoch := id.epoch == previous.epoch && id.number == previous.number+1 && id.zxid >= previous.zxid
	beginsEpoch := id.epoch > previous.epoch && id.number == 1
	if !previous.known || continuesEpoch || beginsEpoch {
		return nil
	}
	return fmt.Errorf("%w: %v follows %v", errBatchOrder, id, previous)
}

// A storedBatch is the value of [record.BatchKey] at one revision. The zero storedBatch means none.
type storedBatch struct {
	revision int64
	value    []byte
}

// tableEnd returns the predecessor of the first batch after the table. It is unknown if the history has no readable
// copy of the table's last batch, which the tree does not need.
func (l *Loader) tableEnd() batchID {
	if l.tableEndsEpoch {
		return beforeAnyEpoch
	}
	if l.tableBatch.revision != l.tableRev {
		return batchID{}
	}
	b, err := record.DecodeBatch(l.tableBatch.value, nil)
	if err != nil {
		return batchID{}
	}
	return idOfBatch(&b)
}

// checkLogEnd returns errBatchOrder if the guard key belongs to a batch after the table, and the replica has not applied
// that batch last.
func (r *Replica) checkLogEnd() error {
	at := &r.pos
	batchAfterTable := at.Guard.Batch > 0 && at.TableRev != 0 && at.GuardRev > at.TableRev
	if want := idOfGuard(at.Guard); batchAfterTable && r.last != want {
		return fmt.Errorf("%w: the log ends with %v, but revision %d has written %v", errBatchOrder, r.last, at.GuardRev, want)
	}
	return nil
}
