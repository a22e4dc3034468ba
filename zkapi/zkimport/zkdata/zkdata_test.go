package zkdata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/adler32"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const testLimit = 64 << 20

// A sample is a file in testdata.
type sample struct {
	name string
	zxid int64
	data []byte
}

// samples returns the files that match a pattern, ordered by zxid.
func samples(tb testing.TB, dir, pattern string) (list []sample) {
	tb.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", dir, "version-2", pattern))
	if err != nil || len(paths) == 0 {
		tb.Fatalf("no files %s in %s: %v", pattern, dir, err)
	}
	for _, path := range paths {
		data, readErr := os.ReadFile(path)
		zxid, err := strconv.ParseInt(strings.Split(filepath.Base(path), ".")[1], 16, 64)
		if err = errors.Join(err, readErr); err != nil {
			tb.Fatal(err)
		}
		list = append(list, sample{path, zxid, data})
	}
	slices.SortStableFunc(list, func(a, b sample) int { return int(a.zxid - b.zxid) })
	return list
}

// load reads a snapshot as if it had begun at zxid, and replays the logs.
func load(snapshot []byte, zxid int64, logs ...sample) (*State, error) {
	st, err := ReadSnapshot(bytes.NewReader(snapshot), zxid, testLimit)
	for i := 0; err == nil && i < len(logs); i++ {
		err = st.Replay(bytes.NewReader(logs[i].data))
	}
	if err == nil && st.CheckDigest() == DigestDiffers {
		err = errors.New("the digest differs")
	}
	if err == nil {
		err = st.Finish()
	}
	return st, err
}

// A snapshot that begins at an earlier zxid than its content shows is as fuzzy as one can be.
func TestEverySnapshotLeadsToTheSameState(t *testing.T) {
	for _, dir := range []string{"3.8-plain", "3.8-snappy", "3.9-gz"} {
		snapshots, logs := samples(t, dir, "snapshot.*"), samples(t, dir, "log.*")
		want, err := load(snapshots[0].data, 0, logs...)
		if err != nil {
			t.Fatal(err)
		}
		checkSampleState(t, want)
		for _, s := range snapshots {
			for zxid := range s.zxid + 1 {
				got, err := load(s.data, zxid, logs...)
				if err != nil {
					t.Fatalf("%s from zxid %d: %v", s.name, zxid, err)
				}
				if diff := cmp.Diff(want.Nodes, got.Nodes) + cmp.Diff(want.Sessions, got.Sessions); diff != "" {
					t.Errorf("%s from zxid %d:\n%s", s.name, zxid, diff)
				}
			}
		}
	}
}

// checkSampleState compares a state with the table in testdata/README.md.
func checkSampleState(t *testing.T, st *State) {
	t.Helper()
	const holder = "/lock/x-lock-0000000001"
	paths := []string{"/", "/counter", "/lock", holder, "/secret", "/ttl", "/zookeeper", ConfigPath, "/zookeeper/quota"}
	if got := slices.Sorted(maps.Keys(st.Nodes)); !slices.Equal(got, paths) || st.Zxid != 0x1c || len(st.Sessions) != 2 || st.digest == nil {
		t.Fatalf("znodes %v, zxid %#x, sessions %v, digest %v", got, st.Zxid, st.Sessions, st.digest)
	}
	for path, want := range map[string]znode.Kind{"/counter": znode.Persistent, "/lock": znode.Container, holder: znode.Ephemeral, "/ttl": znode.TTL} {
		if kind, ttl := st.Kind(st.Nodes[path]); kind != want || (ttl == 1<<39) != (want == znode.TTL) {
			t.Errorf("%s is %v with the time to live %d; want %v", path, kind, ttl, want)
		}
	}
	if n := st.Nodes["/lock"]; n.Creates != 2 || n.Pzxid != 0x1c || !slices.Equal(n.ACL, znode.OpenACL) {
		t.Errorf("/lock = %+v", n)
	}
	if n := st.Nodes["/secret"]; n.Data != nil || st.Nodes["/ttl"].Data == nil || n.Aversion != 1 || n.ACL[0].Scheme != "digest" {
		t.Errorf("/secret = %+v, /ttl = %+v", n, st.Nodes["/ttl"])
	}
}

