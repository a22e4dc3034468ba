package store_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The leader's tree loses a znode, so the leader creates it again. That change does not fit the trees of the others.
func TestChangeThatDoesNotFitLeavesTheMajorityServing(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Store.CheckpointEvery, c.Store.Logger = time.Hour, slog.New(slog.NewTextHandler(&log, nil))
	})
	mustDo(t, members[0], create("/a"))
	mustDo(t, members[0], set("/a", "first"))
	membertest.CheckSameTrees(t, members...)
	leader := quorumtest.WaitLeader(t, members[0].Quorum, members[1].Quorum, members[2].Quorum)
	var bad *membertest.Member
	var sound []*membertest.Member
	for _, m := range members {
		if m.Quorum == leader {
			bad = m
		} else {
			sound = append(sound, m)
		}
	}
	bad.Store.Watches(func(tree *znode.Tree, _ *watch.Table, _ int64) {
		tree.Apply(&znode.Change{Kind: znode.Deleted, Path: "/a"})
	})
	mustDo(t, bad, create("/a"))

	for _, m := range sound {
		quorumtest.Eventually(t, "the follower loads its tree again", func() bool { return m.Reloads() > 0 })
	}
	quorumtest.Eventually(t, "another member leads", func() bool { return !leader.IsLeader() })
	if !strings.Contains(log.String(), "skipped a change that does not fit the tree") {
		t.Errorf("no member has logged the skipped change:\n%s", log.String())
	}
	sound[0].Restart()
	for _, m := range sound {
		awaitServing(t, m)
		if text, _ := dataAt(m, "/a"); text != "first" {
			t.Errorf("%s has %q; want the first znode", m.Name(), text)
		}
	}
	bad.Restart()
	awaitServing(t, bad)
	membertest.CheckSameTrees(t, members...)
}

// No other member can confirm the log of the only voter, so the change may as well be damage.
func TestOnlyVoterDoesNotSkipAChangeThatDoesNotFit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour })
	mustDo(t, m, create("/a"))
	m.Store.Watches(func(tree *znode.Tree, _ *watch.Table, _ int64) {
		tree.Apply(&znode.Change{Kind: znode.Deleted, Path: "/a"})
	})
	mustDo(t, m, create("/a"))
	next := store.New(store.Config{})
	err := next.Open(t.Context(), store.OpenConfig{Quorum: m.Quorum})
	if err == nil {
		next.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "/a") {
		t.Errorf("Open = %v; want an error that names the znode", err)
	}
}

// A member loads its tree without a quorum. Then the others return and write, and the member compares its data.
func TestTreeIsLoadedAgainIfTheComparisonMissesItsKeys(t *testing.T) {
	t.Parallel()
	for name, compacts := range map[string]bool{"after a checkpoint and a compaction": true, "not after mere writes": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := membertest.Start(t, 3, func(c *membertest.Config) {
				if compacts {
					c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 20*time.Millisecond, 1
				}
			})
			late, others := members[0], members[1:]
			mustDo(t, late, create("/a"))
			late.Close()
			membertest.WaitLeader(t, others...)
			awaitServing(t, others[0])
			mustDo(t, others[0], set("/a", "a longer log")) // so that late cannot win the election
			membertest.CheckSameTrees(t, others...)
			for _, m := range others {
				m.Close()
			}
			var loads atomic.Int64
			afterLoad := func() {
				if loads.Add(1) > 1 {
					return
				}
				membertest.RestartAll(t, others)
				out := mustDo(t, others[0], set("/a", "new"))
				mustDo(t, others[0], create("/b"))
				quorumtest.Eventually(t, "the member has the writes", func() bool {
					return late.Quorum.Revision() > out.Revision && (!compacts || late.Quorum.CompactedRevision() >= out.Revision)
				})
			}
			late.Restart(func(c *membertest.Config) {
				c.Quorum.Election = 50 * time.Second // so that the other members win all elections
				c.Observers = []store.Observer{onRebuilt(afterLoad)}
			})
			awaitServing(t, late)
			membertest.CheckSameTrees(t, members...)
			if n := loads.Load(); (n > 1) != compacts {
				t.Errorf("the member has loaded its tree %d times", n)
			}
			if n := late.Reloads(); n != 0 {
				t.Errorf("the member has replaced a tree that it trusted %d times", n)
			}
		})
	}
}

// A member loads its tree from a damaged database. Then it receives the leader's database, which passes the comparison.
func TestTreeIsLoadedAgainFromAReceivedDatabase(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour })
	late, others := members[0], members[1:]
	mustDo(t, late, create("/a"))
	mustDo(t, late, set("/a", "sound value"))
	late.Close()
	membertest.WaitLeader(t, others...)
	var wg sync.WaitGroup
	for range 50 { // after a restart, raft has only the entries since its last snapshot, which it takes every 1,000
		wg.Go(func() {
			empty := quorum.Txn{Ops: []quorum.Op{{Key: "missing", Delete: true}}}
			for committed := 0; committed < 25 && t.Context().Err() == nil; {
				if _, err := others[0].Quorum.Txn(t.Context(), empty); err == nil {
					committed++
				}
			}
		})
	}
	wg.Wait()
	for _, m := range others {
		m.Close()
	}
	late.Restart(func(c *membertest.Config) {
		c.Observers = []store.Observer{onRebuilt(sync.OnceFunc(func() { membertest.RestartAll(t, others) }))}
		replaceInDatabase(t, c.Quorum.DataDir, []byte("sound value"), []byte("wrong value"))
	})
	awaitServing(t, late)
	if text, _ := dataAt(late, "/a"); text != "sound value" {
		t.Errorf("the member serves %q; want the value of the other members", text)
	}
}

