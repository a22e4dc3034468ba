package data

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// maxTries is the maximum number of attempts at a write while other clients create and delete its znode.
const maxTries = 8

// Put writes a value and returns its new state, with Data left nil. version must be the current version of the
// value, AnyVersion or NoVersion.
//
// If there is no value, Put creates a persistent znode that every client may read and write. Missing parents
// become containers. A name with other names below it can have a value: both "app" and "app/config" can have
// one.
//
// Besides errors of [store.Store.Do] and a [*lease.InputError], Put returns
//   - a [*NotHolderError] if the guard's token does not hold the lock,
//   - [znode.ErrSessionMoved] or [znode.ErrSessionExpired] if the guard's [Sender] is no longer attached,
//   - a [*VersionError] if the value has another version, or if there is no value and version is 0 or more,
//   - [znode.ErrNoAuth] if the client's role or an ACL does not allow the change (an ACL must allow it for every
//     client or name the client's account, unless the client has the role admin),
//   - an error that matches [ErrTooLong] if data is longer than [Config.MaxBytes],
//   - an error that matches [ErrNotAValue] if the znode cannot hold a value.
//
// These znodes cannot hold a value:
//   - an ephemeral znode, or a znode below one,
//   - a container with a ZooKeeper client's data,
//   - a lock that is held and has no value yet,
//   - a znode that belongs to a lock's queue, a semaphore or a double barrier.
//
// An existing value can be written while the lock of the same name is held, also by clients that do
// not hold it. A guard restricts only the write that has it.
func (v *Values) Put(ctx context.Context, name string, data []byte, version int32, g Guard) (Value, error) {
	if len(data) > v.cfg.MaxBytes {
		return Value{}, fmt.Errorf("%d bytes, more than the maximum of %d: %w", len(data), v.cfg.MaxBytes, ErrTooLong)
	}
	if data == nil {
		data = []byte{} // nil would be stored as ZooKeeper's null
	}
	// With TreatDirectoryAsMissing, a directory (a container without data) at path counts as a missing znode, so it can
	// become a value: see [znode.Op].
	newOp := func(path string, n *znodeInfo) (znode.Op, error) {
		switch {
		case n.queueLikePart != "":
			return znode.Op{}, fmt.Errorf("%q has the part %q, which kazoo uses for a waiter of the lock above it; rename that part: %w", name, n.queueLikePart, ErrNotAValue)
		case n.inQueue || n.inRecipe:
			return znode.Op{}, recipeError(name)
		case n.found && !n.directory && n.kind != znode.Persistent && n.kind != znode.TTL:
			return znode.Op{}, kindError(name, n.kind)
		case n.found && n.directory && n.lockHeld:
			return znode.Op{}, heldError(name)
		case n.found && !n.directory && version == NoVersion:
			return znode.Op{}, &VersionError{Name: name, Version: version, Actual: n.stat.Version, Revision: n.revision}
		case n.found && !n.directory:
			return znode.Op{Kind: znode.OpSetData, Path: path, Data: data, Version: version, Czxid: n.stat.Czxid, TreatDirectoryAsMissing: true}, nil
		case version >= 0:
			return znode.Op{}, &VersionError{Name: name, Version: version, Actual: -1, Revision: n.revision}
		}
		return znode.Op{Kind: znode.OpCreate, Path: path, Data: data, ACL: znode.OpenACL, Parents: true, TreatDirectoryAsMissing: true}, nil
	}
	out, err := v.write(ctx, name, version, g, newOp)
	if err != nil {
		return Value{}, err
	}
	last := out.Results[len(out.Results)-1]
	return valueOf(name, nil, &last.Stat, out.Revision), nil
}

// Delete deletes a value and returns the revision of the deletion. If there are names below the value, they
// stay, and its znode becomes a container without data. Delete returns the same errors as Put, except that the
// error for a missing value matches [ErrNotFound], and that it also deletes a ZooKeeper client's data in a container.
func (v *Values) Delete(ctx context.Context, name string, version int32, g Guard) (revision int64, err error) {
	if version == NoVersion {
		return 0, &lease.InputError{Field: "version", Problem: "requires that there is no value to delete", Fix: "give the version that an earlier call returned"}
	}
	newOp := func(path string, n *znodeInfo) (znode.Op, error) {
		switch {
		case !n.found || n.directory:
			return znode.Op{}, fmt.Errorf("%q: %w", name, ErrNotFound)
		case n.inQueue || n.inRecipe:
			return znode.Op{}, recipeError(name)
		case n.kind == znode.Ephemeral:
			return znode.Op{}, kindError(name, n.kind)
		}
		return znode.Op{Kind: znode.OpDelete, Path: path, Version: version, Czxid: n.stat.Czxid, TreatDirectoryAsMissing: true}, nil
	}
	out, err := v.write(ctx, name, version, g, newOp)
	return out.Revision, err
}

