// Package data reads and writes values. A value is the data of a znode. A write can depend on a lock.
//
// Programs may not import this package, because its exported names change freely.
//
// # Guarantees
//
// A guarded write names a lock and the fencing token of a hold. The write succeeds only while that hold lasts. The
// check and the write are one commit, so a late write of a former holder is rejected. Every write triggers the
// watches of ZooKeeper clients.
//
// # What a guard does not protect
//
// A guard protects only the writes that use it. Every client with the right to write to the znode can also write
// without a guard, through this package or as a ZooKeeper client. An ACL cannot prevent that: clients of this package
// can write only where the ACL lets every client write or names their account, unless they have the role admin.
package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// DefaultMaxBytes is the default of [Config.MaxBytes].
const DefaultMaxBytes = 64 << 10

// A Config configures [Values].
type Config struct {
	Store    *store.Store // has the values
	Locks    *lock.Locker // for guarded writes
	MaxBytes int          // size of the largest value that Put accepts; 0: DefaultMaxBytes
}

// The errors of this package. Some have a type with details.
var (
	// ErrNotHolder is returned for a guarded write whose token does not hold the lock. See [NotHolderError].
	ErrNotHolder = errors.New("the token does not hold the lock")
	// ErrVersionMismatch is returned if the value does not have the expected version. See [VersionError].
	ErrVersionMismatch = errors.New("the value has another version")
	// ErrNotFound is returned if there is no value.
	ErrNotFound = errors.New("no such value")
	// ErrNotAValue is returned if the znode has another use, for example in a lock's queue.
	ErrNotAValue = errors.New("not a value")
	// ErrTooLong is returned for a value that is longer than [Config.MaxBytes].
	ErrTooLong = errors.New("the value is too long")
)

// A NotHolderError names the current holder of the lock. It matches [ErrNotHolder].
type NotHolderError struct {
	Lock     string
	Token    lock.Token
	Holder   lock.Contender // zero Token: there is none
	Revision int64          // at which this was found
}

func (e *NotHolderError) Error() string {
	if e.Holder.Token == 0 {
		return fmt.Sprintf("token %d does not hold lock %q, which nobody holds", e.Token, e.Lock)
	}
	return fmt.Sprintf("token %d does not hold lock %q, which is held by %s with token %d", e.Token, e.Lock, e.Holder.DisplayName(), e.Holder.Token)
}

// Is reports whether target is [ErrNotHolder].
func (e *NotHolderError) Is(target error) bool { return target == ErrNotHolder }

// A VersionError reports the actual version of a value. It matches [ErrVersionMismatch].
type VersionError struct {
	Name     string
	Version  int32 // expected
	Actual   int32 // -1: there is no value
	Revision int64 // at which this was found
}

func (e *VersionError) Error() string {
	if e.Version == NoVersion {
		return fmt.Sprintf("value %q exists already, with version %d", e.Name, e.Actual)
	}
	if e.Actual < 0 {
		return fmt.Sprintf("value %q does not exist; expected version %d", e.Name, e.Version)
	}
	return fmt.Sprintf("value %q has version %d; expected version %d", e.Name, e.Actual, e.Version)
}

// Is reports whether target is [ErrVersionMismatch].
func (e *VersionError) Is(target error) bool { return target == ErrVersionMismatch }

// AnyVersion, as the expected version, matches every value, and also a value that does not exist.
const AnyVersion int32 = -1

// NoVersion, as the expected version, makes Put succeed only if there is no value.
const NoVersion int32 = -2

// A Guard names the lock and the token that must hold it when a write happens. The zero Guard allows every
// write.
type Guard struct {
	Lock  string
	Token lock.Token

	// Sender makes the write fail once its client has replaced the connection. A client that retries a write
	// over a new connection needs this: its delayed first attempt could overwrite its next write.
	Sender Sender
}

