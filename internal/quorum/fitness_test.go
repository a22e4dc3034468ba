package quorum_test

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// startVoters starts a cluster whose election timeout leaves a busy machine enough time for a fitness test or a transfer.
func startVoters(t *testing.T, n int) (members []*quorum.Member, election time.Duration) {
	t.Helper()
	configs := quorumtest.Configs(t, n)
	for i := range configs {
		configs[i].Election = 2 * time.Second
	}
	members = quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	return members, configs[0].Election
}

func TestOnlyAMajorityVotesOutTheLeader(t *testing.T) {
	t.Parallel()
	members, _ := startVoters(t, 4)
	leader := quorumtest.WaitLeader(t, members...).ID()
	followers := slices.DeleteFunc(members, func(m *quorum.Member) bool { return m.ID() == leader })
	votesOut := func() bool { return quorum.MajoritySuspects(t.Context(), followers[0], leader) }
	if votesOut() {
		t.Fatal("one of four voters votes out the leader")
	}
	quorum.Suspect(followers[1], leader)
	for range 5 { // a slow write also prevents a vote, and could hide a wrong count in one round
		quorum.Suspect(followers[2], leader)
		quorumtest.Eventually(t, "three of four voters vote out the leader", votesOut)
		quorum.Suspect(followers[2], 0)
		if votesOut() {
			t.Fatal("two of four voters vote out the leader")
		}
	}
}

func TestVoteOutAsksTheLeaderOnceMore(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].Election, configs[i].Logger = 2*time.Second, slog.New(slog.NewTextHandler(&log, nil))
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	leader := quorumtest.WaitLeader(t, members...).ID()
	followers := slices.DeleteFunc(members, func(m *quorum.Member) bool { return m.ID() == leader })
	quorum.Suspect(followers[1], leader)
	for range 5 { // a slow write also prevents a vote
		followers[0].VoteOut(t.Context(), leader, func() bool { return false })
		if strings.Contains(log.String(), "ignoring a leader") {
			t.Fatal("the follower has ignored a leader that answers again")
		}
	}
}

// A split vote or a busy machine can delay a single election.
func TestVoteOutNeedsNoElectionTimeout(t *testing.T) {
	t.Parallel()
	members, election := startVoters(t, 3)
	quorumtest.Eventually(t, "another member leads before the election timeout", func() bool {
		leader, began := quorumtest.WaitLeader(t, members...), time.Now()
		var followers sync.WaitGroup
		for _, m := range members {
			if m != leader {
				followers.Go(func() { m.VoteOut(t.Context(), leader.ID(), func() bool { return time.Since(began) < election }) })
			}
		}
		followers.Wait()
		return quorumtest.WaitLeader(t, members...) != leader && time.Since(began) < election*9/10
	})
}

// The log's fsyncs were slow, as with large entries, but the leader's disk is as fast as that of its followers.
func TestLeaderWithAFastDiskDoesNotHandOver(t *testing.T) {
	t.Parallel()
	const maxHandOvers = 5 // on a busy machine, a single write of the leader can really be slow
	members, election := startVoters(t, 3)
	handOvers := 0
	quorumtest.Eventually(t, "the leader compares the disks and stays", func() bool {
		leader := quorumtest.WaitLeader(t, members...)
		began := time.Now()
		handedOver := quorum.ReportSlowFsyncs(leader, time.Hour)
		took := time.Since(began)
		if handedOver {
			handOvers++
		}
		if handOvers > maxHandOvers {
			t.Fatalf("a leader with a fast disk has handed over %d times", handOvers)
		}
		// Without a fit follower, the call returns at once or after an election timeout, and shows nothing.
		return !handedOver && took >= health.SlowFsync && took < election
	})
}
