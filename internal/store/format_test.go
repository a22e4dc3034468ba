package store_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// otherMember is the id under which these tests register a member.
const otherMember = 7

// mustWrite commits op, and waits until the member's tree shows it.
func mustWrite(t *testing.T, m *membertest.Member, op quorum.Op) {
	t.Helper()
	_, err := m.Quorum.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{op}})
	if err = errors.Join(err, m.Store.Sync(t.Context())); err != nil {
		t.Fatal(err)
	}
}

func register(t *testing.T, m *membertest.Member, r record.Registration) {
	t.Helper()
	mustWrite(t, m, quorum.Op{Key: record.RegistrationKey(otherMember), Value: record.AppendRegistration(nil, r)})
}

func TestOldMembersAreRecognizedByVersionOrFormat(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 1)[0]
	quorumtest.Eventually(t, "the member accepts clients", m.Store.CaughtUp)
	for _, tt := range []struct {
		version string
		format  record.Format
		old     bool
	}{
		{"dev", 0, true},
		{"91e8994", 2, true},
		{"v0.3.0", 3, true},
		{"v0.11.0", 3, true},
		{"0.11.0", 3, true},
		{"v0.12.0", 3, false},
		{"0.12.0", 3, false},
		{"v0.12.0-acme", 3, false},
		{"v1.2.0", 4, false},
		{"dev", 3, false},
		{"v0.0.0-20270101120000-0123456789ab", 3, false},
	} {
		register(t, m, record.Registration{Version: tt.version, Format: tt.format})
		if old := len(m.Store.OldMembers()) > 0; old != tt.old {
			t.Errorf("version %q with format %d is old: %t; want %t", tt.version, tt.format, old, tt.old)
		}
	}
}

// 'make build VERSION=v0.2.0-acme' builds this code with a version that looks old.
func TestMemberWithALowVersionNumberServesBesideItsLike(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 1, func(c *membertest.Config) { c.Version = "v0.2.0-acme" })[0]
	register(t, m, record.Registration{Version: "v0.1.0-acme", Format: record.Format3})
	m.Restart()
	quorumtest.Eventually(t, "the member accepts clients", m.Store.CaughtUp)
}

func TestMemberDoesNotBeginToServeBesideAnOldOne(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 1)[0]
	register(t, m, record.Registration{Name: "forgotten", Version: "v0.11.0", Format: record.Format3})
	mustDo(t, m, create("/before")) // it serves already

	m.Restart()
	quorumtest.Eventually(t, "the member names the old one", func() bool {
		reason, _ := m.Store.Health().Reason()
		return reason == "old_cluster" && strings.Contains(m.Store.Health().Obstacle, "forgotten")
	})
	if err := m.Store.AwaitCaughtUp(t.Context()); !errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "forgotten") {
		t.Errorf("AwaitCaughtUp = %v; want ErrUnavailable with the old member's name", err)
	}
	if old := m.Store.OldMembers(); len(old) > 0 {
		t.Errorf("OldMembers = %v; want none before the member serves, because its tree may be stale", old)
	}
	// ZooKeeper's clients do not wait for that.
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := m.Store.Do(ctx, create("/meanwhile")); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("Do = %v; want ErrUnavailable", err)
	}

	mustWrite(t, m, quorum.Op{Key: record.RegistrationKey(otherMember), Delete: true})
	quorumtest.Eventually(t, "the member is ready", func() bool { _, ready := m.Store.Health().Reason(); return ready })
	mustDo(t, m, create("/afterwards"))
}

func TestRestoreKeepsWhatSessionsKnowAboutTheirClients(t *testing.T) {
	t.Parallel()
	var configs []quorum.Config
	members := membertest.Start(t, 1, func(c *membertest.Config) { configs = append(configs, c.Quorum) })
	m := members[0]
	want := znode.Session{ID: 9, TTL: time.Hour, Protocol: znode.REST, Origin: znode.Origin{Address: "192.0.2.7:1", Client: "curl"}}
	mustDo(t, m, &znode.Request{Ops: []znode.Op{{Kind: znode.OpOpenSession, Session: want}}})
	restoreAll(t, members, configs)
	m.Restart()
	awaitServing(t, m)
	m.Store.View(func(tree *znode.Tree, _ int64) {
		if s, ok := tree.Session(want.ID); !ok || s.Protocol != want.Protocol || s.Origin != want.Origin {
			t.Errorf("the restored session is %+v; want %+v", s, want)
		}
	})
}
