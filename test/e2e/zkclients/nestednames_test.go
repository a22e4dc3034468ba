//go:build linux

package zkclients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestNestedNamesAreIndependent uses each recipe at a name together with each recipe below that name, for each pair
// of the protocols REST, stream (the SDK) and ZooKeeper.
func TestNestedNamesAreIndependent(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--zookeeper-container-check-interval", "1s"}})
	overREST, overSDK := newRecipeClients(t, cluster)
	if _, err := overREST.conn.Create("/matrix", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	protocols := []struct {
		name    string
		clients *recipeClients
		recipes []recipe
	}{
		{"REST", overREST, lockkeeperRecipes},
		{"SDK", overSDK, lockkeeperRecipes},
		{"ZooKeeper", overSDK, zooKeeperRecipes}, // the SDK only checks whether a name is in use
	}
	for u, upper := range protocols {
		for l, lower := range protocols {
			t.Run(upper.name+" above "+lower.name, func(t *testing.T) {
				for i, above := range upper.recipes {
					t.Run(above.name, func(t *testing.T) {
						t.Parallel()
						for j, below := range lower.recipes {
							name := fmt.Sprintf("matrix/%s-%s-%d-%d", upper.name, lower.name, i, j)
							pairs := []nestedPair{
								{above, below, name + "-above", "b", "above"},
								{above, below, name + "-queue-below", queueLikeName, "below"},
								{above, below, name + "-below", "b", "below"},
								{above, below, name + "-queue-above", queueLikeName, "above"},
							}
							if !above.zooKeeper || !below.zooKeeper {
								// To save time, run half of the cases. The same recipes run the other half when
								// one of them changes between REST and the SDK.
								half := (i + j + u + l) % 2
								pairs = pairs[2*half : 2*half+2]
							}
							for _, pair := range pairs {
								pair.check(t, upper.clients, lower.clients)
							}
						}
					})
				}
			})
		}
	}
	// The pairs above only imitate the znodes of Curator and kazoo. Here the libraries read the children themselves.
	for name, mutex := range map[string]zkRecipe{"Curator": curator("mutex"), "kazoo": kazoo("Lock")} {
		t.Run(name+" acquires a lock above all recipes", func(t *testing.T) {
			for i, below := range slices.Concat(lockkeeperRecipes, zooKeeperRecipes) {
				if _, err := below.use(t.Context(), overSDK, fmt.Sprintf("matrix/%s/b%d", name, i)); err != nil {
					t.Fatalf("%s: %v", below.name, err)
				}
			}
			client := startClient(t, cluster, mutex, "/matrix/"+name)
			client.expect(t, "held")
			client.release(t)
		})
	}
}

// queueLikeName is a name that ZooKeeper clients take for a waiter's znode.
const queueLikeName = "x-lock-0000000001"

// A nestedPair has one recipe at name and one at name/last.
type nestedPair struct {
	above, below recipe
	name, last   string
	first        string // the level that is used first: above or below
}

// check uses and ends both recipes in several orders. Neither may affect the other, except as ZooKeeper's own
// recipes do.
func (p *nestedPair) check(t *testing.T, clientsAbove, clientsBelow *recipeClients) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	description := fmt.Sprintf("%s at a, %s at a/%s, first %s", p.above.name, p.below.name, p.last, p.first)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", description, err)
		}
	}
	nested := p.name + "/" + p.last
	names := map[string]string{"above": p.name, "below": nested}
	recipes := map[string]recipe{"above": p.above, "below": p.below}
	clients := map[string]*recipeClients{"above": clientsAbove, "below": clientsBelow}
	use := func(level string) (func(context.Context) error, error) {
		return recipes[level].use(ctx, clients[level], names[level])
	}
	checkInUse := func(level string, want bool) {
		t.Helper()
		if got, err := recipes[level].inUse(ctx, clients[level], names[level]); err != nil || got != want {
			t.Fatalf("%s: the recipe %s is in use: %t, %v; want %t", description, level, got, err, want)
		}
	}
	first, second := p.first, map[string]string{"above": "below", "below": "above"}[p.first]
	queueLike := p.last == queueLikeName
	if queueLike && first == "below" && errors.Is(p.above.errWithChildren, strconv.ErrSyntax) {
		return // go-zookeeper takes the name for a waiter, and waits for ever if its own number is higher
	}
	// A ZooKeeper client creates such a name as a container first. Barriers and data create their own znode.
	createsName := queueLike && p.below.zooKeeper && !p.below.isZnode
	createNameIfFirst := func(level string) {
		t.Helper()
		if createsName && first == level {
			_, err := container.create(clientsBelow.conn, "/"+nested, "", 0)
			must(err)
		}
	}

	createNameIfFirst("below")
	endFirst, err := use(first)
	must(err)
	createNameIfFirst("above")
	if first == "below" && p.above.isZnode && p.below.persistentParents && !createsName {
		// The persistent parent is a closed barrier and an empty value, until a client of Lockkeeper deletes it.
		if closed, err := lockkeeperBarrier.inUse(ctx, clientsAbove, p.name); err != nil || !closed {
			t.Fatalf("%s: the persistent parent closes the barrier: %t, %v; want true", description, closed, err)
		}
		must(clientsAbove.user.openBarrier(ctx, p.name))
	}
	checkInUse(first, true)
	checkInUse(second, false)
	endSecond, err := use(second)
	if first == "below" && p.above.errWithChildren != nil {
		if !errors.Is(err, p.above.errWithChildren) {
			t.Fatalf("%s: the recipe above returns %v; want %v, as on ZooKeeper", description, err, p.above.errWithChildren)
		}
		checkInUse("below", true)
		must(endFirst(ctx))
		return
	}
	must(err)
	checkInUse("above", true)
	checkInUse("below", true)
	must(endFirst(ctx))
	checkInUse(first, false)
	checkInUse(second, true)
	if p.above.errWithChildren != nil { // the recipe above cannot be used again
		must(endSecond(ctx))
		checkInUse("below", false)
		return
	}
	endFirst, err = use(first)
	must(err)
	must(endSecond(ctx))
	checkInUse(second, false)
	checkInUse(first, true)
	must(endFirst(ctx))
}

