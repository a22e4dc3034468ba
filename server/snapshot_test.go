package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http/httptrace"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// The time of each call runs out as soon as the member asks another one over HTTP, which a read index does not need.
func TestOnlyALinearizableSnapshotNeedsConfirmedData(t *testing.T) {
	t.Parallel()
	m, _ := startThree(t)
	for linearizable, want := range map[bool]error{true: damage.ErrUnconfirmed, false: nil} {
		ctx, cancel := context.WithCancel(t.Context())
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) { cancel() }})
		var file bytes.Buffer
		membertest.CheckError(t, "writeSnapshot", m.writeSnapshot(ctx, lock.Read{Linearizable: linearizable}, &file), want)
		if cancel(); (file.Len() == 0) != linearizable {
			t.Errorf("linearizable: %v: the snapshot has %d bytes", linearizable, file.Len())
		}
	}
}

// The comparison begins only after --request-timeout, as if a hash had taken so long.
func TestComparisonOfALargeDatabaseMayOutlastTheRequestTimeout(t *testing.T) {
	t.Parallel()
	m, _ := startThree(t)
	for i := 0; m.quorum.SizeInUse() < 30<<20; i++ {
		op := znode.Op{Kind: znode.OpCreate, Path: fmt.Sprint("/n", i), Data: make([]byte, 512<<10), ACL: znode.OpenACL}
		if _, err := m.store.Do(t.Context(), &znode.Request{Ops: []znode.Op{op}}); err != nil {
			t.Fatal(err)
		}
	}
	waitForAnswer(t, m, "GET /metrics", "\netcd_mvcc_db_total_size_in_use_in_bytes ") // 'snapshot save' reads it
	hasty := &member{cfg: m.cfg, log: m.log, store: m.store, quorum: m.quorum}
	hasty.cfg.Limits.RequestTimeout = 3 * time.Second
	delay := sync.OnceFunc(func() { time.Sleep(hasty.cfg.Limits.RequestTimeout) })
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { delay() }})
	membertest.CheckError(t, "writeSnapshot", hasty.writeSnapshot(ctx, lock.Read{Linearizable: true}, io.Discard), nil)
}
