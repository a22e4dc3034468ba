package quorum_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestDefragIsRejectedDuringASnapshot calls Defrag while a snapshot is read. Defragmentation would
// wait for the end of the read, and the member would apply nothing meanwhile.
func TestDefragIsRejectedDuringASnapshot(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	put(t, m, "a", string(make([]byte, 1<<20)))
	reader, writer := io.Pipe()
	snapshotDone := make(chan error, 1)
	go func() {
		_, err := m.Snapshot(t.Context(), writer)
		snapshotDone <- errors.Join(err, writer.Close())
	}()
	if _, err := io.ReadFull(reader, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	rejected := make(chan error, 1)
	go func() {
		_, _, err := m.Defrag(t.Context())
		rejected <- err
	}()
	select {
	case err := <-rejected:
		if !errors.Is(err, quorum.ErrSnapshotRunning) {
			t.Errorf("Defrag during a snapshot = %v; want ErrSnapshotRunning", err)
		}
	case <-time.After(quorumtest.WaitTimeout):
		t.Error("Defrag waits for the end of a snapshot")
	}
	put(t, m, "a", "the member still applies")
	if _, err := io.Copy(io.Discard, reader); err != nil {
		t.Error(err)
	}
	if err := <-snapshotDone; err != nil {
		t.Errorf("Snapshot = %v", err)
	}
	if _, _, err := m.Defrag(t.Context()); err != nil {
		t.Errorf("Defrag after the snapshot = %v", err)
	}
}

// TestSnapshotIsRejectedDuringADefrag calls Snapshot and Defrag while etcd has locked the database to rewrite it.
func TestSnapshotIsRejectedDuringADefrag(t *testing.T) {
	t.Parallel()
	defrag, cfg := quorumtest.NewDefragPause(), quorumtest.Config(t, "m1")
	cfg.Logger = slog.New(defrag)
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	finishDefrag := defrag.Start(t, m)
	rejected := make(chan [2]error, 1)
	go func() {
		_, snapshotErr := m.Snapshot(t.Context(), io.Discard)
		_, _, defragErr := m.Defrag(t.Context())
		rejected <- [2]error{snapshotErr, defragErr}
	}()
	select {
	case errs := <-rejected:
		if !errors.Is(errs[0], quorum.ErrDefragRunning) || !errors.Is(errs[1], quorum.ErrDefragRunning) {
			t.Errorf("during a defragmentation, Snapshot = %v and Defrag = %v; want ErrDefragRunning from both", errs[0], errs[1])
		}
	case <-time.After(quorumtest.WaitTimeout):
		t.Error("Snapshot or Defrag waits for the end of a defragmentation")
	}
	finishDefrag()
	if _, err := m.Snapshot(t.Context(), io.Discard); err != nil {
		t.Errorf("Snapshot after the defragmentation = %v", err)
	}
}

// TestDefragReportsTheEndOfItsContext ends the context while Defrag waits for a reader of the database.
func TestDefragReportsTheEndOfItsContext(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	reader := quorum.OpenSnapshotReader(m)
	defer reader.Close()
	stop := errors.New("enough")
	ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, stop)
	defer cancel()
	if _, _, err := m.Defrag(ctx); !errors.Is(err, stop) {
		t.Errorf("Defrag = %v; want its context's cause", err)
	}
	if _, _, err := m.Defrag(t.Context()); !errors.Is(err, quorum.ErrSnapshotRunning) {
		t.Errorf("Defrag while the database is read = %v; want ErrSnapshotRunning", err)
	}
}

