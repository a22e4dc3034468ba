package zkapi_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestOrderOfEvents watches and reads a znode repeatedly, while another client keeps changing it. Its numbers
// are those of the statements in zkapi/STATEMENTS.md.
func TestOrderOfEvents(t *testing.T) {
	emptyTree(t)
	const rounds = 500
	a, b := connect(t), connect(t)
	b.do(create("/order", 0), znode.OK)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				b.do(set("/order", fmt.Sprint(i)), znode.OK)
			}
		}
	}()
	defer func() { close(stop); <-stopped }()
	t.Run("85 86 an event comes after the reply that sets its watch, and before any reply with the change", func(t *testing.T) {
		watchedVersion := a.do(get(jute.OpGetData, "/order", true), znode.OK).Stat.Version
		watching := true
		for range rounds {
			r := a.do(get(jute.OpGetData, "/order", false), znode.OK)
			if events := len(a.events); events > 1 || events == 1 && !watching {
				t.Fatalf("85: events %v without a watch", a.eventList())
			} else if events == 1 {
				watching = false
			}
			if watching && r.Stat.Version > watchedVersion {
				t.Fatalf("86: a reply shows version %d, but the watch set at version %d has not triggered", r.Stat.Version, watchedVersion)
			}
			if !watching {
				r := a.do(get(jute.OpGetData, "/order", true), znode.OK)
				if len(a.events) > 0 {
					t.Fatalf("85: events %v before the reply that sets the watch", a.eventList())
				}
				watchedVersion, watching = r.Stat.Version, true
			}
		}
	})
}

// TestReadsBetweenWrites sends many requests before it reads a reply. Each read must see the writes before
// it, and none after it.
func TestReadsBetweenWrites(t *testing.T) {
	emptyTree(t)
	t.Parallel()
	const rounds, deep = 10, 20
	c := connect(t)
	for range rounds {
		for range deep {
			for _, o := range []jute.Operation{
				create("/between", 0), set("/between", "x"), get(jute.OpGetData, "/between", false),
				create("/between/c", 0), get(jute.OpGetChildren, "/between", false), remove("/between/c"),
				remove("/between"), get(jute.OpExists, "/between", false),
			} {
				c.send(jute.Request{Operation: o})
			}
		}
		for range deep {
			c.nextReply(jute.OpCreate2)
			c.nextReply(jute.OpSetData)
			if r := c.nextReply(jute.OpGetData); string(r.Data) != "x" {
				t.Fatalf("getData between set and delete returned %+v", r)
			}
			c.nextReply(jute.OpCreate2)
			if r := c.nextReply(jute.OpGetChildren); len(r.Children) != 1 {
				t.Fatalf("getChildren between create and delete of the child returned %+v", r)
			}
			for range 2 {
				if r := c.nextReply(jute.OpDelete); r.Code != znode.OK {
					t.Fatalf("delete returned %+v", r)
				}
			}
			if r := c.nextReply(jute.OpExists); r.Code != znode.ErrNoNode {
				t.Fatalf("exists between delete and create returned %+v", r)
			}
		}
	}
}

// TestReadsBeforeRelatedDeletes reads an alias of a queue entry, or a permit, and at once deletes the entry, or
// another permit of the grant. That deletes both znodes, but only after the read.
func TestReadsBeforeRelatedDeletes(t *testing.T) {
	emptyTree(t)
	c := connect(t)
	c.do(create("/related", 0), znode.OK)
	c.do(create("/related/leases", 0), znode.OK)
	for name, paths := range map[string][2]string{
		"alias":  {"/related/_c_01234567-89ab-cdef-0123-456789abcdef-lock-0000000000", "/related/k0123456789abcdef0123456789abcdef__lock__0000000001"},
		"permit": {"/related/leases/_c_01234567-89ab-cdef-0123-456789abcdef-lease-0000000000", "/related/leases/_c_01234567-89ab-cdef-0123-456789abcdef-lease-0000000001"},
	} {
		t.Run(name, func(t *testing.T) {
			c := connect(t)
			for range 20 {
				c.send(jute.Request{Operation: set("/related", "x")}) // while this is committed, the other writes wait for one batch
				c.send(jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{
					create(paths[0], jute.FlagEphemeral), create(paths[1], jute.FlagEphemeral),
				}})
				c.send(jute.Request{Operation: get(jute.OpExists, paths[1], false)})
				c.send(jute.Request{Operation: remove(paths[0])})
				c.nextReply(jute.OpSetData)
				c.nextReply(jute.OpMulti)
				if r := c.nextReply(jute.OpExists); r.Code != znode.OK {
					t.Fatalf("exists before the delete returned %v", r.Code)
				}
				c.nextReply(jute.OpDelete)
				c.do(get(jute.OpExists, paths[1], false), znode.ErrNoNode)
			}
		})
	}
}
