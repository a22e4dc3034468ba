//go:build linux

package zkclients

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestBarriers lets Curator and kazoo wait at barriers that native clients close and open, and the other way
// round.
func TestBarriers(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	native := allNativeClients(t, cluster)
	for name, recipe := range map[string]zkRecipe{"curator": curator("barrier"), "kazoo": kazoo("barrier")} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
			defer cancel()
			name := "barriers/" + name
			c := native.next()
			if err := c.closeBarrier(ctx, name); err != nil {
				t.Fatalf("close the barrier through %v: %v", c, err)
			}
			client := startClient(t, cluster, recipe, "/"+name)
			client.expect(t, "waits")
			client.checkWaiting(t)
			c = native.next()
			if err := c.openBarrier(ctx, name); err != nil {
				t.Fatalf("open the barrier through %v: %v", c, err)
			}
			client.expect(t, "passed")

			client.send(t, "set")
			client.expect(t, "set")
			var b struct {
				State string `json:"state"`
			}
			if err := native.rest.Do(ctx, http.MethodGet, "/v1/barriers/"+name+"?consistency=linearizable", nil, 0, &b); err != nil || b.State != "closed" {
				t.Fatalf("after the ZooKeeper client has set the barrier, its state is %q, %v; want closed", b.State, err)
			}
			passed := make(chan error, len(native.clients))
			for _, c := range native.clients {
				go func() { passed <- c.waitBarrier(ctx, name) }()
			}
			select {
			case err := <-passed:
				t.Fatalf("a wait at a closed barrier has ended: %v", err)
			default:
			}
			client.send(t, "remove")
			client.expect(t, "removed")
			for range native.clients {
				if err := <-passed; err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// TestDoubleBarriers lets two native clients and a ZooKeeper client enter and leave a double barrier of
// three. The ZooKeeper client is the first or the last to enter.
func TestDoubleBarriers(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	native := newNativeClients(t, cluster, newRESTClient, newSDKClient)
	for name, recipe := range map[string]zkRecipe{"curator": curator("double"), "kazoo": kazoo("double")} {
		for _, position := range []string{"first", "last"} {
			t.Run(name+" "+position, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
				defer cancel()
				path := "double/" + name + "/" + position
				participants := func() (n int) {
					t.Helper()
					var g struct {
						Total int `json:"total"`
					}
					if err := native.rest.Do(ctx, http.MethodGet, "/v1/double-barriers/"+path+"?consistency=linearizable", nil, 0, &g); err != nil {
						t.Fatal(err)
					}
					return g.Total
				}
				waitParticipants := func(n int) {
					t.Helper()
					clustertest.Eventually(t, waitTimeout, fmt.Sprint("there are ", n, " participants"), func() bool { return participants() == n })
				}
				var client *zkClient
				startZKClient := func() { client = startClient(t, cluster, recipe, "/"+path) }
				type entry struct {
					leave func(context.Context) error
					err   error
				}
				entered := make(chan entry, 2)
				enter := func() {
					c := native.nextAPI()
					go func() {
						leave, err := c.enterDoubleBarrier(ctx, path, 3)
						entered <- entry{leave, err}
					}()
				}
				if position == "first" {
					startZKClient()
					waitParticipants(1)
				}
				enter()
				if position == "first" {
					waitParticipants(2)
					client.checkWaiting(t)
				}
				enter()
				if position == "last" {
					waitParticipants(2)
					select {
					case e := <-entered:
						t.Fatalf("a client has entered with two of three participants: %v", e.err)
					default:
					}
					startZKClient()
				}
				client.expect(t, "entered")
				var inside []entry
				for range 2 {
					e := <-entered
					if e.err != nil {
						t.Fatal(e.err)
					}
					inside = append(inside, e)
				}
				left := make(chan error, 2)
				leave := func() {
					for _, e := range inside {
						go func() { left <- e.leave(ctx) }()
					}
				}
				if position == "first" {
					client.send(t, "leave")
					client.checkWaiting(t)
					leave()
				} else {
					leave()
					select {
					case err := <-left:
						t.Fatalf("a client has left before the others want to leave: %v", err)
					default:
					}
					client.send(t, "leave")
				}
				for range 2 {
					if err := <-left; err != nil {
						t.Error(err)
					}
				}
				client.expect(t, "left")
				if n := participants(); n != 0 {
					t.Errorf("%d participants remain", n)
				}
			})
		}
	}
}
