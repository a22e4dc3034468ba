package quorum_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// startDamaged starts a cluster of n members, and damages a value in the database of the last one.
func startDamaged(t *testing.T, n int) ([]quorum.Config, []*quorum.Member) {
	t.Helper()
	configs := quorumtest.Configs(t, n)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	put(t, members[0], "a", "sound")
	for _, m := range members {
		quorumtest.Eventually(t, "the member has the write", func() bool { return m.Revision() >= members[0].Revision() })
	}
	if err := quorum.CorruptValue(members[n-1], "a"); err != nil {
		t.Fatal(err)
	}
	return configs, members
}

func closeMembers(t *testing.T, members ...*quorum.Member) {
	t.Helper()
	for _, m := range members {
		quorumtest.Close(t, m)
	}
}

func awaitDiffers(t *testing.T, m *quorum.Member) {
	t.Helper()
	quorumtest.Eventually(t, "the damaged member stops", func() bool { return errors.Is(m.Err(), quorum.ErrDataDiffers) })
	if m.Status().Ready {
		t.Error("the damaged member was ready")
	}
}

func TestDamagedMemberWaitsForAThirdOpinionAndStops(t *testing.T) {
	t.Parallel()
	configs, members := startDamaged(t, 3)
	closeMembers(t, members[2], members[1])
	var log quorumtest.LogBuffer
	configs[2].Logger = slog.New(slog.NewTextHandler(&log, nil))
	sound, bad := members[0], quorumtest.Start(t, configs[2])
	quorumtest.Eventually(t, "the damaged member leads", func() bool { return sound.TransferLeadershipTo(t.Context(), bad.ID()) == nil })
	quorumtest.Eventually(t, "the damaged member gives way", sound.IsLeader)
	quorumtest.Eventually(t, "the damaged member logs the remedy", func() bool { return strings.Contains(log.String(), "member remove") })
	if bad.Status().Ready || bad.Err() != nil || sound.Err() != nil {
		t.Fatalf("one against one: ready = %v, errors %v and %v; want that both run", bad.Status().Ready, bad.Err(), sound.Err())
	}
	third := quorumtest.Start(t, configs[1])
	quorumtest.WaitReady(t, third)
	awaitDiffers(t, bad)
}

// The leader gets its follower's hash only when it has begun to give way, and the answer to its ping only when it is ready.
func TestLeaderThatHasBecomeReadyDoesNotGiveWay(t *testing.T) {
	t.Parallel()
	pinged, sendHashes := context.WithCancel(t.Context())
	defer sendHashes()
	ready, answerPings := context.WithCancel(t.Context())
	defer answerPings()
	configs := quorumtest.Configs(t, 2)
	for i := range configs {
		cfg := &configs[i]
		cfg.Election = 3 * time.Second // a ping may take as long
		cfg.AdvertisePeerURL = startPeerProxy(t, cfg.PeerURL, func(r *http.Request) {
			if r.URL.Path == etcdserver.PeerHashKVPath {
				<-pinged.Done()
			}
		})
		cfg.InitialCluster[cfg.Name] = cfg.AdvertisePeerURL
		cfg.AdvertiseClientURL = startClientProxy(t, cfg.ClientURL, func(r *http.Request) {
			if r.URL.Path == quorum.HashPath {
				<-pinged.Done()
				return
			}
			sendHashes()
			<-ready.Done()
		})
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	changed := members[0].LeaderChanged()
	answerPings()
	select {
	case <-changed:
		t.Error("the leader has given way although it was ready")
	case <-time.After(time.Second):
	}
}

func TestTwoSoundMembersOfFiveStartBesideADamagedOne(t *testing.T) {
	t.Parallel()
	configs, members := startDamaged(t, 5)
	closeMembers(t, members...)
	members = quorumtest.StartAll(t, configs[2:]...)
	quorumtest.WaitReady(t, members[:2]...)
	bad := members[2]
	quorumtest.Eventually(t, "the damaged member finds a difference", func() bool { return bad.Differences() > 0 })
	if bad.Status().Ready {
		t.Error("the damaged member is ready")
	}
}

func TestTwoAgainstTwoConfirmNoData(t *testing.T) {
	t.Parallel()
	_, members := startDamaged(t, 5)
	if err := quorum.CorruptValue(members[3], "a"); err != nil {
		t.Fatal(err)
	}
	closeMembers(t, members[0])
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- members[1].CompareData(ctx) }()
	quorumtest.Eventually(t, "a round has asked all members", func() bool { return members[1].Differences() > 2 || len(result) > 0 })
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("CompareData = %v; want that it asks until its context ends", err)
	}
}

