package replication

import (
	"errors"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A handmadeLog has the events of each revision. Its index is the revision, and a missing revision is nil.
type handmadeLog [][]quorum.Event

// epochEvents returns the guard key as a takeover, a restore or an import writes it.
func epochEvents(format record.Format, epoch uint64, more ...quorum.Event) []quorum.Event {
	guard := record.Guard{Format: format, Epoch: epoch, Zxid: int64(epoch) * ZxidsPerEpoch}
	return append(more, quorum.Event{Key: record.GuardKey, Value: record.AppendGuard(nil, guard)})
}

func markerEvent(revision int64) quorum.Event {
	return quorum.Event{Key: record.MarkerKey, Value: record.AppendMarker(nil, record.Marker{Revision: revision})}
}

// batchEvents returns the guard key and the batch. counter is the low half of the zxid.
func batchEvents(format record.Format, epoch, number uint64, counter int64, changes ...znode.Change) []quorum.Event {
	zxid := int64(epoch)*ZxidsPerEpoch + counter
	for i := range changes {
		changes[i].Zxid = zxid
		if format == record.Format1 {
			changes[i].Data = nil
		}
	}
	guard := record.Guard{Format: format, Epoch: epoch, Batch: number, Zxid: zxid}
	batch := record.Batch{Format: format, Epoch: epoch, Number: number, Zxid: zxid, Changes: changes}
	value := record.AppendBatch(nil, &batch)
	if format == record.Format1 {
		value = slices.Delete(value, 1, 2) // it has no flag for checkpoints
	}
	return []quorum.Event{{Key: record.GuardKey, Value: record.AppendGuard(nil, guard)}, {Key: record.BatchKey, Value: value}}
}

// load loads the whole log, and lets the loader skip changes that do not fit.
func (h handmadeLog) load(t *testing.T) (*Replica, error) {
	t.Helper()
	l := Loader{OnMisfit: func(_ uint64, err error) { t.Errorf("the loader skips a change: %v", err) }}
	for revision, events := range h {
		for _, e := range events {
			if err := l.Add(int64(revision), e); err != nil {
				t.Fatal(err)
			}
		}
	}
	return l.Finish(int64(len(h) - 1))
}

// follow loads the revisions before from, and applies the others as a running member does.
func (h handmadeLog) follow(t *testing.T, from int) (*Replica, error) {
	t.Helper()
	loaded, err := h[:from].load(t)
	if err != nil {
		return nil, err
	}
	r := NewReplica()
	r.Replace(loaded)
	for revision := from; revision < len(h); revision++ {
		if _, err := r.Apply(quorum.Revision{Number: int64(revision), Events: h[revision]}, 0, 0); err != nil {
			return r, err
		}
	}
	return r, nil
}

func TestBatchOrderKeepsTheWaiterFromBecomingTheHolder(t *testing.T) {
	const f, holder = record.NewestFormat, "/l/holder-lock-0000000000"
	open := func(id znode.SessionID) znode.Change {
		return znode.Change{Kind: znode.SessionOpened, Session: id, Record: znode.Session{ID: id, TTL: 1e10}}
	}
	join := func(path string, id znode.SessionID) znode.Change {
		return znode.Change{Kind: znode.Created, Path: path, Node: znode.Ephemeral, Owner: id, Session: id, ACL: znode.OpenACL}
	}
	whole := handmadeLog{
		1: epochEvents(f, 1, markerEvent(0)),
		2: batchEvents(f, 1, 1, 1, open(1), open(2), znode.Change{Kind: znode.Created, Path: "/l", ACL: znode.OpenACL}),
		3: batchEvents(f, 1, 2, 2, join(holder, 1)),
		4: batchEvents(f, 1, 3, 3, join("/l/waiter-lock-0000000001", 2)),
	}
	lacking := slices.Clone(whole)
	lacking[3] = nil
	for from := 1; from <= len(whole); from++ {
		r, err := whole.follow(t, from)
		if err != nil {
			t.Fatalf("the whole log, loaded before revision %d: %v", from, err)
		}
		if dir, _ := r.tree.Get("/l"); dir.QueueHead().Path() != holder {
			t.Errorf("the whole log, loaded before revision %d: %s holds the lock", from, dir.QueueHead().Path())
		}
		r, err = lacking.follow(t, from)
		if !errors.Is(err, errBatchOrder) {
			t.Errorf("without the holder's batch, loaded before revision %d: %v; want %v", from, err, errBatchOrder)
		}
		if r == nil {
			continue
		}
		if dir, _ := r.tree.Get("/l"); dir.QueueLen() > 0 {
			t.Errorf("without the holder's batch, loaded before revision %d: %s holds the lock", from, dir.QueueHead().Path())
		}
	}
}

func TestBatchOrderOfHistories(t *testing.T) {
	const f1, f2, f3 = record.Format1, record.Format2, record.Format3
	founded, batch := epochEvents(f3, 1, markerEvent(0)), batchEvents
	checkpoint := func(revision int64) []quorum.Event { return []quorum.Event{markerEvent(revision)} }
	onlyGuard := func(events []quorum.Event) []quorum.Event { return events[:1] }
	restored := epochEvents(f1, 1025, quorum.Event{Key: record.MarkerKey, Delete: true})
	imported := record.AppendGuard(nil, record.Guard{Format: f3, Epoch: 5, Zxid: 5*ZxidsPerEpoch + 77})
	for _, tc := range []struct {
		name   string
		log    handmadeLog
		loaded int // the first revision that a running member can apply; all later ones are tested too
		want   error
	}{
		{"a new cluster has no batch", handmadeLog{1: founded}, 1, nil},
		{"rejections use no zxid", handmadeLog{1: founded, batch(f3, 1, 1, 0), batch(f3, 1, 2, 9), batch(f3, 1, 3, 9)}, 1, nil},
		{"a takeover follows the last batch", handmadeLog{1: founded, batch(f3, 1, 1, 1), epochEvents(f3, 2)}, 1, nil},
		{"epochs are empty or skipped", handmadeLog{1: founded, epochEvents(f3, 2), epochEvents(f3, 9), batch(f3, 9, 1, 1)}, 1, nil},
		{"zxids run over into the next epoch", handmadeLog{
			1: founded, batch(f3, 1, 1, ZxidsPerEpoch+5), epochEvents(f3, 2), batch(f3, 2, 1, 1),
		}, 1, nil},
		{"format 1 is compacted", handmadeLog{2: batch(f1, 1, 2, 2), 7: batch(f1, 1, 7, 7), batch(f1, 1, 8, 8)}, 8, nil},
		{"format 1 has only the guard", handmadeLog{7: onlyGuard(batch(f1, 1, 7, 7)), batch(f1, 1, 8, 8)}, 8, nil},
		{"the format changes twice", handmadeLog{
			4: batch(f1, 1, 4, 4), epochEvents(f2, 2, markerEvent(0)), batch(f2, 2, 1, 1), epochEvents(f3, 3), batch(f3, 3, 1, 1),
		}, 5, nil},
		{"a checkpoint has all batches", handmadeLog{5: batch(f3, 1, 4, 4), checkpoint(5), batch(f3, 1, 5, 5)}, 7, nil},
		{"batches accompany a checkpoint", handmadeLog{1: founded, 5: batch(f3, 1, 4, 4), batch(f3, 1, 5, 5), checkpoint(5)}, 8, nil},
		{"only an older batch of the table is left", handmadeLog{2: batch(f3, 1, 1, 1), 6: checkpoint(5), batch(f3, 1, 5, 5)}, 8, nil},
		{"only the guard of the table's batch is left", handmadeLog{5: onlyGuard(batch(f3, 1, 4, 4)), checkpoint(5)}, 7, nil},
		{"a restore leaves a partly compacted log", handmadeLog{
			1: founded, 5: batch(f3, 1, 4, 4), restored, epochEvents(f3, 1026, markerEvent(0)), batch(f3, 1026, 1, 1),
		}, 7, nil},
		{"a restore keeps format 3", handmadeLog{
			1: founded, 5: batch(f3, 1, 4, 4), epochEvents(f3, 1025, markerEvent(0)), epochEvents(f3, 1026), batch(f3, 1026, 1, 1),
		}, 7, nil},
		{"an import writes the guard after the marker", handmadeLog{
			1: checkpoint(0), {{Key: record.GuardKey, Value: imported}}, epochEvents(f3, 1030), batch(f3, 1030, 1, 1),
		}, 3, nil},

		{"the first batch is missing", handmadeLog{1: founded, 3: batch(f3, 1, 2, 2)}, 1, errBatchOrder},
		{"a batch in the middle is missing", handmadeLog{1: founded, batch(f3, 1, 1, 1), 4: batch(f3, 1, 3, 1)}, 1, errBatchOrder},
		{"the first batch of a later epoch is missing", handmadeLog{
			1: founded, batch(f3, 1, 1, 1), epochEvents(f3, 2), 5: batch(f3, 2, 2, 2),
		}, 1, errBatchOrder},
		{"the first batch after format 1 is missing", handmadeLog{
			4: batch(f1, 1, 1, 1), epochEvents(f2, 2, markerEvent(0)), 7: batch(f2, 2, 2, 2),
		}, 5, errBatchOrder},
		{"the first batch after a checkpoint is missing", handmadeLog{
			1: founded, batch(f3, 1, 1, 1), checkpoint(2), 5: batch(f3, 1, 3, 3),
		}, 4, errBatchOrder},
		{"the first batch after a compacted checkpoint is missing", handmadeLog{
			5: batch(f3, 1, 4, 4), checkpoint(5), 8: batch(f3, 1, 6, 6),
		}, 7, errBatchOrder},
		{"the last batch is missing", handmadeLog{1: founded, batch(f3, 1, 1, 1), onlyGuard(batch(f3, 1, 2, 1))}, 4, errBatchOrder},
		{"the only batch is missing", handmadeLog{1: founded, onlyGuard(batch(f3, 1, 1, 1))}, 3, errBatchOrder},
		{"a batch is repeated", handmadeLog{1: founded, batch(f3, 1, 1, 1), batch(f3, 1, 1, 1)}, 1, errBatchOrder},
		{"the zxid falls", handmadeLog{1: founded, batch(f3, 1, 1, 5), batch(f3, 1, 2, 4)}, 1, errBatchOrder},
		{"the epoch falls", handmadeLog{1: founded, epochEvents(f3, 2), batch(f3, 2, 1, 1), batch(f3, 1, 1, 1)}, 1, errBatchOrder},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for from := tc.loaded; from <= len(tc.log); from++ {
				if _, err := tc.log.follow(t, from); !errors.Is(err, tc.want) {
					t.Errorf("loaded before revision %d: %v; want %v", from, err, tc.want)
				}
			}
		})
	}
}

// A load of format 1 applies no batch, so only the guard key says which batch is next.
func TestBatchOrderContinuesAfterALoadOfFormat1(t *testing.T) {
	log := handmadeLog{2: batchEvents(record.Format1, 1, 1, 1), 4: batchEvents(record.Format1, 1, 3, 3)}
	if _, err := log.follow(t, 3); !errors.Is(err, errBatchOrder) {
		t.Errorf("Apply = %v; want %v", err, errBatchOrder)
	}
}
