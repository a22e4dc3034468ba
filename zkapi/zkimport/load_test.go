package zkimport

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The zxids at which the first two epochs begin.
const epoch1, epoch2 = 1 << 32, 2 << 32

// A history has transactions by their zxids.
type history map[int64]txn

// server writes the files of a server that has an empty snapshot, and one log for each list of zxids.
func (h history) server(t *testing.T, id int, logs ...[]int64) Source {
	t.Helper()
	source := newServer(t, id, 1, 1)
	dir := filepath.Join(source.DataDir, versionDir)
	must(t, os.Remove(filepath.Join(dir, "log.100000001")))
	for _, zxids := range logs {
		log := []byte("ZKLG\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00")
		for _, zxid := range zxids {
			x := h[zxid]
			b := jute.AppendLong(jute.AppendInt(jute.AppendLong(nil, x.session), 0), zxid)
			b = append(jute.AppendInt(jute.AppendLong(b, 1), int32(x.op)), x.body...)
			log = append(jute.AppendBuffer(binary.BigEndian.AppendUint64(log, uint64(adler32.Checksum(b))), b), 0x42)
		}
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("log.%x", zxids[0])), log, 0o600))
	}
	return source
}

func TestRepeatedTransactionsAreAppliedOnce(t *testing.T) {
	const a, b, c, d = epoch1 + 1, epoch1 + 2, epoch1 + 3, epoch2 + 1
	remove := txn{op: jute.OpDelete, body: jute.AppendText(nil, "/b")}
	h := history{a: setConfig("participant"), b: create(0, "/b", 0), c: remove, d: create(0, "/d", 0)}
	load := func(logs ...[]int64) (*Import, error) {
		return Load(t.Context(), []Source{h.server(t, 1, logs...)}, riskyOptions()) // nothing confirms the tree
	}
	im, err := load([]int64{a, b, c, d})
	must(t, err)
	_, want := write(t, im)
	for name, logs := range map[string][][]int64{
		"in the middle of a log":         {{a, b, c, b, c, d}},
		"at the end, and only in a part": {{a, b, c, d, b}},
		"in a log of their own":          {{a, b, c, d}, {b}},
	} {
		im, err := load(logs...)
		must(t, err)
		if _, got := write(t, im); !bytes.Equal(got, want) {
			t.Errorf("%s: the snapshots differ", name)
		}
	}
	if _, err := load([]int64{a, b, d, c}); err == nil || !strings.Contains(err.Error(), "0x100000003 follows 0x200000001") {
		t.Errorf("a late transaction that is no repetition: %v", err)
	}
	foreign, err := os.ReadFile(filepath.Join(history{b: openSession(7, 4000)}.server(t, 1, []int64{b}).DataDir, versionDir, "log.100000002"))
	must(t, err)
	requireFailure(t, []Source{withFile(t, h.server(t, 1, []int64{a, b}), "log.100000002", foreign)}, "two different transactions")
}

func riskyOptions() Options {
	o := testOptions
	o.AcceptDataLoss = true
	return o
}

func requireFailure(t *testing.T, sources []Source, texts ...string) {
	t.Helper()
	_, err := Load(t.Context(), sources, testOptions)
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("the error is %v; want %q", err, text)
		}
	}
}

// requireImport checks that an import has a znode, and that its warnings have a text. "" stands for no warning.
func requireImport(t *testing.T, sources []Source, o Options, path, warning string) *Import {
	t.Helper()
	im, err := Load(t.Context(), sources, o)
	must(t, err)
	got := strings.Join(im.Warnings, "\n")
	if im.state.Nodes[path] == nil || !strings.Contains(got, warning) || (got == "") != (warning == "") {
		t.Fatalf("%s is %v, and the warnings are %q; want the znode and %q", path, im.state.Nodes[path], got, warning)
	}
	return im
}

// without removes files of a server.
func without(t *testing.T, s Source, names ...string) Source {
	t.Helper()
	for _, name := range names {
		must(t, os.Remove(filepath.Join(s.DataDir, versionDir, name)))
	}
	return s
}

// withFile writes a file of a server.
func withFile(t *testing.T, s Source, name string, content []byte) Source {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(s.DataDir, versionDir, name), content, 0o600))
	return s
}

// counted returns a create with another counter of the parent.
func counted(x txn, creates int32) txn {
	x.body = jute.AppendInt(slices.Clone(x.body[:len(x.body)-4]), creates)
	return x
}

// withDigest appends the digest of a tree in which the root has the given empty children, by the zxids of their creates.
func withDigest(x txn, children map[int64]string) txn { return withOwnedDigest(x, children, nil) }

