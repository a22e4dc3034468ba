package quorum_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestJoin(t *testing.T) {
	t.Parallel()
	three := quorumtest.StartThree(t)
	first := quorumtest.WaitLeader(t, three[:]...)
	rev := put(t, first, "a", "1")
	seed := first.Members()[0].ClientURLs[0]

	last := quorumtest.Config(t, "m4")
	last.Join = "127.0.0.1:1, " + seed
	m := quorumtest.Start(t, last)
	quorumtest.WaitReady(t, m)
	if s := m.Status(); s.Learner || !s.Ready || s.Revision < rev || s.ID != m.ID() || s.Leader != first.Leader() {
		t.Errorf("after joining: %+v", s)
	}
	members := append(three[:], m)
	rev = put(t, members[3], "b", "2")
	for _, m := range members {
		quorumtest.Eventually(t, m.Name()+" has the write", func() bool { return m.Revision() >= rev })
		if got := len(m.Members()); got != 4 || m.ClusterID() != first.ClusterID() {
			t.Errorf("%s knows %d members of cluster %x; want 4 of %x", m.Name(), got, m.ClusterID(), first.ClusterID())
		}
	}

	// A name or an address that is in use is rejected at once, without retries.
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	for _, change := range []func(*quorum.Config){
		func(c *quorum.Config) { c.Name = "m2" },
		func(c *quorum.Config) { c.PeerURL = last.PeerURL },
	} {
		cfg := quorumtest.Config(t, "m5")
		cfg.Join = seed
		change(&cfg)
		if _, err := quorum.Start(ctx, cfg); err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("joining as %s at %s = %v; want a rejection", cfg.Name, cfg.PeerURL, err)
		}
	}

	// A restart does not need the members of Join.
	quorumtest.Close(t, members[3])
	last.Join = "127.0.0.1:1"
	again := quorumtest.Start(t, last)
	quorumtest.WaitReady(t, again)
	if again.ID() != members[3].ID() {
		t.Errorf("restarted with id %x; want %x", again.ID(), members[3].ID())
	}

	w, err := again.Watch(ctx, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := removeWhenAllAnswer(t, first, again.ID()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-again.Stopped():
	case <-ctx.Done():
		t.Fatal("the removed member still runs")
	}
	if err := again.Err(); !errors.Is(err, quorum.ErrRemoved) {
		t.Errorf("Err of the removed member = %v; want ErrRemoved", err)
	}
	if _, _, err := contents(ctx, again, "", 0); !errors.Is(err, quorum.ErrStopped) {
		t.Errorf("Range of the removed member = %v; want ErrStopped", err)
	}
	if r, err := w.Next(ctx); !errors.Is(err, quorum.ErrRemoved) {
		t.Errorf("watch of the removed member = %+v, %v; want ErrRemoved", r, err)
	}
	if s := again.Status(); s.Learner {
		t.Errorf("status of the removed member: %+v", s)
	}

	// After a restart, the member finds its removal again.
	_ = again.Close(ctx) // returns the reason for the stop
	late, err := quorum.Start(ctx, last)
	if err == nil {
		select {
		case <-late.Stopped():
		case <-ctx.Done():
			t.Error("the removed member still runs after a restart")
		}
		err = late.Err()
		_ = late.Close(ctx)
	}
	if !errors.Is(err, quorum.ErrRemoved) {
		t.Errorf("restarted, the removed member stops with %v; want ErrRemoved", err)
	}
}

func TestJoinEndsWithContext(t *testing.T) {
	t.Parallel()
	cfg := quorumtest.Config(t, "m1")
	cfg.Join = "127.0.0.1:1"
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := quorum.Start(ctx, cfg); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Errorf("Start = %v; want the end of the context and the address that it asked", err)
	}
}

func TestMemberThatReadsAnOlderFormatCannotJoin(t *testing.T) {
	t.Parallel()
	cfg, joining := quorumtest.Config(t, "m1"), quorumtest.Config(t, "m2")
	cfg.Format, joining.Format, joining.Join = 3, 2, cfg.ClientURL
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	if _, err := quorum.Start(t.Context(), joining); err == nil || !strings.Contains(err.Error(), "too old") || len(m.Members()) != 1 {
		t.Fatalf("Start = %v, and the cluster has %d members; want a refusal and one member", err, len(m.Members()))
	}
}
