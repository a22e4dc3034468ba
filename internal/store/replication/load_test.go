package replication

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

func TestCompactableNeverPassesTheReplicaOrTheTable(t *testing.T) {
	for _, tc := range []struct {
		name string
		at   Position
		want int64
	}{
		{"an empty replica allows nothing", Position{}, 0},
		{"the cluster may have left format 1 after the replica's revision", Position{Revision: 9, LogBytes: 100}, 9},
		{"the table has all batches", Position{Revision: 9, TableRev: 5}, 9},
		{"batches follow the table", Position{Revision: 9, TableRev: 5, LogBytes: 100}, 5},
	} {
		if got := tc.at.Compactable(); got != tc.want {
			t.Errorf("%s: Compactable = %d; want %d", tc.name, got, tc.want)
		}
	}
}

func TestLoaderFindsGaps(t *testing.T) {
	batch := func(number uint64) quorum.Event {
		b := record.Batch{Format: record.NewestFormat, Epoch: 1, Number: number}
		return quorum.Event{Key: record.BatchKey, Value: record.AppendBatch(nil, &b)}
	}
	marker := func(revision int64) quorum.Event {
		return quorum.Event{Key: record.MarkerKey, Value: record.AppendMarker(nil, record.Marker{Revision: revision})}
	}
	for _, tc := range []struct {
		name      string
		history   [10]quorum.Event // by revision
		compacted int64
		want      error
	}{
		{"format 1 needs no batches", [10]quorum.Event{8: batch(5)}, 9, nil},
		{"the first batch follows the compacted revision", [10]quorum.Event{2: marker(0), 8: batch(1)}, 7, nil},
		{"the checkpoint's batch is left", [10]quorum.Event{4: batch(1), 6: marker(4), 8: batch(2)}, 7, nil},
		{"batches before the first checkpoint are lost", [10]quorum.Event{2: marker(0), 8: batch(5)}, 8, errGap},
		{"batches after a checkpoint are lost", [10]quorum.Event{6: marker(4), 8: batch(4), 9: batch(5)}, 8, errGap},
		{"batches during a checkpoint are lost", [10]quorum.Event{5: batch(3), 6: marker(3)}, 7, errGap},
	} {
		l := Loader{Compacted: tc.compacted}
		for revision, e := range tc.history {
			if err := l.Add(int64(revision), e); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := l.Finish(9); !errors.Is(err, tc.want) {
			t.Errorf("%s: Finish = %v; want %v", tc.name, err, tc.want)
		}
	}
}

// Values of a later format may look corrupt to this version, and may precede the guard in the history.
func TestLoaderReportsALaterFormatAndNothingElse(t *testing.T) {
	const later = record.NewestFormat + 1
	var l Loader
	for i, key := range []string{record.MarkerKey, record.EpochKey, record.NodeKey("/a"), record.BatchKey, record.GuardKey, record.RegistrationKey(1)} {
		value := []byte{byte(later)}
		if key == record.RegistrationKey(1) {
			value = record.AppendRegistration(nil, record.Registration{Version: "9.0.0", Format: later})
		}
		if err := l.Add(int64(i+2), quorum.Event{Key: key, Value: value}); err != nil {
			t.Fatal(err)
		}
	}
	_, err := l.Finish(9)
	if got, ok := errors.AsType[*record.FormatError](err); !ok || *got != (record.FormatError{Format: later, Version: "9.0.0"}) || errors.Is(err, record.ErrCorrupt) {
		t.Errorf("Finish = %v; want a FormatError that names version 9.0.0", err)
	}
}
