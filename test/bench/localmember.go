package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

const (
	memberName   = "bench1"
	startTimeout = time.Minute // limits the start of a server, and also its stop
	smallBytes   = 32          // data of a small znode
)

// A localServer adapts a localMember to runningServer, so that it can take part in a comparison. Its CPU time
// is that of this process, callers included.
type localServer struct{ *localMember }

func (localServer) cpu() time.Duration { return ownCPU() }
func (h localServer) stop() error      { return h.close() }

// A localMember is a member in this process, without listeners for clients: a quorum of one that syncs each
// write to disk. The fields store, sessions and locks are nil unless the store is open.
type localMember struct {
	quorum          *quorum.Member
	store           *store.Store
	sessions        *lease.Sessions
	locks           *lock.Locker
	checkpointEvery time.Duration // see store.Config
	ballast         []byte        // never written; makes garbage collection as rare as in a real member
}

// ballastBytes must equal floor in package cmd/lockkeeper/internal/heap.
const ballastBytes = 64 << 20

// openQuorum starts only the quorum, on new ports and with a new data directory dir.
func openQuorum(ctx context.Context, dir string) (*localMember, error) {
	p, err := freePorts()
	if err != nil {
		return nil, err
	}
	c := &localMember{ballast: make([]byte, ballastBytes)}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	c.quorum, err = quorum.Start(ctx, quorum.Config{
		Name: memberName, DataDir: dir,
		PeerURL:   fmt.Sprintf("http://127.0.0.1:%d", p.Peer),
		ClientURL: fmt.Sprintf("http://127.0.0.1:%d", p.Client),
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-c.quorum.Ready():
		return c, nil
	case <-ctx.Done():
		return nil, errors.Join(fmt.Errorf("quorum not ready: %w", context.Cause(ctx)), c.close())
	}
}

// openLocalMember starts a complete member, on new ports and with a new data directory dir.
func openLocalMember(ctx context.Context, dir string) (*localMember, error) {
	c, err := openQuorum(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err := c.openStore(ctx); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// openStore opens the store, sessions and locks, and waits until the store can write.
func (c *localMember) openStore(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	c.store = store.New(store.Config{CheckpointEvery: c.checkpointEvery})
	c.sessions = lease.New(lease.Config{Store: c.store})
	c.locks = lock.New(lock.Config{Store: c.store, Sessions: c.sessions})
	err = c.store.Open(ctx, store.OpenConfig{
		Quorum: c.quorum, Registration: record.Registration{Name: memberName},
		Tracker: c.sessions.Deadlines, OnConfirmed: c.sessions.Confirmed,
		Observers: []store.Observer{store.ChangeFunc(c.sessions.Changed), c.locks},
	})
	if err != nil {
		return err
	}
	return c.store.Barrier(ctx)
}

func (c *localMember) close() error {
	if c.store != nil {
		c.locks.Close()
		c.store.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return c.quorum.Close(ctx)
}

// do sends a request to the store. If the store rejects the request, do returns the code as an error.
func (c *localMember) do(ctx context.Context, r *znode.Request) error {
	out, err := c.store.Do(ctx, r)
	if err != nil {
		return err
	}
	if out.Code != znode.OK {
		return out.Code
	}
	return nil
}

// createRequest returns a request that creates a znode.
func createRequest(path string, data []byte) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: path, Data: data, ACL: znode.OpenACL}}}
}
