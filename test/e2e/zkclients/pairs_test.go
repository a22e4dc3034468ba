//go:build linux

package zkclients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// A pairRecipe is one side of a pair in TestEveryPairOfRecipes.
type pairRecipe struct{ library, name string }

func (r pairRecipe) reads() bool { return r.name == "read" || r.name == "ReadLock" }

// holdsBeside reports whether r gets a lock that first holds: both read, or they ignore each other on ZooKeeper too.
func (r pairRecipe) holdsBeside(first pairRecipe) bool {
	family := strings.NewReplacer("read", "write").Replace
	return r.reads() && first.reads() ||
		r.library == "Curator" && first.library == "Curator" && family(r.name) != family(first.name) ||
		r == pairRecipe{"kazoo", "Lock"} && first.name == "ReadLock"
}

// A pairClient holds a lock or waits for it.
type pairClient struct{ waitHeld, checkWaiting, release func(*testing.T) }

// pairClients starts the clients of all libraries.
type pairClients struct {
	cluster *clustertest.Cluster
	rest    nativeClient
}

func (p pairClients) start(ctx context.Context, t *testing.T, r pairRecipe, name string) pairClient {
	t.Helper()
	switch r.library {
	case "REST":
		requests := map[string]request{"read": {mode: "read"}, "write": {mode: "write"}, "compat=latch": {value: "v", compat: "latch"}}
		c := startRequest(ctx, t, p.rest, name, requests[r.name])
		return pairClient{func(t *testing.T) { c.wait(t) }, c.checkWaiting, func(t *testing.T) { release(ctx, t, c.hold) }}
	case "go-zookeeper":
		c := startGoLock(dial(t, p.cluster.Members[0]), "/"+name)
		return pairClient{c.wait, c.checkWaiting, c.release}
	}
	recipe, held, released := curator(r.name), "held", "released"
	if r.library == "kazoo" {
		recipe = kazoo(r.name)
	} else if r.name == "latch" {
		held, released = "leads", "gone"
	}
	c := startClient(t, p.cluster, recipe, "/"+name)
	return pairClient{func(t *testing.T) { c.expect(t, held) }, c.checkWaiting, func(t *testing.T) {
		c.send(t, "release")
		c.expect(t, released)
	}}
}

// TestEveryPairOfRecipes lets each recipe ask for a lock that each other recipe holds, with default arguments. The second
// client must wait, also through a restart of all members, and must get the lock after the release.
func TestEveryPairOfRecipes(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{Flags: []string{
		"--zookeeper-max-client-cnxns=0", "--zookeeper-4lw-whitelist=wchp",
		"--zookeeper-min-session-timeout=2m", "--zookeeper-max-session-timeout=2m",
	}})
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	native := newNativeClients(t, cluster, newRESTClient)
	clients := pairClients{cluster, native.next()}
	recipes := []pairRecipe{
		{"REST", "mutex"},
		{"REST", "read"},
		{"REST", "write"},
		{"REST", "compat=latch"},
		{"kazoo", "Lock"},
		{"kazoo", "ReadLock"},
		{"kazoo", "WriteLock"},
		{"Curator", "mutex"},
		{"Curator", "read"},
		{"Curator", "write"},
		{"Curator", "latch"},
		{"go-zookeeper", "Lock"},
	}
	type pair struct {
		name          string
		recipes       [2]pairRecipe
		first, second pairClient
	}
	var pairs []*pair
	for _, a := range recipes {
		for _, b := range recipes {
			if name := fmt.Sprintf("%s-%s.%s-%s", a.library, a.name, b.library, b.name); a.library != "REST" || b.library != "REST" {
				pairs = append(pairs, &pair{name: name, recipes: [2]pairRecipe{a, b}, first: clients.start(ctx, t, a, name)})
			}
		}
	}
	// each runs a step for all pairs, and names the pair at which it fails.
	each := func(step func(p *pair)) {
		for _, p := range pairs {
			func() {
				defer func() {
					if t.Failed() {
						t.Fatalf("the pair is %s", p.name)
					}
				}()
				step(p)
			}()
		}
	}
	each(func(p *pair) {
		p.first.waitHeld(t)
		p.second = clients.start(ctx, t, p.recipes[1], p.name)
	})
	each(func(p *pair) {
		native.waitQueue(ctx, t, p.name, 2)
		if p.recipes[1].holdsBeside(p.recipes[0]) {
			p.second.waitHeld(t)
			p.second.release(t)
			p.first.release(t)
		}
	})
	pairs = slices.DeleteFunc(pairs, func(p *pair) bool { return p.recipes[1].holdsBeside(p.recipes[0]) })

	// A ZooKeeper client has decided to wait when it watches a child of the lock.
	checkAllWait := func() {
		watched := ""
		each(func(p *pair) {
			clustertest.Eventually(t, waitTimeout, "the second client waits", func() bool {
				p.second.checkWaiting(t)
				if p.recipes[1].library == "REST" || strings.Contains(watched, "/"+p.name+"/") {
					return true
				}
				for _, m := range cluster.Members {
					watched += zktest.FourLetterWord(m.ZooKeeper, "wchp")
				}
				return false
			})
		})
	}
	checkAllWait()
	cluster.KillAll(t)
	for _, m := range cluster.Members {
		m.Restart(t)
	}
	cluster.WaitReady(t, cluster.Members...)
	checkAllWait()
	each(func(p *pair) {
		if p.recipes[0].name == "latch" {
			p.first.waitHeld(t) // a latch gives up its leadership while it is disconnected
		}
		p.second.checkWaiting(t)
		p.first.release(t)
		p.second.waitHeld(t)
		p.second.release(t)
	})
}
