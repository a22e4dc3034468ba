package quorum

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Snapshot writes the current database to w, followed by its SHA-256, and returns the number of
// bytes. Etcd's own tools can restore from this format. Until Snapshot returns, the database cannot
// reuse pages that the snapshot needs, so w should be fast. Snapshot stops when ctx ends. It returns
// ErrDefragRunning while the database is being defragmented.
func (m *Member) Snapshot(ctx context.Context, w io.Writer) (int64, error) {
	if err := m.beginCall(); err != nil {
		return 0, err
	}
	defer m.endCall()
	if err := m.defragLock.beginSnapshot(); err != nil {
		return 0, err
	}
	defer m.defragLock.endSnapshot()
	ctx, cancel := m.callContext(ctx)
	defer cancel()

	snap := m.server.Backend().Snapshot()
	sum := sha256.New()
	n, err := snap.WriteTo(io.MultiWriter(contextWriter{ctx, w}, sum))
	if err == nil {
		var k int
		k, err = w.Write(sum.Sum(nil))
		n += int64(k)
	}
	if closeErr := snap.Close(); err == nil {
		err = closeErr
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // the database does not wrap the writer's error
	}
	if err != nil {
		return n, fmt.Errorf("write snapshot: %w", err)
	}
	return n, nil
}

// A contextWriter writes to w until ctx ends.
type contextWriter struct {
	ctx context.Context // of the call that created the writer
	w   io.Writer
}

func (c contextWriter) Write(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.w.Write(p)
}

// ErrInvalidSnapshot is returned for a file that is not a complete snapshot.
var ErrInvalidSnapshot = errors.New("not a whole snapshot")

// A SnapshotFile is an open, verified snapshot file. Its methods are safe for concurrent use.
type SnapshotFile struct {
	Size      int64             // in bytes, including the checksum
	Checksum  [sha256.Size]byte // SHA-256 of everything before the checksum
	Revision  int64             // of the newest transaction in the file
	Compacted int64             // see [Member.CompactedRevision]

	db *bbolt.DB
}

// OpenSnapshot opens a file that [Member.Snapshot] has written. It verifies the checksum at the end
// of the file and the structure of the database, so it reads the file twice. It stops when ctx
// ends, but only during the first pass. If the file is damaged, the error wraps ErrInvalidSnapshot. The
// caller must close the file.
func OpenSnapshot(ctx context.Context, path string) (*SnapshotFile, error) {
	s := &SnapshotFile{}
	if err := s.verifyChecksum(ctx, path); err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", path, err)
	}
	var err error
	s.db, err = bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	switch _, failed := errors.AsType[syscall.Errno](err); {
	case errors.Is(err, bbolterrors.ErrTimeout):
		return nil, fmt.Errorf("snapshot %s: another process has locked the file", path)
	case failed: // an error of the operating system, not a damaged file
		return nil, fmt.Errorf("snapshot %s: %w", path, err)
	case err != nil:
		return nil, fmt.Errorf("snapshot %s: %w: %w", path, ErrInvalidSnapshot, err)
	}
	err = s.db.View(func(tx *bbolt.Tx) error {
		var broken error
		for err := range tx.Check() { // Check's goroutine ends when the channel is drained
			broken = errors.Join(broken, err)
		}
		if broken != nil {
			return broken
		}
		bucket := tx.Bucket(schema.Key.Name())
		if bucket == nil {
			return errors.New("it contains no keys")
		}
		if k, _ := bucket.Cursor().Last(); k != nil {
			s.Revision = mvcc.BytesToBucketKey(k).Main
		}
		if meta := tx.Bucket(schema.Meta.Name()); meta != nil {
			if v := meta.Get(schema.ScheduledCompactKeyName); v != nil {
				s.Compacted = mvcc.BytesToRev(v).Main
			}
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("snapshot %s: %w: %w", path, ErrInvalidSnapshot, err), s.db.Close())
	}
	return s, nil
}

// verifyChecksum compares the file with the checksum at its end.
func (s *SnapshotFile) verifyChecksum(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	// The size of a database is a multiple of 512, so the remainder must be the checksum.
	if s.Size = info.Size(); s.Size < sha256.Size || s.Size%512 != sha256.Size {
		return fmt.Errorf("%w: it does not end with a checksum", ErrInvalidSnapshot)
	}
	sum := sha256.New()
	if _, err := io.CopyN(contextWriter{ctx, sum}, f, s.Size-sha256.Size); err != nil {
		return err
	}
	if _, err := io.ReadFull(f, s.Checksum[:]); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), s.Checksum[:]) {
		return fmt.Errorf("%w: its checksum does not match", ErrInvalidSnapshot)
	}
	return nil
}

// Close closes the file.
func (s *SnapshotFile) Close() error { return s.db.Close() }
