package quorum

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

func TestWatchEndsIfItsRevisionsGoBack(t *testing.T) {
	for revision, want := range map[int64]error{4: ErrGap, 5: ErrGap, 6: nil} {
		w := &Watch{last: 5}
		w.ctx, w.cancel = context.WithCancelCause(t.Context())
		response := mvcc.WatchResponse{Events: []*mvccpb.Event{{Kv: &mvccpb.KeyValue{ModRevision: revision}}}}
		if _, err := w.appendRevisions(nil, response, true); !errors.Is(err, want) {
			t.Errorf("revision %d after 5: error %v; want %v", revision, err, want)
		}
	}
}