// write reads the znode, and commits the operation that newOp returns for it together with the guard's check.
// An error of newOp can be due to this member's tree being behind the leader's. So after the first error, write waits
// until the tree has caught up, and calls newOp again.
func (v *Values) write(ctx context.Context, name string, version int32, g Guard, newOp func(path string, n *znodeInfo) (znode.Op, error)) (znode.Outcome, error) {
	path, err := lock.Path(name)
	if err != nil {
		return znode.Outcome{}, err
	}
	if version < NoVersion {
		return znode.Outcome{}, &lease.InputError{Field: "version", Problem: fmt.Sprintf("%d is not a version", version), Fix: "give the version that an earlier call returned, or -1 for any"}
	}
	check, err := g.checkOps()
	if err != nil {
		return znode.Outcome{}, err
	}
	synced := false
	for range maxTries {
		n := v.read(ctx, path)
		op, err := newOp(path, &n)
		if err != nil && !synced {
			if err := v.store.Sync(ctx); err != nil {
				return znode.Outcome{}, err
			}
			synced = true
			continue
		}
		if err != nil {
			return znode.Outcome{}, v.preferGuardError(ctx, g, check, err)
		}
		out, err := v.store.Do(ctx, &znode.Request{
			Session: g.Sender.Session, Owner: g.Sender.Connection, Ops: append(check[:len(check):len(check)], op),
		})
		switch {
		case err != nil:
			return znode.Outcome{}, err
		case out.Code == znode.OK:
			return out, nil
		case out.Code == znode.ErrNotHolder:
			return znode.Outcome{}, v.notHolderError(ctx, g, &out)
		case out.Code == znode.ErrBadVersion:
			if n = v.read(ctx, path); n.found && !n.directory {
				return znode.Outcome{}, &VersionError{Name: name, Version: version, Actual: n.stat.Version, Revision: out.Revision}
			} // else another client has deleted the znode since: try again
		case out.Code == znode.ErrNodeExists, out.Code == znode.ErrNoNode:
			// Another client has created or deleted the znode. Try again.
		case out.Code == znode.ErrNotEmpty && v.read(ctx, path).directory:
			// Another client has deleted the value, and its znode stays as a directory. Try again.
		case out.Code == znode.ErrNotEmpty, out.Code == znode.ErrNoChildrenForEphemerals:
			return znode.Outcome{}, fmt.Errorf("%q: %w: %w", name, out.Code, ErrNotAValue)
		case out.Code == znode.ErrBadArguments:
			return znode.Outcome{}, lock.NameTooLong()
		default:
			return znode.Outcome{}, out.Code
		}
	}
	return znode.Outcome{}, store.ErrUnavailable // nothing was written; a later try may succeed
}

func recipeError(name string) error {
	return fmt.Errorf("%q belongs to a lock, an election, a semaphore or a double barrier: %w", name, ErrNotAValue)
}

func heldError(name string) error {
	return fmt.Errorf("%q is a lock that is held: %w", name, ErrNotAValue)
}

func kindError(name string, kind znode.Kind) error {
	return fmt.Errorf("%q is a znode of the kind %q: %w", name, kind, ErrNotAValue)
}

// checkOps returns an operation that fails unless the guard's token holds the lock. If it fails, a write in the
// same request does not happen. The zero Guard needs no check.
func (g Guard) checkOps() ([]znode.Op, error) {
	switch {
	case g == Guard{}:
		return nil, nil
	case g.Lock == "":
		return nil, &lease.InputError{Field: "lock", Problem: "is missing, but token is given", Fix: "give the name of the lock that the token belongs to"}
	case g.Token <= 0 || g.Token >= 1<<53: // see [lock.Token]
		return nil, &lease.InputError{Field: "token", Problem: "is missing or not a token, but lock is given", Fix: "give the token that acquire returned"}
	}
	path, err := lock.Path(g.Lock)
	if e, ok := errors.AsType[*lease.InputError](err); ok {
		return nil, &lease.InputError{Field: "lock", Problem: e.Problem, Fix: e.Fix}
	}
	return []znode.Op{{Kind: znode.OpCheckHolder, Path: path, Czxid: int64(g.Token)}}, nil
}

// preferGuardError checks the guard of a write that has already failed with err. It returns a [*NotHolderError]
// if the guard's token does not hold the lock: a former holder must stop, and must not correct its write and try
// again. If the token holds the lock, or there is no guard, it returns err.
func (v *Values) preferGuardError(ctx context.Context, g Guard, check []znode.Op, err error) error {
	if len(check) == 0 {
		return err
	}
	out, checkErr := v.store.Do(ctx, &znode.Request{Ops: check})
	switch {
	case checkErr != nil:
		return checkErr
	case out.Code == znode.ErrNotHolder:
		return v.notHolderError(ctx, g, &out)
	}
	return err
}

// notHolderError returns a [*NotHolderError] with the current holder of the guard's lock. out is the outcome of
// the guard's check.
func (v *Values) notHolderError(ctx context.Context, g Guard, out *znode.Outcome) error {
	e := &NotHolderError{Lock: g.Lock, Token: g.Token, Revision: out.Revision}
	if q, err := v.locks.Holder(ctx, g.Lock, store.Read{}); err == nil && len(q.Contenders) > 0 && q.Contenders[0].State == lock.Held {
		e.Holder = q.Contenders[0]
	}
	return e
}