// A Sender is a session, and the connection to which it must be attached. The zero Sender has no such condition.
type Sender struct {
	Session    lease.ID
	Connection znode.Owner
}

// A Value is the data of a znode.
type Value struct {
	Name     string
	Data     []byte    // nil: the znode has no data, which is not the same as empty data; must not be modified
	Version  int32     // number of changes since the creation
	Created  time.Time // by the clock of the quorum's leader
	Modified time.Time // by the clock of the quorum's leader
	Czxid    int64     // zxid of the creation
	Mzxid    int64     // zxid of the last change
	Owner    lease.ID  // session of an ephemeral znode
	Revision int64     // of the tree that was read, or of the write
}

// Values reads and writes values through one member. Its methods are safe for concurrent use.
type Values struct {
	cfg   Config
	locks *lock.Locker
	store *store.Store
}

// New returns a Values.
func New(cfg Config) *Values {
	cfg.MaxBytes = cmp.Or(cfg.MaxBytes, DefaultMaxBytes)
	return &Values{cfg: cfg, locks: cfg.Locks, store: cfg.Store}
}

// Get returns a value. It returns an error that matches [ErrNotFound] if there is none, and [znode.ErrNoAuth]
// if the ACL does not allow the client to read it.
func (v *Values) Get(ctx context.Context, name string, read store.Read) (Value, error) {
	path, err := lock.Path(name)
	if err != nil {
		return Value{}, err
	}
	if err := v.store.WaitFresh(ctx, read); err != nil {
		return Value{}, err
	}
	n := v.read(ctx, path)
	switch {
	case !n.found || n.directory:
		return Value{}, fmt.Errorf("%q: %w", name, ErrNotFound)
	case !n.readable:
		return Value{}, znode.ErrNoAuth
	}
	return valueOf(name, n.data, &n.stat, n.revision), nil
}

func valueOf(name string, data []byte, s *znode.Stat, revision int64) Value {
	return Value{
		Name: name, Data: data, Version: s.Version,
		Created: time.UnixMilli(s.Ctime), Modified: time.UnixMilli(s.Mtime),
		Czxid: s.Czxid, Mzxid: s.Mzxid, Owner: lease.ID(s.EphemeralOwner), Revision: revision,
	}
}

// A znodeInfo describes a znode in this member's tree.
type znodeInfo struct {
	found         bool
	readable      bool // by the client
	kind          znode.Kind
	data          []byte
	stat          znode.Stat
	inRecipe      bool   // the znode belongs to a semaphore or double barrier in use; see [lock.BelongsToRecipe]
	directory     bool   // the znode only has other names below it, and is no value itself
	lockHeld      bool   // the znode is a lock with a holder
	inQueue       bool   // the znode is in a lock's queue, or is an ephemeral or TTL znode with a name like those in queues
	queueLikePart string // the part of the path that would make a new value a waiter, see [lock.RecipePart]
	revision      int64
}

// read reads a znode from this member's tree.
func (v *Values) read(ctx context.Context, path string) (info znodeInfo) {
	auth := access.Credentials(ctx)
	v.store.View(func(t *znode.Tree, revision int64) {
		info.revision = revision
		info.queueLikePart = lock.RecipePart(t, path)
		n, ok := t.Get(path)
		if !ok {
			return
		}
		info.directory, info.lockHeld = n.IsDirectory(), n.QueueLen() > 0
		info.inRecipe = lock.BelongsToRecipe(t, path)
		info.inQueue = n.InQueue() || (n.Kind() == znode.Ephemeral || n.Kind() == znode.TTL) && znode.IsRecipeName(n.Name())
		info.found, info.kind, info.data, info.stat = true, n.Kind(), n.Data(), n.Stat()
		isAdmin := auth != nil && t.RoleFor(auth, path) == znode.Admin // passes every ACL, as at the leader
		info.readable = isAdmin || znode.Permits(n.ACL(), auth, znode.PermRead)
	})
	return info
}
