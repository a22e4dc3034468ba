package quorum

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// TestRestoreWritesTheRecordsOfEtcd applies the same operations with applyOps and with etcd's store, to two copies of
// a database with keys that were put, deleted, put again and compacted.
func TestRestoreWritesTheRecordsOfEtcd(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomOps := func(keys, count, valueBytes int) (ops []Op) {
		for _, key := range random.Perm(keys)[:count] {
			op := Op{Key: fmt.Sprint("key/", key), Delete: random.IntN(3) == 0}
			if !op.Delete {
				op.Value = bytes.Repeat([]byte{byte(key)}, random.IntN(3)*valueBytes) // some are empty
			}
			ops = append(ops, op)
		}
		return ops
	}
	original := filepath.Join(t.TempDir(), "db")
	useEtcd(original, func(kv mvcc.KV) {
		for i := range 40 {
			writeWithEtcd(kv, randomOps(200, 20, 10))
			if i == 20 {
				done, err := kv.Compact(traceutil.TODO(), kv.Rev())
				if err != nil {
					t.Fatal(err)
				}
				<-done
			}
		}
	})
	content, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	for name, ops := range map[string][]Op{
		"no operations":                        nil,
		"only the deletion of a missing key":   {{Key: "missing", Delete: true}},
		"puts and deletions of all keys":       randomOps(250, 250, 10),
		"more bytes than in one of its writes": randomOps(250, 200, createTxnBytes/50),
	} {
		t.Run(name, func(t *testing.T) {
			ours, etcds := filepath.Join(t.TempDir(), "db"), filepath.Join(t.TempDir(), "db")
			for _, path := range []string{ours, etcds} {
				if err := os.WriteFile(path, content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			revision, err := applyOps(ours, ops)
			if err != nil {
				t.Fatal(err)
			}
			useEtcd(etcds, func(kv mvcc.KV) {
				slices.SortFunc(ops, func(a, b Op) int { return strings.Compare(a.Key, b.Key) })
				writeWithEtcd(kv, ops)
				if revision != kv.Rev() {
					t.Errorf("the revision is %d; etcd has %d", revision, kv.Rev())
				}
			})
			got, want := readRecords(t, ours), readRecords(t, etcds)
			if len(got) != len(want) || len(want) == 0 {
				t.Fatalf("the database has %d records; etcd has %d", len(got), len(want))
			}
			for i := range want {
				if got[i] != want[i] {
					t.Fatalf("record %d is\n%.80q\netcd has\n%.80q", i, got[i], want[i])
				}
			}
		})
	}
}

// useEtcd calls use with etcd's store for the database at path.
func useEtcd(path string, use func(mvcc.KV)) {
	b := backend.NewDefaultBackend(zap.NewNop(), path)
	defer b.Close()
	kv := mvcc.NewStore(nil, b, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer kv.Close()
	use(kv)
	kv.Commit()
}

func writeWithEtcd(kv mvcc.KV, ops []Op) {
	tx := kv.Write(traceutil.TODO())
	defer tx.End()
	for _, op := range ops {
		if op.Delete {
			tx.DeleteRange([]byte(op.Key), nil)
		} else {
			tx.Put([]byte(op.Key), op.Value, lease.NoLease)
		}
	}
}

// readRecords returns the database key and the value of each stored change.
func readRecords(t *testing.T, path string) (records [][2]string) {
	t.Helper()
	err := viewDatabase(path, func(tx *bbolt.Tx) error {
		return tx.Bucket(schema.Key.Name()).ForEach(func(key, value []byte) error {
			records = append(records, [2]string{string(key), string(value)})
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// FuzzSplitKeyValue checks that splitKeyValue accepts the same records as etcd, and finds the same key and value.
func FuzzSplitKeyValue(f *testing.F) {
	record, err := proto.Marshal(&mvccpb.KeyValue{
		Key: []byte("key"), Value: []byte("value"), CreateRevision: 2, ModRevision: 1 << 40, Version: 3, Lease: 4,
	})
	if err != nil {
		f.Fatal(err)
	}
	for i := range record {
		f.Add(record[:i+1])
		for bit := range 8 {
			damaged := bytes.Clone(record)
			damaged[i] ^= 1 << bit
			f.Add(damaged)
		}
	}
	f.Add([]byte("\x8a\x00\x01k"))            // a tag of two bytes
	f.Add([]byte("\x80\x80\x80\x80\x10\x00")) // a field number that is too high
	f.Fuzz(func(t *testing.T, record []byte) {
		var want mvccpb.KeyValue
		wantErr := proto.Unmarshal(record, &want)
		key, value, err := splitKeyValue(record)
		if (err == nil) != (wantErr == nil) || err == nil && (!bytes.Equal(key, want.Key) || !bytes.Equal(value, want.Value)) {
			t.Errorf("splitKeyValue(%q) = %q, %q, %v; want %q, %q, %v", record, key, value, err, want.Key, want.Value, wantErr)
		}
	})
}