// TestDefragIsRejectedDuringATransferUnderWrites keeps the database in commits for most of the time, while it is read
// as for a member that catches up.
func TestDefragIsRejectedDuringATransferUnderWrites(t *testing.T) { // not parallel: it keeps the processors busy
	m := quorumtest.StartOne(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	reader := quorum.OpenSnapshotReader(m)
	defer reader.Close() // also ends a Defrag that waits for it
	wg.Go(func() {
		for ctx.Err() == nil {
			_, _ = m.Txn(ctx, quorum.Txn{Ops: []quorum.Op{{Key: "a", Value: []byte("1")}}}) // put checks below that writes work
			quorum.Commit(m)
		}
	})
	for range 3 {
		result := make(chan error, 1)
		wg.Go(func() {
			_, _, err := m.Defrag(ctx)
			result <- err
		})
		select {
		case err := <-result:
			if !errors.Is(err, quorum.ErrSnapshotRunning) {
				t.Fatalf("Defrag = %v; want ErrSnapshotRunning", err)
			}
		case <-time.After(quorumtest.WaitTimeout):
			t.Fatal("Defrag waits for the end of the transfer")
		}
	}
	put(t, m, "a", "the member still applies")
}

// TestLeaderHandsOverBeforeADefrag commits at the other members while the former leader's database is locked.
func TestLeaderHandsOverBeforeADefrag(t *testing.T) {
	t.Parallel()
	defrag, configs := quorumtest.NewDefragPause(), quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].Logger = slog.New(defrag)
		configs[i].Heartbeat, configs[i].Election = 200*time.Millisecond, 3*time.Second // the transfer must end within an election timeout
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	leader := quorumtest.WaitLeader(t, members...)
	finishDefrag := defrag.Start(t, leader)
	if leader.IsLeader() {
		t.Fatal("the member leads during its defragmentation")
	}
	others := slices.DeleteFunc(members, func(m *quorum.Member) bool { return m == leader })
	put(t, quorumtest.WaitLeader(t, others...), "a", "1")
	finishDefrag()
}

// The followers vote, but advertise a client address at which nothing listens. So no successor answers the leader.
func TestLeaderThatCannotHandOverIsNotDefragmented(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	configs := quorumtest.Configs(t, 3)
	for i, port := range freeport.Ports(t, len(configs)) {
		configs[i].AdvertiseClientURL = fmt.Sprintf("http://127.0.0.1:%d", port)
		configs[i].Logger = slog.New(slog.NewTextHandler(&log, nil))
		configs[i].Heartbeat, configs[i].Election = 200*time.Millisecond, 3*time.Second // the leader must stay
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	leader := quorumtest.WaitLeader(t, members...)
	if _, _, err := leader.Defrag(t.Context()); !errors.Is(err, quorum.ErrCannotLead) {
		t.Errorf("Defrag = %v; want ErrCannotLead", err)
	}
	if strings.Contains(log.String(), "database was defragmented") {
		t.Error("the leader has defragmented its database")
	}
	put(t, leader, "a", "the cluster still commits")
	if _, err := leader.Snapshot(t.Context(), io.Discard); err != nil {
		t.Errorf("Snapshot after the rejected Defrag = %v", err)
	}
}

// TestDefragOnOneProcessor lets etcd end replaced read transactions late. Defrag must not take them for a snapshot.
func TestDefragOnOneProcessor(t *testing.T) {
	m := quorumtest.StartOne(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for range 5 {
		put(t, m, "a", string(make([]byte, 1<<20)))
		if _, _, err := m.Defrag(t.Context()); err != nil {
			t.Fatalf("Defrag = %v", err)
		}
	}
}

func TestDefragAndMeasureDisk(t *testing.T) { // not parallel: it keeps the processors busy
	m := quorumtest.StartOne(t)
	for range 20 {
		put(t, m, "a", string(make([]byte, 1<<20)))
	}
	before, after, err := m.Defrag(t.Context())
	if err != nil || before <= 0 || after <= 0 || after > before || m.Size() != after {
		t.Errorf("Defrag = %d, %d, %v; the file has %d bytes", before, after, err, m.Size())
	}
	put(t, m, "b", "1")
	middle, worst, err := m.MeasureDisk(t.Context())
	if err != nil || middle <= 0 || worst < middle {
		t.Errorf("MeasureDisk = %v, %v, %v", middle, worst, err)
	}
}
