//go:build linux

package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A lockClient repeatedly acquires and releases one lock, and records its holds in a journal.
type lockClient struct {
	name     string // the client's name in the journal
	lock     string // the lock's name
	ttl      time.Duration
	journal  *clienttest.Journal
	stop     chan struct{} // closed to stop the client
	throttle *throttle     // prolongs each hold, which slows down all clients of the lock
}

// run calls use in a loop until stop is closed. Each use acquires the lock, calls work and releases the lock.
func (x *lockClient) run(use func(work func(identify func() (znode string, token int64, err error)) error) error) error {
	for {
		select {
		case <-x.stop:
			return nil
		default:
		}
		if err := use(x.work); err != nil {
			return fmt.Errorf("%s: %w", x.name, err)
		}
	}
}

// work records a hold. The function identify returns the holder's znode and token.
func (x *lockClient) work(identify func() (znode string, token int64, err error)) error {
	x.journal.Record("enter", x.name)
	znode, token, err := identify()
	if err != nil {
		return fmt.Errorf("get the holder's znode and token: %w", err)
	}
	number, err := queueNumber(znode)
	if err != nil {
		return err
	}
	x.journal.Record("holds", x.name, number, token)
	x.throttle.pause(context.Background(), 60*time.Millisecond)
	x.journal.Record("leave", x.name)
	return nil
}

// queueNumber returns the sequence number at the end of a znode's name.
func queueNumber(znode string) (int64, error) {
	return strconv.ParseInt(znode[max(0, len(znode)-10):], 10, 64)
}

// runREST uses the lock over REST.
func (x *lockClient) runREST(ctx context.Context, client *clustertest.Client) error {
	defer client.Close()
	s, err := clustertest.StartSession(ctx, client, x.ttl)
	if err != nil {
		return err
	}
	err = x.run(func(work func(func() (string, int64, error)) error) error {
		h, err := client.Acquire(ctx, x.lock, clustertest.Acquire{Session: s.ID, Owner: x.name, Wait: 20 * time.Second})
		if clustertest.ErrorCode(err) == "lock_held" {
			return nil // the wait timed out: try again
		}
		if err != nil {
			return err
		}
		err = work(func() (string, int64, error) {
			q, err := client.Queue(ctx, x.lock)
			if err != nil || q.Holder == nil || q.Holder.Token != h.Token {
				return "", 0, fmt.Errorf("the lock was granted with token %d, but the holder is %+v: %w", h.Token, q.Holder, cmp.Or(err, errNotFirst))
			}
			if !time.Now().Before(s.Deadline()) {
				return "", 0, s.Err()
			}
			return q.Holder.Znode, h.Token, nil
		})
		if err != nil {
			return err
		}
		_, err = client.Release(ctx, x.lock, s.ID, h.Token)
		return err
	})
	return errors.Join(err, s.Close(ctx))
}

// errNotFirst means that a client got the lock although another znode is first in the queue.
var errNotFirst = errors.New("another client is first in the queue")

// runSDK uses the lock with package sdk.
func (x *lockClient) runSDK(ctx context.Context, client *sdk.Client) error {
	return x.run(func(work func(func() (string, int64, error)) error) error {
		h, err := client.Mutex(x.lock, sdk.WithLockOwner(x.name)).Lock(ctx)
		if err != nil {
			return err
		}
		err = work(func() (znode string, token int64, err error) {
			// The tree of the client's member may not show the grant yet if the client has just connected to
			// it.
			clustertest.Poll(h.Context(), func() bool {
				var q sdk.Queue
				if q, err = client.Queue(ctx, x.lock); err == nil && len(q.Contenders) > 0 && q.Contenders[0].Token == h.Token() {
					znode = q.Contenders[0].Znode
				}
				return znode != ""
			})
			return znode, int64(h.Token()), h.Err()
		})
		return errors.Join(err, h.Unlock(ctx))
	})
}

// runZooKeeper uses the lock with go-zookeeper's Lock.
func (x *lockClient) runZooKeeper(ctx context.Context, servers []string) error {
	var c *zk.Conn
	lost := make(chan struct{}, 1)
	connect := func() (err error) {
		c, _, err = zk.Connect(servers, x.ttl, zk.WithLogger(discardLogger{}), zk.WithEventCallback(func(e zk.Event) {
			if e.State == zk.StateExpired {
				select {
				case lost <- struct{}{}:
				default:
				}
			}
		}))
		return err
	}
	if err := connect(); err != nil {
		return err
	}
	dir := "/" + x.lock
	err := x.run(func(work func(func() (string, int64, error)) error) error {
		l := zk.NewLock(c, dir, zk.WorldACL(zk.PermAll))
		if err := l.LockWithData([]byte(x.name)); err != nil {
			// Lock may have left a znode in the queue without returning its name. Close the session to delete
			// the znode. Otherwise it would stay until the session expires.
			if !waitSession(ctx, c) {
				return err
			}
			c.Close()
			return connect()
		}
		err := work(func() (string, int64, error) { return firstInQueue(ctx, c, dir) })
		if err != nil {
			return err
		}
		for ctx.Err() == nil {
			err := l.Unlock()
			if err == nil || errors.Is(err, zk.ErrNoNode) {
				return nil // no znode: an earlier Unlock deleted it, but its answer was lost
			}
			if !waitSession(ctx, c) {
				return err
			}
		}
		return ctx.Err()
	})
	waitSession(ctx, c)
	c.Close()
	select {
	case <-lost:
		return errors.Join(err, zk.ErrSessionExpired)
	default:
		return err
	}
}

// waitSession waits until a connection has a session, and returns false if that takes too long.
func waitSession(ctx context.Context, c *zk.Conn) bool {
	ctx, cancel := context.WithTimeout(ctx, clustertest.WaitTimeout)
	defer cancel()
	return clustertest.Poll(ctx, func() bool { return c.State() == zk.StateHasSession })
}

// firstInQueue returns the first znode in the queue. It must belong to the connection's session.
func firstInQueue(ctx context.Context, c *zk.Conn, dir string) (znode string, czxid int64, err error) {
	for {
		var names []string
		var s *zk.Stat
		names, _, err = c.Children(dir)
		lowest := int64(math.MaxInt64)
		for _, name := range names {
			if n, err := queueNumber(name); err == nil && n < lowest {
				znode, lowest = path.Join(dir, name), n
			}
		}
		if err == nil {
			_, s, err = c.Exists(znode)
		}
		if !errors.Is(err, zk.ErrConnectionClosed) || !waitSession(ctx, c) {
			if err == nil && s.EphemeralOwner != c.SessionID() {
				err = fmt.Errorf("%s: %w", znode, errNotFirst)
			}
			if err != nil {
				return "", 0, err
			}
			return znode, s.Czxid, nil
		}
	}
}

// A discardLogger discards the log of go-zookeeper, which otherwise goes to standard error.
type discardLogger struct{}

func (discardLogger) Printf(string, ...any) {}

func zkServers(members []*clustertest.Member) []string {
	var list []string
	for _, m := range members {
		list = append(list, m.ZooKeeper)
	}
	return list
}

// kazooCommand returns the command line that runs the kazoo client.
func kazooCommand(t *testing.T) []string {
	t.Helper()
	return []string{childtest.KazooPython(t), "testdata/kazoo_lock.py"}
}
