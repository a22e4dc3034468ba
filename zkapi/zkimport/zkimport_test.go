package zkimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const samples = "zkdata/testdata/3.8-plain/version-2"

var testOptions = Options{MaxRecordBytes: DefaultMaxRecordBytes, MaxSessionTimeout: 40 * time.Second, MaxDatabaseBytes: 1 << 20, MaxBufferBytes: 1000}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// A txn is a transaction without its zxid.
type txn struct {
	session int64
	op      jute.Op
	body    []byte
}

func openSession(id int64, timeout int32) txn {
	return txn{id, jute.OpCreateSession, jute.AppendInt(nil, timeout)}
}

// create returns the create of an ephemeral, or of a persistent znode if session is 0.
func create(session int64, path string, size int, acl ...znode.ACL) txn {
	b := jute.AppendACL(jute.AppendBuffer(jute.AppendText(nil, path), make([]byte, size)), append(acl, znode.OpenACL...))
	return txn{session, jute.OpCreate, jute.AppendInt(jute.AppendBool(b, session != 0), 1)}
}

func setConfig(roles ...string) txn {
	text := ""
	for i, role := range roles {
		text += fmt.Sprintf("server.%d=zk%[1]d.example.com:2888:3888:%s;0.0.0.0:2181\n", i+1, role)
	}
	return txn{1, jute.OpReconfig, jute.AppendInt(jute.AppendText(jute.AppendText(nil, "/zookeeper/config"), text), -1)}
}

// newServer writes the files of a server of an ensemble. Its only log begins the epoch first.
func newServer(t *testing.T, id int, first, current int64, txns ...txn) Source {
	t.Helper()
	log := []byte("ZKLG\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00")
	for i, x := range txns {
		b := jute.AppendLong(jute.AppendInt(jute.AppendLong(nil, x.session), 0), first<<32+int64(i+1))
		b = append(jute.AppendInt(jute.AppendLong(b, 1), int32(x.op)), x.body...)
		log = append(jute.AppendBuffer(jute.AppendLong(log, int64(adler32.Checksum(b))), b), 0x42)
	}
	empty, err := os.ReadFile(filepath.Join(samples, "snapshot.0"))
	dir := filepath.Join(t.TempDir(), versionDir)
	must(t, err, os.Mkdir(dir, 0o700))
	for name, content := range map[string][]byte{
		"snapshot.0": empty, fmt.Sprintf("log.%x", first<<32+1): log, "currentEpoch": fmt.Append(nil, current), "../myid": fmt.Appendf(nil, "%d\r\n", id),
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return Source{DataDir: filepath.Dir(dir)}
}

// write writes the snapshot of an import and reads it again.
func write(t *testing.T, im *Import) (*store.SnapshotSummary, []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot")
	must(t, im.Write(t.Context(), file))
	f, err := quorum.OpenSnapshot(t.Context(), file)
	must(t, err)
	defer f.Close()
	summary, err := store.Summarize(t.Context(), f)
	content, readErr := os.ReadFile(file)
	must(t, err, readErr)
	return summary, content
}

func TestTheMostAdvancedServerIsUsed(t *testing.T) {
	a, b, c := create(0, "/a", 0), create(0, "/b", 0), create(0, "/c", 0)
	three, observed := setConfig("participant", "participant", "participant"), setConfig("participant", "participant", "participant", "observer")
	five := setConfig(slices.Repeat([]string{"participant"}, 5)...)
	for name, tc := range map[string]struct {
		servers []Source
		used    int
		epoch   int64
		warning string
	}{
		"a lagging server":                       {[]Source{newServer(t, 1, 1, 1, three, a), newServer(t, 2, 1, 1, three, a, b)}, 1, 1, ""},
		"proposals that a later leader dropped":  {[]Source{newServer(t, 1, 1, 1, three, a, b, c), newServer(t, 2, 1, 2, three, a)}, 1, 2, ""},
		"one server of an unknown ensemble":      {[]Source{newServer(t, 1, 1, 7, a)}, 0, 7, "do not list the ensemble"},
		"two of five":                            {[]Source{newServer(t, 1, 1, 1, five, a), newServer(t, 2, 1, 1, five)}, 0, 1, "2 of the ensemble's 5"},
		"an observer is not part of a majority":  {[]Source{newServer(t, 1, 1, 1, observed), newServer(t, 4, 1, 1, observed)}, 0, 1, "1 of the ensemble's 3"},
		"the only voter is its own majority too": {[]Source{newServer(t, 1, 1, 1, setConfig("participant"))}, 0, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions
			if o.AcceptDataLoss = tc.warning != ""; o.AcceptDataLoss {
				requireFailure(t, tc.servers, tc.warning, "--accept-data-loss")
			}
			im, err := Load(t.Context(), tc.servers, o)
			must(t, err)
			warnings := strings.Join(im.Warnings, "\n")
			if im.DataDir != tc.servers[tc.used].DataDir || (warnings == "") != (tc.warning == "") || !strings.Contains(warnings, tc.warning) {
				t.Errorf("the import uses %s and warns %q; want server %d and %q", im.DataDir, warnings, tc.used, tc.warning)
			}
			s, _ := write(t, im)
			_, epoch, err := s.RestoreOps(1)
			if config, _ := s.Tree.Get("/zookeeper/config"); err != nil || int64(epoch) != tc.epoch+1024 || len(config.Data()) != 0 {
				t.Errorf("a restore has the epoch %d, %v and the configuration %q; want %d and none", epoch, err, config.Data(), tc.epoch+1024)
			}
		})
	}
}

