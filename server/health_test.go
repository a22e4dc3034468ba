package server

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A member joins a cluster and fills its tree slowly. Its lag is far below the limit all the time. It must not report
// that it has caught up, and so that it is ready, before the tree has all znodes.
func TestJoiningMemberIsNotReadyWithAHalfFilledTree(t *testing.T) {
	t.Parallel()
	const znodes = 30
	ctx := membertest.StepContext(t)
	first := membertest.StartOne(t)
	var last int64
	for i := range znodes {
		out, err := first.Store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: fmt.Sprint("/n", i), ACL: znode.OpenACL}}})
		if err != nil || out.Code != znode.OK {
			t.Fatalf("create a znode = %v, %v", out.Code, err)
		}
		last = out.Revision
	}

	free, cfg := quorumtest.Config(t, "m2"), DefaultConfig()
	cfg.Name, cfg.DataDir, cfg.PeerListen, cfg.ClientListen = free.Name, free.DataDir, free.PeerURL, free.ClientURL
	cfg.Heartbeat, cfg.Election, cfg.Logger = free.Heartbeat, free.Election, slog.New(slog.DiscardHandler)
	cfg.Join = first.Quorum.Members()[0].ClientURLs[0]
	id, err := first.Quorum.AddMember(ctx, cfg.PeerURL())
	if err != nil {
		t.Fatal(err)
	}
	first.Quorum.PausePeer(id) // so that the member loads an empty tree, and gets all znodes from the log
	m := newMember(cfg)
	defer func() {
		if err := m.close(); err != nil {
			t.Error(err)
		}
	}()
	if m.certificates, err = openCertificates(&m.cfg, m.log); err != nil {
		t.Fatal(err)
	}
	if m.quorum, err = m.startQuorum(ctx); err != nil {
		t.Fatal(err)
	}
	parts := m.storeParts()
	parts.Observers = append(parts.Observers, store.ChangeFunc(func(*znode.Change) { time.Sleep(20 * time.Millisecond) }))
	if err := m.store.Open(ctx, parts); err != nil {
		t.Fatal(err)
	}
	first.Quorum.ResumePeer(id)

	quorumtest.Eventually(t, "the member has caught up", func() bool { return m.currentHealth().CaughtUp })
	if at := m.store.Revision(); at < last {
		t.Errorf("the member has caught up at revision %d; want at least %d, which the cluster had before", at, last)
	}
	quorumtest.WaitReady(t, m.quorum)
}
