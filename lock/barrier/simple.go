package barrier

import (
	"bytes"
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A State describes a barrier.
type State struct {
	Name     string
	Closed   bool
	Owner    string    // the client that closed it, if known
	Since    time.Time // when it was closed, by the clock of the quorum's leader; zero: it is open
	Revision int64
	Repeated bool // Set found the barrier already closed, or Remove found it already open
}

// maxTries is the maximum number of attempts at a change that conflicts with changes by other clients.
const maxTries = 8

// Set closes a barrier, so that later calls of Wait block until Remove opens it. owner names the client,
// and protocol is the client's protocol; both are only shown to people. If the barrier is closed already,
// Set changes nothing, and the result is Repeated. Set returns [ErrNotABarrier] if the znode has another
// use. The barrier "a" can exist together with nested names such as "a/b".
func (b *Barriers) Set(ctx context.Context, name, owner, protocol string) (State, error) {
	p, err := lock.PathForCreate(ctx, b.store, name)
	if err != nil {
		return State{}, err
	}
	data, err := encodeData(barrierdata.Data{Owner: owner, Protocol: protocol})
	if err != nil {
		return State{}, err
	}
	for range maxTries {
		if err := b.store.Confirm(ctx, func() error { return b.checkUse(p) }); err != nil {
			return State{}, err
		}
		// With TreatDirectoryAsMissing, the create also succeeds if the znode exists only as the parent of nested names.
		out, err := b.store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: p, Data: data, ACL: znode.OpenACL, Parents: true, TreatDirectoryAsMissing: true}}})
		switch {
		case err != nil:
			return State{}, err
		case out.Code == znode.OK:
			return State{Name: name, Closed: true, Owner: owner, Since: time.UnixMilli(out.Results[0].Stat.Mtime), Revision: out.Revision}, nil
		case out.Code != znode.ErrNodeExists:
			return State{}, b.codeError(out.Code, 0)
		}
		s, removable, _ := b.read(name, p)
		switch {
		case s.Closed && !removable:
			return State{}, ErrNotABarrier
		case s.Closed:
			s.Repeated = true
			return s, nil
		}
	}
	return State{}, store.ErrUnavailable // other clients have removed the barrier each time; nothing was written
}

// Remove opens a barrier. Calls of Wait then return, even if a Set closes it again at once. If the barrier is open
// already, the result is Repeated. Remove returns [ErrNotABarrier] if the znode has another use.
func (b *Barriers) Remove(ctx context.Context, name string) (State, error) {
	p, err := lock.Path(name)
	if err != nil {
		return State{}, err
	}
	for range maxTries {
		if err := b.store.Confirm(ctx, func() error { return b.checkUse(p) }); err != nil {
			return State{}, err
		}
		s, removable, czxid := b.read(name, p)
		if !s.Closed {
			// This member's tree may not show yet that the barrier was closed at another member.
			if err := b.store.Sync(ctx); err != nil {
				return State{}, err
			}
			if s, removable, czxid = b.read(name, p); !s.Closed {
				s.Repeated = true
				return s, nil
			}
		}
		if !removable {
			return State{}, ErrNotABarrier
		}
		// With TreatDirectoryAsMissing, the delete also succeeds if the znode has children: it becomes their directory.
		out, err := b.store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpDelete, Path: p, Version: -1, Czxid: czxid, TreatDirectoryAsMissing: true}}})
		switch {
		case err != nil:
			return State{}, err
		case out.Code == znode.OK:
			return State{Name: name, Revision: out.Revision}, nil
		case out.Code != znode.ErrNoNode:
			return State{}, b.codeError(out.Code, 0)
		}
	}
	return State{}, store.ErrUnavailable // other clients have replaced the znode before each attempt
}

// Wait blocks until a barrier is open, for at most wait. If wait is 0 it does not block; if wait is
// negative there is no time limit. Wait sees every Set that returned before Wait was called. onWait, if not nil, is
// called once if Wait has to block; it must not block itself.
//
// If the time runs out, Wait returns a [*ClosedError]. If ctx ends, it returns the cause.
func (b *Barriers) Wait(ctx context.Context, name string, wait time.Duration, onWait func()) (State, error) {
	p, err := lock.Path(name)
	if err != nil {
		return State{}, err
	}
	if err := b.store.Sync(ctx); err != nil {
		return State{}, err
	}
	w := b.addWaiter(p, untilRemoved, "")
	defer b.removeWaiter(p, w)
	c := b.core.NewTimer(wait, onWait)
	for {
		s, _, _ := b.read(name, p)
		if !s.Closed {
			return s, nil
		}
		var opened int64
		b.store.View(func(*znode.Tree, int64) { opened = w.openedRevision })
		if opened != 0 {
			return State{Name: name, Revision: opened}, nil
		}
		if c.Expired {
			return State{}, &ClosedError{Name: name, Owner: s.Owner, Since: s.Since, Revision: s.Revision}
		}
		if _, err := c.Wait(ctx, w.woken, nil); err != nil {
			return State{}, err
		}
	}
}

// Get returns the state of a barrier.
func (b *Barriers) Get(ctx context.Context, name string, fresh store.Read) (State, error) {
	p, err := lock.Path(name)
	if err != nil {
		return State{}, err
	}
	if err := b.store.WaitFresh(ctx, fresh); err != nil {
		return State{}, err
	}
	s, _, _ := b.read(name, p)
	return s, nil
}

// read returns a barrier's state from this member's tree. removable means that Remove may delete the znode:
// it is persistent, or a container with data.
func (b *Barriers) read(name, p string) (s State, removable bool, czxid int64) {
	s.Name = name
	var data []byte
	b.store.View(func(t *znode.Tree, revision int64) {
		s.Revision = revision
		n, ok := getUnlessDirectory(t, p)
		if !ok {
			return
		}
		s.Closed, data, czxid = true, n.PublicData(), n.Czxid()
		s.Since = time.UnixMilli(n.Stat().Mtime)
		removable = n.Kind() == znode.Persistent || n.Kind() == znode.Container
	})
	if s.Closed {
		s.Owner = barrierdata.Decode(data).Owner
	}
	return s, removable, czxid
}

// getUnlessDirectory returns the znode at a path, unless it is only the directory of other names.
func getUnlessDirectory(t *znode.Tree, p string) (*znode.Node, bool) {
	n, ok := t.Get(p)
	return n, ok && !n.IsDirectory()
}

// checkUse returns [ErrNotABarrier] if the path is a lock that is held, or part of a semaphore or a double barrier.
func (b *Barriers) checkUse(p string) error {
	inUse := false
	b.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(p)
		switch {
		case ok && n.IsDirectory():
			inUse = n.QueueLen() > 0 || lock.BelongsToRecipe(t, p)
		case ok && bytes.HasPrefix(n.Data(), []byte("{")): // a closed barrier: Set writes a JSON object
		default:
			inUse = lock.BelongsToRecipe(t, p)
		}
	})
	if inUse {
		return ErrNotABarrier
	}
	return nil
}