func requireError(t *testing.T, err error, format string, args ...any) *Error {
	t.Helper()
	e, ok := errors.AsType[*Error](err)
	if !ok {
		t.Fatalf(format+": the error is %v; want an *Error", append(args, err)...)
	}
	return e
}

func TestDamagedSnapshotsAreRejected(t *testing.T) {
	for _, dir := range []string{"3.8-plain", "3.8-snappy", "3.9-gz"} {
		list := samples(t, dir, "snapshot.*")
		s := list[len(list)-1]
		want, _ := ReadSnapshot(bytes.NewReader(s.data), s.zxid, testLimit)
		for i := range s.data {
			flipped := slices.Clone(s.data)
			flipped[i] ^= 0x41
			for _, data := range [][]byte{s.data[:i], flipped} {
				// Some bytes do not matter, such as the time in gzip's header, and the trailers are optional.
				if got, err := ReadSnapshot(bytes.NewReader(data), s.zxid, testLimit); err != nil {
					_ = requireError(t, err, "%s, byte %d", s.name, i)
				} else if !cmp.Equal(got.Nodes, want.Nodes) || !cmp.Equal(got.Sessions, want.Sessions) {
					t.Errorf("%s: damage at byte %d changes the result without an error", s.name, i)
				}
			}
		}
	}
}

// recordEnds returns the offsets at which the header and each record of a log end.
func recordEnds(log []byte) []int {
	ends := []int{16}
	for at := 16; !isZero(log[at:]); ends = append(ends, at) {
		at += 13 + int(binary.BigEndian.Uint32(log[at+8:]))
	}
	return ends
}

func TestLogsMayBeTornButNotDamaged(t *testing.T) {
	log := samples(t, "3.8-plain", "log.1")[0].data
	ends := recordEnds(log)
	for i := ends[0]; i < ends[len(ends)-1]; i++ {
		whole, atEnd := slices.BinarySearch(ends, i) // the number of complete records, which is also the last zxid
		if !atEnd {
			whole--
		}
		torn := append(slices.Clone(log[:i]), make([]byte, len(log)-i)...)
		if last, err := LastZxid(bytes.NewReader(torn), testLimit); err != nil || last != int64(whole) {
			t.Fatalf("zeros from byte %d: the last zxid is %d, %v; want %d", i, last, err, whole)
		}
		if _, err := LastZxid(bytes.NewReader(log[:i]), testLimit); !isZero(log[ends[whole]:i]) {
			_ = requireError(t, err, "cut at byte %d", i)
		}
		flipped := slices.Clone(log)
		flipped[i] ^= 0x04
		_, err := LastZxid(bytes.NewReader(flipped), testLimit)
		if e := requireError(t, err, "byte %d flipped", i); e.Offset < int64(ends[whole]) || e.Offset > int64(ends[whole]+12) {
			t.Fatalf("byte %d flipped: %v; want the offset of the record, %d", i, e, ends[whole])
		}
	}
	hole := slices.Clone(log)
	clear(hole[ends[1]:ends[2]])
	_, err := LastZxid(bytes.NewReader(hole), testLimit)
	_ = requireError(t, err, "zeros instead of a record")
}

func TestMissingLogsAreNoticed(t *testing.T) {
	snapshots, logs := samples(t, "3.8-plain", "snapshot.*"), samples(t, "3.8-plain", "log.*")
	if _, err := load(snapshots[0].data, 0, logs[0], logs[2]); err == nil || !strings.Contains(err.Error(), "offset 16: zxid 0x11 follows 0x8") {
		t.Errorf("without the second log: %v", err)
	}
	st, err := ReadSnapshot(bytes.NewReader(snapshots[2].data), 0, testLimit)
	if err = errors.Join(err, st.Replay(bytes.NewReader(logs[0].data))); err != nil {
		t.Fatal(err)
	}
	if err := st.Finish(); err == nil || !strings.Contains(err.Error(), "the logs end at 0x8") {
		t.Errorf("a snapshot that is ahead of the logs: %v", err)
	}
	// At the start of an epoch, the zxids would show no gap.
	if _, err := load(snapshots[0].data, logs[3].zxid-1, logs[3]); err == nil || err.Error() != "the digest differs" {
		t.Errorf("without the earlier logs: %v", err)
	}
}