// withOwnedDigest is withDigest for a tree with ephemerals. owners has their sessions, by path.
func withOwnedDigest(x txn, children map[int64]string, owners map[string]int64) txn {
	hash := func(path string, zxid, pzxid int64, creates int) int64 {
		b := []byte(path)
		for _, v := range []int64{zxid, zxid, pzxid, min(zxid, 1), min(zxid, 1)} {
			b = jute.AppendLong(b, v)
		}
		return int64(crc32.ChecksumIEEE(jute.AppendLong(jute.AppendInt(jute.AppendInt(jute.AppendInt(b, 0), int32(creates)), 0), owners[path])))
	}
	var sum, last int64
	for zxid, path := range children {
		sum, last = sum+hash(path, zxid, zxid, 0), max(last, zxid)
	}
	sum += hash("", 0, last, len(children)) + hash("/zookeeper", 0, 0, 0)
	x.body = jute.AppendLong(jute.AppendInt(slices.Clone(x.body), 2), sum)
	return x
}

func TestAnIncompleteCopyIsNotUsed(t *testing.T) {
	const a, holder, c, d = epoch1 + 1, epoch1 + 2, epoch2 + 1, epoch2 + 2
	h := history{a: create(0, "/a", 0), holder: counted(create(0, "/holder", 0), 2), c: counted(create(0, "/c", 0), 3)}
	h[d] = txn{op: jute.OpError, body: jute.AppendInt(nil, -101)} // never has a digest
	complete := func(id int) Source { return h.server(t, id, []int64{a}, []int64{holder}, []int64{c, d}) }
	incomplete := func(id int) Source { return without(t, complete(id), "log.100000002") }
	lagging := func(id int) Source { return h.server(t, id, []int64{a, holder, c}) }
	old := h.server(t, 3, []int64{a})

	t.Run("without digests", func(t *testing.T) {
		requireImport(t, []Source{complete(1), lagging(2), old}, testOptions, "/holder", "")
		requireImport(t, []Source{incomplete(1), complete(2), complete(3)}, testOptions, "/holder", "differ in /holder")
		requireImport(t, []Source{incomplete(1), lagging(2), lagging(3)}, testOptions, "/holder", "differ in /holder")
		requireImport(t, []Source{complete(1), incomplete(2), lagging(3)}, testOptions, "/holder", "differ in /holder")
		unusable := without(t, complete(2), "snapshot.0", "log.100000001")
		requireFailure(t, []Source{incomplete(1), unusable, old},
			"no digest shows", "--accept-data-loss")
		requireFailure(t, []Source{incomplete(1), complete(2), old}, "no other server confirms", "no majority")
		requireFailure(t, []Source{complete(1), incomplete(2), old}, "no other server confirms", "no majority")
	})
	h[c] = withDigest(h[c], map[int64]string{a: "/a", holder: "/holder", c: "/c"})
	t.Run("with digests", func(t *testing.T) {
		requireImport(t, []Source{complete(1), incomplete(2), old}, testOptions, "/holder", "") // reads only one tree
		requireImport(t, []Source{incomplete(1), lagging(2), old}, testOptions, "/holder", "does not match the digest")
		all := []Source{incomplete(1), incomplete(2), incomplete(3)}
		requireFailure(t, all, "does not match the digest", "--accept-data-loss")
		requireImport(t, all, riskyOptions(), "/c", "does not match the digest")
		requireImport(t, []Source{incomplete(1), incomplete(2), old}, riskyOptions(), "/c", "does not match the digest")
		requireImport(t, []Source{incomplete(1), lagging(2), old}, riskyOptions(), "/holder", "does not match the digest")
	})
}

func TestTheDigestDoesNotVouchForSessions(t *testing.T) {
	const a, session, holder, owner = epoch1 + 1, epoch1 + 2, epoch2 + 1, 7
	h := history{a: create(0, "/a", 0), session: openSession(owner, 4000)}
	children, owners := map[int64]string{a: "/a", holder: "/holder"}, map[string]int64{"/holder": owner}
	h[holder] = withOwnedDigest(counted(create(owner, "/holder", 0), 2), children, owners)
	complete := func(id int) Source { return h.server(t, id, []int64{a}, []int64{session}, []int64{holder}) }
	incomplete := without(t, complete(1), "log.100000002")
	requireImport(t, []Source{complete(2), incomplete, complete(3)}, testOptions, "/holder", "") // the digest matches
	requireImport(t, []Source{incomplete, complete(2), complete(3)}, testOptions, "/holder", "differ in /holder")
}

