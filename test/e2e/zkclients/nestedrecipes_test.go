//go:build linux

package zkclients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A recipe is a recipe of Lockkeeper or of a ZooKeeper client, as the tests of nested names use it.
type recipe struct {
	name string
	// use locks, closes, enters or writes the name. It returns an error if the name is in use.
	use useFunc
	// inUse reports whether another client of Lockkeeper sees the name in use.
	inUse func(ctx context.Context, clients *recipeClients, name string) (bool, error)

	zooKeeper         bool  // a ZooKeeper client uses the name
	isZnode           bool  // the name is in use while its znode exists, unless that is only a directory
	persistentParents bool  // use creates missing directories as persistent znodes
	errWithChildren   error // the error of use if names exist below the name; nil: use works
}

type useFunc func(ctx context.Context, clients *recipeClients, name string) (end func(context.Context) error, err error)

// recipeClients are the clients that recipes use.
type recipeClients struct {
	user, other apiClient // over one protocol, with different sessions
	rest        *clustertest.Client
	conn        *zk.Conn
}

// newRecipeClients returns clients that use Lockkeeper's recipes over REST, and clients that use them over the
// SDK.
func newRecipeClients(t *testing.T, cluster *clustertest.Cluster) (overREST, overSDK *recipeClients) {
	t.Helper()
	client, conn := cluster.Client(clustertest.ClientOptions{}), dial(t, cluster.Members[0])
	rest := &restClient{client, cluster.Endpoints()[0]}
	newSDK := func() *sdkClient {
		return &sdkClient{t, cluster, dialSDK(t.Context(), t, cluster.Endpoints()...)}
	}
	return &recipeClients{rest, rest, client, conn}, &recipeClients{newSDK(), newSDK(), client, conn}
}

// lockRecipe returns a recipe that is used with the request first. It is in use while the request second is
// rejected.
func lockRecipe(name string, first, second request) recipe {
	first.try, second.try = true, true
	return recipe{
		name: name,
		use: func(ctx context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
			h, err := clients.user.acquire(ctx, name, first)
			if err != nil {
				return nil, err
			}
			return h.release, nil
		},
		inUse: func(ctx context.Context, clients *recipeClients, name string) (bool, error) {
			h, err := clients.other.acquire(ctx, name, second)
			if errors.Is(err, errHeld) {
				return true, nil
			}
			if err != nil {
				return false, err
			}
			return false, h.release(ctx)
		},
	}
}

// getResource reads the REST resource of a name.
func getResource(ctx context.Context, clients *recipeClients, kind, name string, response any) error {
	return clients.rest.Do(ctx, http.MethodGet, "/v1/"+kind+"/"+name+"?consistency=linearizable", nil, 0, response)
}

// Lockkeeper's recipes.
var (
	lockkeeperLock      = lockRecipe("lock", request{}, request{})
	lockkeeperRWLock    = lockRecipe("read-write lock", request{mode: "read"}, request{mode: "write"})
	lockkeeperElection  = lockRecipe("election", request{value: "a"}, request{value: "b"})
	lockkeeperSemaphore = lockRecipe("semaphore", request{permits: 1, limit: 2}, request{permits: 2, limit: 2})
	lockkeeperBarrier   = recipe{
		name: "barrier", isZnode: true,
		use: func(ctx context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
			return func(ctx context.Context) error { return clients.user.openBarrier(ctx, name) }, clients.user.closeBarrier(ctx, name)
		},
		inUse: func(ctx context.Context, clients *recipeClients, name string) (bool, error) {
			var b struct {
				State string `json:"state"`
			}
			err := getResource(ctx, clients, "barriers", name, &b)
			return b.State == "closed", err
		},
	}
	lockkeeperDoubleBarrier = recipe{name: "double barrier", use: enterDoubleBarrier, inUse: inDoubleBarrier}
	lockkeeperValue         = recipe{
		name: "value", isZnode: true,
		use: func(ctx context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
			return func(ctx context.Context) error { return clients.user.remove(ctx, name) }, clients.user.put(ctx, name, "1", "", 0)
		},
		inUse: func(ctx context.Context, clients *recipeClients, name string) (bool, error) {
			err := getResource(ctx, clients, "data", name, new(int))
			if clustertest.ErrorCode(err) == "no_value" {
				return false, nil
			}
			return true, err
		},
	}
	lockkeeperRecipes = []recipe{
		lockkeeperLock, lockkeeperRWLock, lockkeeperElection, lockkeeperSemaphore, lockkeeperBarrier, lockkeeperDoubleBarrier, lockkeeperValue,
	}
)

// enterDoubleBarrier checks that a participant alone does not get in, and enters with two.
func enterDoubleBarrier(ctx context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
	body := map[string]any{"count": 2, "wait": "0s", "ttl": "2m"}
	if err := clients.rest.Do(ctx, http.MethodPost, "/v1/double-barriers/"+name+"/enter", body, 0, &struct{}{}); clustertest.ErrorCode(err) != "barrier_closed" {
		return nil, fmt.Errorf("enter as the only one of two: %w; want barrier_closed", err)
	}
	participants := []apiClient{clients.user, clients.other}
	leaves := make([]func(context.Context) error, len(participants))
	both := func(do func(i int) error) error {
		done := make(chan error, len(participants))
		for i := range participants {
			go func() { done <- do(i) }()
		}
		return errors.Join(<-done, <-done)
	}
	err := both(func(i int) (err error) {
		leaves[i], err = participants[i].enterDoubleBarrier(ctx, name, len(participants))
		return err
	})
	return func(ctx context.Context) error { return both(func(i int) error { return leaves[i](ctx) }) }, err
}