// replaceInDatabase damages the database of a closed member.
func replaceInDatabase(t *testing.T, dataDir string, sound, wrong []byte) {
	t.Helper()
	path := filepath.Join(dataDir, "member", "snap", "db")
	data, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, bytes.ReplaceAll(data, sound, wrong), 0o600)
	}
	if err != nil || !bytes.Contains(data, sound) {
		t.Fatalf("cannot replace %q: %v", sound, err)
	}
}

// A member loads a compacted guard with a damaged zxid. A takeover has overwritten it, so the comparison omits it.
func TestTreeDoesNotKeepTheZxidOfADamagedGuard(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 20*time.Millisecond, 1
	})
	late := membertest.WaitFollower(t, members...)
	others := slices.DeleteFunc(slices.Clone(members), func(m *membertest.Member) bool { return m == late })
	mustDo(t, late, create("/a"))
	var guard record.Guard
	quorumtest.Eventually(t, "a compaction includes the guard", func() bool {
		var revision int64
		guard, revision = storedGuard(t, late)
		return late.Quorum.CompactedRevision() >= revision
	})
	late.Close()
	membertest.RestartAll(t, others)
	quorumtest.Eventually(t, "a takeover", func() bool { return others[0].Store.Epoch() > guard.Epoch })
	for _, m := range others {
		m.Close()
	}
	damaged := guard
	bits := 7 * len(binary.AppendUvarint(nil, uint64(guard.Zxid)))
	damaged.Zxid = 1<<bits - 1 // the highest varint of the same length; no write has this counter, whatever its epoch
	late.Restart(func(c *membertest.Config) {
		c.Quorum.Election = 50 * time.Second // so that the other members win all elections
		c.Observers = []store.Observer{onRebuilt(sync.OnceFunc(func() { membertest.RestartAll(t, others) }))}
		replaceInDatabase(t, c.Quorum.DataDir, record.AppendGuard(nil, guard), record.AppendGuard(nil, damaged))
	})
	awaitServing(t, late)
	out := mustDo(t, late, create("/b"))
	late.Store.View(func(tree *znode.Tree, _ int64) {
		if tree.Zxid() == damaged.Zxid {
			t.Errorf("the tree has the damaged zxid %#x after a write with %#x", tree.Zxid(), out.Zxid)
		}
	})
}

// storedGuard returns the guard in a member's database, and the revision that has written it.
func storedGuard(t *testing.T, m *membertest.Member) (guard record.Guard, revision int64) {
	t.Helper()
	changes, err := m.Quorum.Watch(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer changes.Close()
	_, err = m.Quorum.History(t.Context(), changes, func(at int64, e quorum.Event) (err error) {
		if e.Key == record.GuardKey {
			revision = at
			guard, err = record.DecodeGuard(e.Value)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return guard, revision
}

// A restored member loads a table that the restore has compacted. Then the others start, and write. Only a write to the table,
// as in a checkpoint or in a batch of storage format 1, hides a loaded key from the comparison.
func TestRestoredTreeIsLoadedAgainOnlyAfterAWriteToTheTable(t *testing.T) {
	t.Parallel()
	for name, writes := range map[string]bool{"after a write to the table": true, "not after a batch": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var configs []quorum.Config
			members := membertest.Start(t, 3, func(c *membertest.Config) { configs = append(configs, c.Quorum) })
			late, others := members[0], members[1:]
			mustDo(t, late, create("/a"))
			restoreAll(t, members, configs)
			var loads atomic.Int64
			afterLoad := func() {
				if loads.Add(1) > 1 {
					return
				}
				membertest.RestartAll(t, others)
				mustDo(t, others[0], set("/a", "new"))
				if writes { // no marker follows, so loaders ignore it
					mustWrite(t, others[0], quorum.Op{Key: record.NodeKey("/a"), Delete: true})
				}
				written := others[0].Store.Revision()
				quorumtest.Eventually(t, "the member has the writes", func() bool { return late.Quorum.Revision() >= written })
			}
			late.Restart(func(c *membertest.Config) {
				c.Quorum.Election = 50 * time.Second // so that the other members win all elections
				c.Observers = []store.Observer{onRebuilt(afterLoad)}
			})
			awaitServing(t, late)
			membertest.CheckSameTrees(t, members...)
			if n := loads.Load(); (n > 1) != writes {
				t.Errorf("the member has loaded its tree %d times", n)
			}
		})
	}
}

// restoreAll closes the members, and replaces their data by a snapshot of the first.
func restoreAll(t *testing.T, members []*membertest.Member, configs []quorum.Config) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var snapshot bytes.Buffer
	_, err := members[0].Quorum.Snapshot(t.Context(), &snapshot)
	check(err)
	from := quorum.RestoreOptions{Snapshot: filepath.Join(t.TempDir(), "snapshot")}
	check(os.WriteFile(from.Snapshot, snapshot.Bytes(), 0o600))
	file, err := quorum.OpenSnapshot(t.Context(), from.Snapshot)
	check(err)
	summary, err := store.Summarize(t.Context(), file)
	check(errors.Join(err, file.Close()))
	from.Ops, _, err = summary.RestoreOps(1)
	check(err)
	for i, m := range members {
		m.Close()
		check(os.RemoveAll(configs[i].DataDir))
		_, err := quorum.Restore(t.Context(), configs[i], from)
		check(err)
	}
}