func TestOperatorChoosesBetweenTwoMembersThatDiffer(t *testing.T) {
	t.Parallel()
	configs, members := startDamaged(t, 2)
	closeMembers(t, members...)
	file := filepath.Join(configs[0].DataDir, "TRUST")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	members = quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members[0])
	if _, err := os.Stat(file); err == nil {
		t.Error("the file would also apply to the next start")
	}
}

func TestCompareDataFindsDamageInARunningMember(t *testing.T) {
	t.Parallel()
	_, members := startDamaged(t, 3)
	if err := members[0].CompareData(t.Context()); err != nil {
		t.Errorf("CompareData at a sound member = %v", err)
	}
	if err := members[2].CompareData(t.Context()); !errors.Is(err, quorum.ErrDataDiffers) {
		t.Errorf("CompareData at the damaged member = %v; want ErrDataDiffers", err)
	}
}

func TestClusterStartsWithOnlyAMajority(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 3, 5} {
		t.Run(fmt.Sprint(n, " members"), func(t *testing.T) {
			t.Parallel()
			configs := quorumtest.Configs(t, n)
			members := quorumtest.StartAll(t, configs...)
			quorumtest.WaitReady(t, members...)
			revision := put(t, members[0], "a", "1")
			closeMembers(t, members...)
			members = quorumtest.StartAll(t, configs[:n/2+1]...)
			quorumtest.WaitReady(t, members...)
			for _, m := range members {
				if m.Revision() != revision {
					t.Errorf("%s has revision %d; want %d", m.Name(), m.Revision(), revision)
				}
			}
		})
	}
}

// The index of the last applied entry is damaged. The member's hash is right, but etcd skips all new entries.
func TestMemberThatSkipsEntriesDoesNotBecomeReady(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	closeMembers(t, members[2])
	db, err := bbolt.Open(filepath.Join(configs[2].DataDir, "member", "snap", "db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(schema.Meta.Name()).Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, 1<<20))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	var log quorumtest.LogBuffer
	configs[2].Logger = slog.New(slog.NewTextHandler(&log, nil))
	bad := quorumtest.Start(t, configs[2])
	quorumtest.Eventually(t, "the member logs the reason", func() bool { return strings.Contains(log.String(), "skipped entries of the log") })
	if bad.Status().Ready {
		t.Error("the damaged member is ready")
	}
}

// The two pings of a round are on time, and its requests for hashes are not.
func TestLateHashIsNoDifference(t *testing.T) {
	t.Parallel()
	var slow atomic.Bool
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].AdvertiseClientURL = startClientProxy(t, configs[i].ClientURL, func(r *http.Request) {
			if r.URL.Path == quorum.HashPath && slow.Load() {
				<-r.Context().Done()
			}
		})
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	slow.Store(true)
	quorumtest.Eventually(t, "a round reports the time-out", func() bool { // a round asks no follower whose ping is late
		leader := quorumtest.WaitLeader(t, members...)
		err := quorum.CompareOnce(t.Context(), leader)
		if err == nil || leader.Differences() > 0 {
			t.Fatalf("the comparison returns %v, and has found %d differences; want a time-out", err, leader.Differences())
		}
		return strings.Contains(err.Error(), "no sign of different data")
	})
}

// A firewall drops the packets for the client listeners, and a busy member needs two seconds for etcd's request.
func TestSlowMembersCompareTheirDataWithoutTheirClientListeners(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 2)
	for i := range configs {
		c := &configs[i]
		silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = silent.Close() })
		c.AdvertiseClientURL = "http://" + silent.Addr().String()
		c.AdvertisePeerURL = startPeerProxy(t, c.PeerURL, func(r *http.Request) {
			if r.URL.Path == etcdserver.PeerHashKVPath {
				time.Sleep(2 * time.Second)
			}
		})
		c.InitialCluster[c.Name] = c.AdvertisePeerURL
	}
	quorumtest.WaitReady(t, quorumtest.StartAll(t, configs...)...)
}

// The first round spares the leader. Here it fails, and takes as long as with a large database.
func TestSoundMemberAsksAllOthersBeforeItAdvisesItsRemoval(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	configs := quorumtest.Configs(t, 3)
	configs[0].Logger = slog.New(slog.NewTextHandler(&log, nil))
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	before := len(log.String())
	delay := sync.OnceFunc(func() { time.Sleep(5 * time.Second) })
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { delay() }})
	err := members[0].CompareData(ctx)
	if logged := log.String()[before:]; err != nil || strings.Contains(logged, "member remove") {
		t.Errorf("CompareData = %v, and logs %q; want nil, and no advice to remove the member", err, logged)
	}
}