func inDoubleBarrier(ctx context.Context, clients *recipeClients, name string) (bool, error) {
	var g struct {
		Total int    `json:"total"`
		State string `json:"state"`
	}
	err := getResource(ctx, clients, "double-barriers", name, &g)
	if (g.Total > 0) != (g.State == "open") {
		err = errors.Join(err, fmt.Errorf("the state is %s with %d participants", g.State, g.Total))
	}
	return g.Total > 0, err
}

// A directoryKind is the kind of znode as which a ZooKeeper client creates missing directories.
type directoryKind int32

const (
	persistent directoryKind = 0                // go-zookeeper and kazoo
	container  directoryKind = zk.FlagContainer // Curator
)

// create creates a znode, and its directory if that is missing. It returns the znode's path.
func (k directoryKind) create(conn *zk.Conn, znode, data string, flags int32) (string, error) {
	for {
		create := conn.Create
		if flags == int32(container) {
			create = conn.CreateContainer
		}
		created, err := create(znode, []byte(data), flags, zk.WorldACL(zk.PermAll))
		if !errors.Is(err, zk.ErrNoNode) {
			return created, err
		}
		if _, err := k.create(conn, path.Dir(znode), "", int32(k)); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return "", err
		}
	}
}

// createEphemeral returns a function that uses a name as most recipes of ZooKeeper clients do: with a sequential
// ephemeral znode.
func createEphemeral(directories directoryKind, child string) useFunc {
	return func(_ context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
		created, err := directories.create(clients.conn, "/"+name+"/"+child, "a", zk.FlagEphemeral|zk.FlagSequence)
		return func(context.Context) error { return clients.conn.Delete(created, -1) }, err
	}
}

// createZnode returns a function that uses a name as ZooKeeper clients use barriers and data: with the znode at
// that path.
func createZnode(directories directoryKind, data string) useFunc {
	return func(_ context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
		created, err := directories.create(clients.conn, "/"+name, data, 0)
		return func(ctx context.Context) error {
			err := clients.conn.Delete(created, -1)
			if errors.Is(err, zk.ErrNotEmpty) { // only Lockkeeper's clients can open a barrier above other names
				return clients.user.openBarrier(ctx, name)
			}
			return err
		}, err
	}
}

const (
	curatorLock  = "_c_01234567-89ab-cdef-0123-456789abcdef-lock-"
	curatorLease = "_c_01234567-89ab-cdef-0123-456789abcdef-lease-"
	kazooLock    = "0123456789abcdef0123456789abcdef__lock__"
)

// zooKeeperRecipes are recipes of ZooKeeper clients. The znodes of Curator's and kazoo's are created with
// go-zookeeper, so they never wait. Curator's real mutex and LeaderSelector can wait for queueLikeName, as on ZooKeeper.
//
// go-zookeeper's Lock fails on a child without a sequence number. Barriers and data cannot create their znode if it
// exists as the parent of other names.
var zooKeeperRecipes = []recipe{
	zooKeeperRecipe("go-zookeeper's Lock", persistent, useGoZooKeeperLock, lockkeeperLock, strconv.ErrSyntax),
	zooKeeperRecipe("Curator's InterProcessMutex", container, createEphemeral(container, curatorLock), lockkeeperLock, nil),
	zooKeeperRecipe("Curator's LeaderSelector", container, createEphemeral(container, curatorLock), lockkeeperElection, nil),
	zooKeeperRecipe("Curator's InterProcessSemaphoreV2", container, useCuratorSemaphore, lockkeeperSemaphore, nil),
	zooKeeperRecipe("Curator's DistributedBarrier", container, createZnode(container, "192.0.2.1"), lockkeeperBarrier, zk.ErrNodeExists),
	zooKeeperRecipe("kazoo's Lock", persistent, createEphemeral(persistent, kazooLock), lockkeeperLock, nil),
	zooKeeperRecipe("kazoo's Election", persistent, createEphemeral(persistent, kazooLock), lockkeeperElection, nil),
	zooKeeperRecipe("kazoo's Barrier", persistent, createZnode(persistent, ""), lockkeeperBarrier, zk.ErrNodeExists),
	zooKeeperRecipe("a ZooKeeper client's data", persistent, createZnode(persistent, "1"), lockkeeperValue, zk.ErrNodeExists),
}

// zooKeeperRecipe returns a ZooKeeper client's recipe, which Lockkeeper's clients see as their recipe same.
func zooKeeperRecipe(name string, parents directoryKind, use useFunc, same recipe, errWithChildren error) recipe {
	return recipe{
		name: name, use: use, inUse: same.inUse,
		zooKeeper: true, isZnode: same.isZnode, persistentParents: parents == persistent, errWithChildren: errWithChildren,
	}
}

func useGoZooKeeperLock(_ context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
	l := zk.NewLock(clients.conn, "/"+name, zk.WorldACL(zk.PermAll))
	return func(context.Context) error { return l.Unlock() }, l.Lock()
}

// useCuratorSemaphore creates a lease while it holds the semaphore's mutex.
func useCuratorSemaphore(ctx context.Context, clients *recipeClients, name string) (func(context.Context) error, error) {
	unlock, err := createEphemeral(container, "locks/"+curatorLock)(ctx, clients, name)
	if err != nil {
		return nil, err
	}
	end, err := createEphemeral(container, "leases/"+curatorLease)(ctx, clients, name)
	return end, cmp.Or(err, unlock(ctx))
}
