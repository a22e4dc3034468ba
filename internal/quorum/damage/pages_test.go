package damage_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
)

const pageSize = 512

// TestNoRaceCheckPagesAcceptsOnlyReadableFiles flips each bit of a database in turn. Unless CheckPages reports it, bbolt must
// read all buckets without a fault, and find all keys of the small ones.
func TestNoRaceCheckPagesAcceptsOnlyReadableFiles(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "db")
	createDatabase(t, path)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var size int64
	var root uint64
	countKeys := func() (keys int) {
		err := db.View(func(tx *bbolt.Tx) error {
			size, root = tx.Size(), uint64(tx.Cursor().Bucket().Root())
			return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error {
				return b.ForEach(func(key, value []byte) error {
					crc32.ChecksumIEEE(slices.Concat(key, value))
					if b.Root() == 0 {
						keys++
					}
					return nil
				})
			})
		})
		if err != nil {
			t.Fatal(err)
		}
		return keys
	}
	want := countKeys()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := damage.CheckPages(bytes.NewReader(data), size, pageSize, root); err != nil {
		t.Fatalf("the sound database: %v", err)
	}
	if damage.CheckPages(bytes.NewReader(data[:size-1]), size, pageSize, root) == nil {
		t.Error("the truncated database has no error")
	}
	flip := func(bit int64) { // bbolt sees the change through its mapping
		data[bit/8] ^= 1 << (bit % 8)
		if _, err := file.WriteAt(data[bit/8:][:1], bit/8); err != nil {
			t.Fatal(err)
		}
	}
	for bit := int64(2 * pageSize * 8); bit < size*8; bit++ { // the first two pages have checksums
		flip(bit)
		if damage.CheckPages(bytes.NewReader(data), size, pageSize, root) == nil && countKeys() != want {
			t.Errorf("after a flip in byte %d, bbolt finds %d keys; want %d", bit/8, countKeys(), want)
		}
		flip(bit)
	}
}

// createDatabase creates buckets that are empty, inside their parent's page, and with a branch and a long value.
func createDatabase(t *testing.T, path string) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageSize, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bbolt.Tx) error {
		for name, keys := range map[string]int{"empty": 0, "one": 1, "two": 2, "three": 3, "large": 30} {
			b, err := tx.CreateBucket([]byte(name))
			for i := 0; i < keys && err == nil; i++ {
				err = b.Put(fmt.Appendf(nil, "key%02d", i), make([]byte, 4+i/29*pageSize))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
