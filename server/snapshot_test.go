package server

import (
	"bytes"
	"context"
	"net/http/httptrace"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/store"
)

// The time of each call runs out as soon as the member asks another one over HTTP, which a read index does not need.
func TestOnlyALinearizableSnapshotNeedsConfirmedData(t *testing.T) {
	t.Parallel()
	m, _ := startThree(t)
	for linearizable, want := range map[bool]error{true: store.ErrUnavailable, false: nil} {
		ctx, cancel := context.WithCancel(t.Context())
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) { cancel() }})
		var file bytes.Buffer
		membertest.CheckError(t, "writeSnapshot", m.writeSnapshot(ctx, lock.Read{Linearizable: linearizable}, &file), want)
		if cancel(); (file.Len() == 0) != linearizable {
			t.Errorf("linearizable: %v: the snapshot has %d bytes", linearizable, file.Len())
		}
	}
}