func TestZooCfgListsTheEnsemble(t *testing.T) {
	const voter, observer = "zk.example.com:2888:3888", "zk.example.com:2888:3888:observer"
	a, three := create(0, "/a", 0), setConfig("participant", "participant", "participant")
	for name, tc := range map[string]struct {
		listed []string
		first  txn
		given  []int
		want   string
	}{
		"three of seven":            {slices.Repeat([]string{voter}, 7), a, []int{1, 2, 3}, "3 of the ensemble's 7"},
		"two of three":              {[]string{voter, voter, voter}, a, []int{1, 2}, ""},
		"observers do not count":    {[]string{voter, voter, voter, observer, observer}, a, []int{1, 4, 5}, "1 of the ensemble's 3"},
		"the files list too few":    {slices.Repeat([]string{voter}, 5), three, []int{1, 2}, "2 of the ensemble's 5"},
		"the zoo.cfg lists too few": {[]string{voter}, three, []int{1}, "1 of the ensemble's 3"},
	} {
		o := testOptions
		for i, address := range tc.listed {
			o.Ensemble += fmt.Sprintf("server.%d=%s\n", i+1, address)
		}
		var sources []Source
		for _, id := range tc.given {
			sources = append(sources, newServer(t, id, 1, 1, tc.first))
		}
		if _, err := Load(t.Context(), sources, o); (err == nil) != (tc.want == "") || !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%s: the error is %v; want %q", name, err, tc.want)
		}
	}
}

func TestTheDigestMayUseAnotherCharset(t *testing.T) {
	for _, encoded := range []string{"/café€", "/caf??", "/caf\xe9?"} {
		h := history{1: withDigest(create(0, "/café€", 0), map[int64]string{1: encoded})}
		requireImport(t, []Source{without(t, h.server(t, 1, []int64{1}), "currentEpoch")}, testOptions, "/café€", "")
	}
}

func TestUnusableServersAreSkippedIfTheRestIsAMajority(t *testing.T) {
	a := create(0, "/a", 0)
	healthy := func(id int) Source { return newServer(t, id, 1, 1, a) }
	for text, spoil := range map[string]func(Source) Source{
		"has no transaction log": func(s Source) Source { return without(t, s, "log.100000001") },
		"has no snapshot":        func(s Source) Source { return without(t, s, "snapshot.0", "currentEpoch") },
		"is not a log":           func(s Source) Source { return withFile(t, s, "log.100000002", []byte("text")) },
		"is not a snapshot":      func(s Source) Source { return withFile(t, s, "snapshot.0", []byte("text")) },
		"is not a number":        func(s Source) Source { return withFile(t, s, "currentEpoch", []byte("text")) },
	} {
		t.Run(text, func(t *testing.T) {
			ahead := withFile(t, spoil(newServer(t, 1, 1, 1, a, create(0, "/b", 0))), "acceptedEpoch", []byte("9"))
			if im := requireImport(t, []Source{ahead, healthy(2), healthy(3)}, testOptions, "/a", text); im.Epoch != 9 {
				t.Errorf("the epoch is %d; want that of the skipped server", im.Epoch)
			}
			minority := []Source{ahead, spoil(healthy(2)), healthy(3)}
			requireFailure(t, minority, text, "1 of the ensemble's 3")
			requireImport(t, minority, riskyOptions(), "/a", "no majority")
		})
	}
}

func TestServersMayLackSnapshotsOrLogs(t *testing.T) {
	ensemble := func(epoch int64) (sources []Source) {
		for id := range 3 {
			sources = append(sources, without(t, newServer(t, id+1, epoch, epoch, create(0, "/a", 0)), "snapshot.0"))
		}
		return sources
	}
	if s, _ := write(t, requireImport(t, ensemble(1), testOptions, "/a", "")); s.Tree.Len() != 5 {
		t.Errorf("the tree has %d znodes; want /a and the four of an empty tree", s.Tree.Len())
	}
	requireImport(t, ensemble(2), testOptions, "/a", "begin in epoch 2")
	const snapshots, logs = "snapshot.0 snapshot.7 snapshot.f snapshot.18", "log.1 log.9 log.11 log.1a"
	requireImport(t, []Source{copySamples(t, snapshots, "")}, testOptions, "/ttl", "")
	requireFailure(t, []Source{copySamples(t, snapshots+" log.1", "")}, "has no snapshot")
	joined := copySamples(t, logs+" snapshot.7 snapshot.f snapshot.18", "")
	requireFailure(t, []Source{joined}, "log.0")
	must(t, os.WriteFile(filepath.Join(joined.DataDir, "log.0"), nil, 0o600))
	requireImport(t, []Source{joined}, testOptions, "/zookeeper", "")
}

