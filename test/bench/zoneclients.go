package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A zoneClient has one connection and one session. Its calls end with the context of its connect function at the latest.
type zoneClient struct {
	mutex func(name string) mutex
	take  func(ctx context.Context, name string) error // acquires a lock with a new name, and keeps it
	try   func(ctx context.Context, name string) error // tries a lock that another client holds; nil if it is refused
	read  func(ctx context.Context, name string) error // reads a lock's queue, linearizably; ZooKeeper has no such read
	close func()
}

var errNotRefused = errors.New("a try of a held lock was not refused")

func connectLockkeeper(ctx context.Context, addresses []string) (*zoneClient, error) {
	c, err := sdk.Dial(ctx, addresses, sdk.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(c.Endpoint(), addresses[0]) { // the SDK has chosen a far member
		_ = c.Close(ctx)
		return connectLockkeeper(ctx, addresses)
	}
	return &zoneClient{
		mutex: func(name string) mutex { return newSDKMutex(c.Mutex(name)) },
		take:  func(ctx context.Context, name string) error { return newSDKMutex(c.Mutex(name)).Lock(ctx) },
		try: func(ctx context.Context, name string) error {
			_, err := c.Mutex(name).TryLock(ctx)
			if _, held := errors.AsType[*sdk.HeldError](err); held {
				return nil
			}
			return errors.Join(errNotRefused, err)
		},
		read: func(ctx context.Context, name string) error {
			_, err := c.Queue(ctx, name)
			return err
		},
		close: func() { _ = c.Close(ctx) },
	}, nil
}

func connectEtcd(ctx context.Context, addresses []string) (*zoneClient, error) {
	c, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: addresses, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(c, concurrency.WithTTL(etcdTTL))
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &zoneClient{
		mutex: func(name string) mutex { return concurrency.NewMutex(session, name) },
		take:  func(ctx context.Context, name string) error { return concurrency.NewMutex(session, name).TryLock(ctx) },
		try: func(ctx context.Context, name string) error {
			if err := concurrency.NewMutex(session, name).TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
				return errors.Join(errNotRefused, err)
			}
			return nil
		},
		read: func(ctx context.Context, name string) error {
			_, err := c.Get(ctx, name+"/", clientv3.WithPrefix())
			return err
		},
		close: func() { _, _ = session.Close(), c.Close() },
	}, nil
}

func connectZooKeeper(ctx context.Context, addresses []string) (*zoneClient, error) {
	ctx, cancel := context.WithCancel(ctx)
	c, _, err := zk.Connect(addresses, zkTimeout, zk.WithLogger(discardLogger{}), zk.WithHostProvider(&eagerHosts{ctx: ctx, list: addresses}))
	if err != nil {
		cancel()
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	acl := zk.WorldACL(zk.PermAll)
	return &zoneClient{
		mutex: func(name string) mutex { return newZKLock(c, name) },
		take: func(_ context.Context, name string) error { // the recipe would first create a directory
			_, err := c.Create("/"+name, nil, zk.FlagEphemeral, acl)
			return err
		},
		try: func(_ context.Context, name string) error { // Curator's steps; go-zookeeper has no such call
			path, err := c.CreateProtectedEphemeralSequential("/"+name+"/lock-", nil, acl)
			if err != nil {
				return err
			}
			_, _, err = c.Children("/" + name)
			return errors.Join(err, c.Delete(path, -1))
		},
		close: func() {
			c.Close()
			cancel()
		},
	}, nil
}

// zkRedial replaces go-zookeeper's second between rounds of connection attempts, so that a pause is that of the servers.
const zkRedial = 10 * time.Millisecond

// eagerHosts is a zk.HostProvider that tries its list in order, until ctx ends.
type eagerHosts struct {
	ctx      context.Context
	list     []string
	attempts int
}

func (h *eagerHosts) Init([]string) error { return nil }
func (h *eagerHosts) Len() int            { return len(h.list) }
func (h *eagerHosts) Connected()          {}

// Next implements zk.HostProvider. The client notices that it is closed only if pause is set.
func (h *eagerHosts) Next() (address string, pause bool) {
	address = h.list[h.attempts%len(h.list)]
	h.attempts++
	return address, h.attempts > 1 && sleep(h.ctx, zkRedial) != nil
}

// clockDrift is the factor by which docs/programs/http-api.md shortens a client's safe time.
const clockDrift = 0.999

// A waitingRESTMutex waits for a lock with a one-shot session, by the rules of docs/programs/http-api.md.
type waitingRESTMutex struct {
	conn    *restConn
	path    string
	session string
}

// Lock implements mutex.
func (m *waitingRESTMutex) Lock(ctx context.Context) error {
	var grant struct {
		Session       string
		TTL           float64 `json:"ttl_ms"`
		DeadlineAfter float64 `json:"deadline_after_ms"` // 0 from a member that does not send it
	}
	sent := time.Now()
	if err := m.conn.call(ctx, http.MethodPost, m.path+"/acquire", fmt.Sprintf(`{"wait":%q}`, startTimeout), &grant); err != nil {
		return err
	}
	m.session = grant.Session
	if remains := clockDrift*grant.DeadlineAfter - milliseconds(time.Since(sent)); remains < grant.TTL/3 {
		return m.conn.call(ctx, http.MethodPost, m.path+"/keepalive?session="+m.session, "", nil)
	}
	return nil
}

// Unlock implements mutex.
func (m *waitingRESTMutex) Unlock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, m.path+"/release?session="+m.session, "", nil)
}
