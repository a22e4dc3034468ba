package quorum_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/quorum"
)

// formats is a [quorum.Formats] of a cluster that uses format 3.
type formats struct {
	reads int
	old   atomic.Uint64 // id of the member that cannot read the data
}

func (f *formats) NewestFormat() int { return f.reads }

func (*formats) CheckJoin(_ context.Context, reads int) error {
	if reads < 3 {
		return quorum.ErrOldVersion
	}
	return nil
}

func (f *formats) CheckMember(id uint64) error {
	if id == f.old.Load() {
		return quorum.ErrOldVersion
	}
	return nil
}

func TestOldMemberIsNeitherAddedNorPromoted(t *testing.T) {
	t.Parallel()
	f := &formats{reads: 3}
	cfg, joining := quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")
	cfg.Formats, joining.Formats, joining.Join = f, &formats{reads: 2}, cfg.ClientURL
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if _, err := quorum.Start(t.Context(), joining); err == nil || !strings.Contains(err.Error(), quorum.ErrOldVersion.Error()) || len(m.Members()) != 1 {
		t.Fatalf("Start = %v, and the cluster has %d members; want a refusal and one member", err, len(m.Members()))
	}
	id, err := m.AddMember(t.Context(), joining.PeerURL)
	if err != nil {
		t.Fatal(err)
	}
	f.old.Store(id)
	if err := m.PromoteMember(t.Context(), id, true); !errors.Is(err, quorum.ErrOldVersion) {
		t.Errorf("PromoteMember = %v; want ErrOldVersion", err)
	}
}

func TestOldMemberDoesNotGetLeadership(t *testing.T) {
	t.Parallel()
	f := &formats{reads: 3}
	configs := quorumtest.Configs(t, 2)
	configs[0].Formats, configs[1].Formats = f, f
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	leader, old := quorumtest.WaitLeader(t, members...), members[0]
	if old == leader {
		old = members[1]
	}
	f.old.Store(old.ID())
	if err := leader.TransferLeadershipTo(t.Context(), old.ID()); !errors.Is(err, quorum.ErrCannotLead) || !errors.Is(err, quorum.ErrOldVersion) {
		t.Errorf("TransferLeadershipTo = %v; want ErrCannotLead and ErrOldVersion", err)
	}
	if err := leader.TransferLeadership(t.Context()); !errors.Is(err, quorum.ErrNoOtherVoter) {
		t.Errorf("TransferLeadership = %v; want ErrNoOtherVoter", err)
	}
	if err := leader.RemoveMember(t.Context(), leader.ID(), false); err == nil {
		t.Error("the leader was removed, although no other member can lead")
	}
}