// TestPartsOfSemaphoresAndDoubleBarriers uses the names below a semaphore or a double barrier at which these
// keep their own znodes: leases, limit and locks, or ready. A recipe at such a name works or is rejected, but
// breaks nothing.
func TestPartsOfSemaphoresAndDoubleBarriers(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	overREST, overSDK := newRecipeClients(t, cluster)
	t.Run("REST", func(t *testing.T) { testParts(t, overREST, "rest") })
	t.Run("SDK", func(t *testing.T) { testParts(t, overSDK, "sdk") })
}

// testParts uses names below dir.
func testParts(t *testing.T, clients *recipeClients, dir string) {
	lock, semaphore, barrier, doubleBarrier, value := lockkeeperLock, lockkeeperSemaphore, lockkeeperBarrier, lockkeeperDoubleBarrier, lockkeeperValue
	for i, pair := range []nestedPair{
		{above: semaphore, below: lock, last: "limit"},
		{above: semaphore, below: lock, last: "leases"},
		{above: semaphore, below: semaphore, last: "limit"},
		{above: semaphore, below: barrier, last: "leases"},
		{above: doubleBarrier, below: lock, last: "ready"},
		{above: doubleBarrier, below: semaphore, last: "ready"},
	} {
		for _, pair.first = range []string{"above", "below"} {
			pair.name = fmt.Sprintf("%s/parts/%d-%s", dir, i, pair.first)
			pair.check(t, clients, clients)
		}
	}
	checkRejected := func(description string, err error) {
		t.Helper()
		if err == nil {
			t.Errorf("%s: the second is not rejected", description)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	for i, clash := range []struct {
		above, below recipe
		last         string
	}{
		{semaphore, lock, "locks"},
		{semaphore, barrier, "limit"},
		{semaphore, value, "limit"},
		{semaphore, doubleBarrier, "leases"},
		{doubleBarrier, barrier, "ready"},
		{doubleBarrier, value, "ready"},
	} {
		for _, first := range []string{"above", "below"} {
			name := fmt.Sprintf("%s/clash/%d-%s", dir, i, first)
			use, useOther := func() (func(context.Context) error, error) { return clash.above.use(ctx, clients, name) },
				func() (func(context.Context) error, error) { return clash.below.use(ctx, clients, name+"/"+clash.last) }
			if first == "below" {
				use, useOther = useOther, use
			}
			end, err := use()
			if err != nil {
				t.Fatal(err)
			}
			_, err = useOther()
			checkRejected(fmt.Sprintf("%s at a and %s at a/%s, first %s", clash.above.name, clash.below.name, clash.last, first), err)
			if err := end(ctx); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestKazooFindsItsDirectoryAgain checks that the directory of a kazoo Lock is not deleted while it is empty.
// kazoo checks only once whether the directory exists.
func TestKazooFindsItsDirectoryAgain(t *testing.T) {
	t.Parallel()
	needKazoo(t)
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--zookeeper-container-check-interval", "100ms"}})
	conn := dial(t, cluster.Members[0])
	rest := cluster.Client(clustertest.ClientOptions{})
	ctx := t.Context()
	acquire := func(name string) (release func()) {
		t.Helper()
		h, err := rest.Acquire(ctx, name, clustertest.Acquire{TTL: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		return func() {
			t.Helper()
			if _, err := rest.Release(ctx, name, h.Session, h.Token); err != nil {
				t.Fatal(err)
			}
		}
	}
	waitDeleted := func(directory string) {
		t.Helper()
		clustertest.Eventually(t, waitTimeout, "the empty directory "+directory+" is deleted", func() bool {
			exists, _, err := conn.Exists(directory)
			return err == nil && !exists
		})
	}
	release := acquire("again") // creates the directory
	client := startClient(t, cluster, kazoo("lock-again"), "/again")
	waitWaiters(ctx, t, rest, "again", 1)
	release()
	for range 3 {
		client.expect(t, "held")
		client.send(t, "release")
		client.expect(t, "released")
		// The lock named "marker" is released after the client's lock. Once the empty znode /marker is deleted,
		// the member has had the time to delete /again, too.
		acquire("marker")()
		waitDeleted("/marker")
		client.send(t, "acquire")
	}
	client.expect(t, "held")

	// A known limit: contenders() also checks the directory, but only reads. The member cannot tell these reads from
	// those of other clients, and to keep every directory that was read would close the barrier at its path.
	release = acquire("listed")
	client = startClient(t, cluster, kazoo("lock-after-contenders"), "/listed")
	client.expect(t, "listed")
	release()
	waitDeleted("/listed")
	for _, step := range []struct{ line, want string }{{"acquire", "NoNodeError"}, {"acquire", "NoNodeError"}, {"ensure_path", "held"}} {
		client.send(t, step.line)
		client.expect(t, step.want)
	}
}