func TestOnlyKnownVotersCount(t *testing.T) {
	observed := setConfig("participant", "participant", "participant", "observer")
	unnamed := func() Source { return without(t, newServer(t, 1, 1, 1, observed), "../myid") }
	requireFailure(t, []Source{unnamed(), unnamed()}, "1 of the ensemble's 3")
	requireImport(t, []Source{unnamed(), unnamed(), newServer(t, 4, 1, 1, observed)}, testOptions, "/", "")
	requireFailure(t, []Source{newServer(t, 1, 1, 1, observed), newServer(t, 9, 1, 1, observed)}, "1 of the ensemble's 3")
	a := create(0, "/a", 0)
	requireFailure(t, []Source{newServer(t, 1, 1, 1, a), newServer(t, 2, 1, 1, a)}, "do not list the ensemble")
	grouped := observed
	grouped.body = bytes.Replace(observed.body, []byte("server.4"), []byte("group.1="), 1)
	requireFailure(t, []Source{newServer(t, 1, 1, 1, grouped), newServer(t, 2, 1, 1, grouped)}, "groups")
}

func TestALostACLGrantsNothing(t *testing.T) {
	snapshot := []byte("ZKSN\x00\x00\x00\x02--dbid--\x00\x00\x00\x00\x00\x00\x00\x00") // no sessions and no ACLs
	for _, n := range []struct {
		path string
		acl  int64
	}{{"", -1}, {"/zookeeper", -1}, {"/zookeeper/config", 98}, {"/lost", 99}} {
		snapshot = append(jute.AppendLong(jute.AppendText(jute.AppendText(snapshot, n.path), ""), n.acl), make([]byte, 60)...)
	}
	snapshot = jute.AppendText(snapshot, "/")
	snapshot = jute.AppendText(jute.AppendLong(snapshot, int64(adler32.Checksum(snapshot))), "/")
	source := withFile(t, without(t, history{1: create(0, "/a", 0)}.server(t, 1, []int64{1}), "currentEpoch"), "snapshot.0", snapshot)
	im := requireImport(t, []Source{source}, testOptions, "/a", "")
	if p := im.Problems(); len(p) != 1 || !strings.Contains(p[0].Text, "lost the ACL") || !slices.Equal(p[0].Znodes, []string{"/lost"}) {
		t.Errorf("problems = %q", p)
	}
	s, _ := write(t, im)
	if n, _ := s.Tree.Get("/lost"); !slices.Equal(n.ACL(), []znode.ACL{{Scheme: "world", ID: "anyone"}}) {
		t.Errorf("the ACL is %v", n.ACL())
	}
}

func TestCountersFollowTheVersionOfZooKeeper(t *testing.T) {
	wrapped, uncounted := counted(create(0, "/b", 0), math.MinInt32), create(0, "/b", 0)
	uncounted.body = uncounted.body[:len(uncounted.body)-4]
	for name, tc := range map[string]struct {
		before, want int32
		last         txn
		pzxid        int64
	}{
		"before 3.4, a create has no counter": {7, 8, uncounted, 2},
		"up to 3.5, the counter wraps":        {math.MaxInt32, math.MinInt32, wrapped, 2},
		"from 3.6, the counter stops":         {math.MaxInt32, math.MaxInt32, withDigest(wrapped, nil), 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := history{1: counted(create(0, "/a", 0), tc.before), 2: tc.last}
			im := requireImport(t, []Source{without(t, h.server(t, 1, []int64{1, 2}), "currentEpoch")}, testOptions, "/b", "")
			if root := im.state.Nodes["/"]; root.Creates != tc.want || root.Pzxid != tc.pzxid {
				t.Errorf("the root has the counter %d and the pzxid %d; want %d and %d", root.Creates, root.Pzxid, tc.want, tc.pzxid)
			}
		})
	}
}

func TestTheNextSequenceNumberIsUnused(t *testing.T) {
	last := counted(create(0, "/n2147483647", 0), math.MinInt32)
	for name, tc := range map[string]struct {
		before int32
		last   txn
		want   int64
	}{
		"the counter has wrapped":                 {math.MaxInt32, last, 1 << 31},
		"it has stopped, and its number is taken": {math.MaxInt32, withDigest(last, nil), 1 << 31},
		"it has stopped, and its number is free":  {math.MaxInt32, withDigest(counted(create(0, "/b", 0), math.MinInt32), nil), math.MaxInt32},
		"a client has chosen the name":            {7, counted(last, 8), 8},
	} {
		t.Run(name, func(t *testing.T) {
			h := history{1: counted(create(0, "/a", 0), tc.before), 2: tc.last}
			s, _ := write(t, requireImport(t, []Source{without(t, h.server(t, 1, []int64{1, 2}), "currentEpoch")}, testOptions, "/a", ""))
			if root, _ := s.Tree.Get("/"); root.Counters().Creates != tc.want {
				t.Errorf("the next sequence number is %d; want %d", root.Counters().Creates, tc.want)
			}
		})
	}
}