// copySamples returns a copy of a standalone server's files, without those in remove. Those in cut have 100 bytes.
func copySamples(t *testing.T, remove, cut string) Source {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(samples)))
	for name := range strings.FieldsSeq(remove) {
		must(t, os.Remove(filepath.Join(dir, name)))
	}
	for name := range strings.FieldsSeq(cut) {
		must(t, os.Truncate(filepath.Join(dir, name), 100))
	}
	return Source{DataDir: dir}
}

func TestWrongFilesAreRejected(t *testing.T) {
	a := create(0, "/a", 0)
	one, damaged := newServer(t, 1, 1, 1, a), newServer(t, 2, 1, 1, a, create(0, "/b/c", 0))
	for want, sources := range map[string][]Source{
		"has no snapshot":                      {{DataDir: t.TempDir()}},
		"--data-log-dir":                       {copySamples(t, "log.1 log.9 log.11 log.1a", "")},
		"truncated: it ends at offset 100":     {copySamples(t, "", "log.1a")},
		"log.1a: offset 16: zxid 0x1a follows": {copySamples(t, "log.11", "")},
		"but the server had reached 0x18":      {copySamples(t, "log.11 log.1a", "snapshot.18")},
		"snapshot.18: offset ":                 {copySamples(t, "", "snapshot.0 snapshot.7 snapshot.f snapshot.18")},
		"belongs to a standalone server":       {one, copySamples(t, "", "")},
		"belong to the same server":            {one, newServer(t, 1, 1, 1, a)},
		"the parent of /b/c":                   {one, damaged}, // the other server lacks a transaction, so it is no substitute
	} {
		if _, err := Load(t.Context(), sources, testOptions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v; want %q", err, want)
		}
	}
}

func TestAnOlderSnapshotGivesTheSameFile(t *testing.T) {
	intact, err := Load(t.Context(), []Source{{DataDir: samples}}, testOptions)
	must(t, err)
	older, err := Load(t.Context(), []Source{{DataDir: copySamples(t, "", "snapshot.18").DataDir, LogDir: filepath.Dir(samples)}}, testOptions)
	must(t, err)
	if len(intact.Warnings) != 0 || len(older.Warnings) != 1 || filepath.Base(older.Snapshot) != "snapshot.f" {
		t.Errorf("warnings %q and %q, snapshot %s", intact.Warnings, older.Warnings, older.Snapshot)
	}
	s, want := write(t, intact)
	if _, got := write(t, older); !bytes.Equal(got, want) {
		t.Error("the files differ")
	}
	if c := intact.Counts(); c != (Counts{s.Tree.Len() + 1, s.Tree.EphemeralCount(), s.Tree.NumSessions()}) || c != (Counts{10, 1, 2}) {
		t.Errorf("counts = %+v", c)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Load(ctx, []Source{{DataDir: samples}}, testOptions); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled import returns %v", err)
	}
}

func TestProblemsNameTheirZnodes(t *testing.T) {
	const negative, long, closed, lost = -5 << 56, 2, 3, 4
	sasl := znode.ACL{Perms: znode.PermAll, Scheme: "sasl", ID: "kafka"}
	source := newServer(t, 1, maxEpoch, maxEpoch,
		openSession(negative, 10_000), openSession(long, 60_000), openSession(closed, 10_000),
		create(negative, "/negative", 0), create(long, "/long", 0), create(closed, "/closed", 0), create(lost, "/lost", 0),
		create(0, "/sasl", 0, sasl, sasl), create(0, "/large", 1<<20), create(0, "/sha256", 0, znode.ACL{Scheme: "digest", ID: "ann:" + strings.Repeat("x", 44)}),
		txn{session: closed, op: jute.OpCloseSession}, // as before ZooKeeper 3.6, without its paths
	)
	im, err := Load(t.Context(), []Source{source}, riskyOptions())
	must(t, err)
	want := [][2]string{
		{`"sasl"`, "/sasl"},
		{"--zookeeper-max-buffer-bytes", "/large"},
		{"SHA-1", "/sha256"},
		{"--zookeeper-max-session-timeout to 1m0s", "/long"},
		{"below zero", "/negative"},
		{"--max-database-bytes", ""},
		{"only 0 epochs remain", ""},
	}
	if got := im.Problems(); !slices.EqualFunc(got, want, func(p Problem, w [2]string) bool {
		return strings.Contains(p.Text, w[0]) && strings.Join(p.Znodes, " ") == w[1]
	}) {
		t.Errorf("problems = %q; want %q", got, want)
	}
	s, _ := write(t, im)
	_, _, err = s.RestoreOps(1)
	must(t, err)
	standIn, ok := s.Tree.Session(StandInID(negative))
	if !ok || standIn.TTL != 10*time.Second || standIn.ImportedZxid != 0 || s.Tree.NumEphemerals(standIn.ID) != 1 {
		t.Errorf("the session with a negative id became %+v; want one with its ephemeral, that no client can continue", standIn)
	}
	if s.Tree.EphemeralCount() != 2 || s.Tree.NumSessions() != 2 {
		t.Errorf("%d ephemerals and %d sessions; want none of the sessions that have ended", s.Tree.EphemeralCount(), s.Tree.NumSessions())
	}
	if im.Epoch++; im.Write(t.Context(), filepath.Join(t.TempDir(), "snapshot")) == nil {
		t.Error("an epoch that no restore accepts is written")
	}
}