func TestNoRaceLargeLengthsTakeLittleMemory(t *testing.T) {
	const large = "\x03\xff\xff\xff"
	snapshot, log := "ZKSN\x00\x00\x00\x02--dbid--", "ZKLG\x00\x00\x00\x02--dbid--"
	zeros := func(n int) string { return string(make([]byte, n)) }
	for _, file := range []string{
		snapshot + large + zeros(1<<20), snapshot + zeros(4) + large + zeros(1<<20), snapshot + zeros(8) + large,
		snapshot + zeros(12) + large, log + zeros(8) + large, log + zeros(8) + "\x7f\xff\xff\xff",
		snappyMagic + zeros(8) + large, snappyMagic + zeros(8) + "\x00\x00\x00\x05\xff\xff\xff\x1f\x00", "<html>", "PK",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := strings.NewReader(file)
		_, err := ReadSnapshot(r, 0, testLimit)
		_ = requireError(t, err, "snapshot %.40q", file)
		r.Reset(file)
		_, err = LastZxid(r, testLimit)
		_ = requireError(t, err, "log %.40q", file)
		if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 1<<20 {
			t.Errorf("%.40q allocates %d bytes", file, after.TotalAlloc-before.TotalAlloc)
		}
	}
}

func FuzzSnapshot(f *testing.F) {
	for _, s := range samples(f, "*", "snapshot.*") {
		f.Add(s.data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if st, err := ReadSnapshot(bytes.NewReader(data), 1<<60, 1<<20); err != nil {
			_ = requireError(t, err, "a snapshot")
		} else if st.Finish() == nil && st.Nodes["/"] == nil {
			t.Error("the tree has no root")
		}
	})
}

func FuzzLog(f *testing.F) {
	for _, s := range samples(f, "*", "log.1") {
		f.Add(s.data[:recordEnds(s.data)[4]+20])
	}
	empty := samples(f, "3.8-plain", "snapshot.0")[0].data
	f.Fuzz(func(t *testing.T, data []byte) {
		st, _ := ReadSnapshot(bytes.NewReader(empty), 0, testLimit)
		if err := st.Replay(bytes.NewReader(data)); err != nil {
			_ = requireError(t, err, "a log")
		} else if last, err := LastZxid(bytes.NewReader(data), testLimit); err != nil || max(last, 0) != st.Zxid {
			t.Errorf("the last zxid is %#x, %v; the replay ends at %#x", last, err, st.Zxid)
		}
	})
}

// FuzzTransaction gives each input a valid checksum, which FuzzLog rarely finds.
func FuzzTransaction(f *testing.F) {
	logs := samples(f, "3.8-plain", "log.*")
	for _, log := range logs {
		ends := recordEnds(log.data)
		for i := range ends[1:] {
			f.Add(log.data[ends[i]+12 : ends[i+1]-1])
		}
	}
	snapshot := samples(f, "3.8-plain", "snapshot.f")[0].data
	f.Fuzz(func(t *testing.T, txn []byte) {
		if txn = slices.Clone(txn); len(txn) >= txnHeader {
			binary.BigEndian.PutUint64(txn[zxidOffset:], 0x100)
		}
		log := jute.AppendLong(slices.Clone(logs[0].data[:16]), int64(adler32.Checksum(txn)))
		st, _ := ReadSnapshot(bytes.NewReader(snapshot), 0xff, testLimit)
		if err := st.Replay(bytes.NewReader(append(jute.AppendBuffer(log, txn), endOfRecord))); err != nil {
			_ = requireError(t, err, "a transaction")
		} else if st.Finish() == nil {
			checkLoadable(t, st)
		}
	})
}

// checkLoadable checks that a member could load the znodes.
func checkLoadable(t *testing.T, st *State) {
	t.Helper()
	tree := znode.NewTree()
	for id := range st.Sessions {
		tree.LoadSession(znode.Session{ID: znode.SessionID(id)})
	}
	for path, n := range st.Nodes {
		c := znode.Content{ACL: n.ACL}
		if c.Kind, c.TTL = st.Kind(n); c.Kind == znode.Ephemeral {
			c.Owner = znode.SessionID(n.Owner)
		}
		if err := znode.ValidatePath(path); err != nil {
			t.Errorf("%q: %v", path, err)
		}
		tree.LoadNode(path, c)
	}
	if err := tree.Finish(); err != nil {
		t.Error(err)
	}
}
