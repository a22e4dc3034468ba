//go:build linux

package conformance

import (
	"io"
	"log"
	"net/http"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func readHolders(s *scene, c client) {
	d := s.start(c, longTTL)
	holdersOf := func(l command) *call { return d.send(command{Do: "holders", Name: l.Name}) }
	wantHolders := func(read *call, n int) {
		s.t.Helper()
		got := read.done().Holders
		var want []reported
		for _, holder := range s.queue(read.command).holders {
			want = append(want, reported{Token: holder.Token, Owner: holder.Owner})
		}
		if !slices.Equal(got, want) || len(got) != n {
			s.t.Fatalf("%s reports the holders %+v, want these %d: %+v", c.name, got, n, want)
		}
	}
	wantLeader := func(e command, want reported) {
		s.t.Helper()
		if got := d.send(command{Do: "leader", Name: e.Name}).done().Leader; got != want {
			s.t.Fatalf("%s reports the leader %+v, want %+v", c.name, got, want)
		}
	}

	// Each read follows a change at once, so a cache or a stale read would show.
	l := lock()
	wantHolders(holdersOf(l), 0)
	first, second := s.rival(l), s.rival(l)
	wantHolders(holdersOf(l), 1)
	first.release()
	wantHolders(holdersOf(l), 1)
	answered := d.proxy.trap(answerTo(frames(wire.Queue)))
	read := holdersOf(l)
	answered()
	second.release()
	d.proxy.cut()
	wantHolders(read, 0)

	l.Shared = true
	d.hold(l)
	l.Owner = "Zoë's host"
	d.hold(l)
	s.rival(l)
	wantHolders(holdersOf(l), 2)

	l = lock()
	conn, _, err := zk.Connect([]string{s.cluster.Members[0].ZooKeeper}, time.Minute, zk.WithLogger(log.New(io.Discard, "", 0)))
	s.require(err)
	defer conn.Close()
	s.require(zk.NewLock(conn, "/"+l.Name, zk.WorldACL(zk.PermAll)).Lock())
	wantHolders(holdersOf(l), 1)

	e := election()
	e.Owner = "host-7"
	wantLeader(e, reported{})
	k := d.hold(e)
	next := s.rival(e)
	wantLeader(e, reported{Token: k.token, Owner: e.Owner, Value: e.Value})
	k.release()
	wantLeader(e, reported{Token: next.held(), Owner: rivalOwner})
	next.release()
	wantLeader(e, reported{})

	holdersOf(command{Name: "invalid//name"}).fails("other")
}

func observation(e command) command { return command{Do: "observe", Name: e.Name} }

// sees waits until an observer reports this state. On a loaded machine, the leader can be unknown at any time, so
// "unknown" and a return to the last state may come first. No event may repeat the one before it.
func (k *call) sees(state string, leader reported) {
	k.t.Helper()
	for {
		e := k.next("leadership")
		now := leadership{e.State, e.Leader}
		if now == k.latest {
			k.t.Fatalf("%s reports %s twice", k.driver.name, e)
		}
		k.latest = now
		switch {
		case now == leadership{state, leader}:
			if state != "unknown" {
				k.confirmed = now
			}
			return
		case now != k.confirmed && now != leadership{state: "unknown"}:
			k.t.Fatalf("%s: got %s, want the state %s with %+v", k.driver.name, e, state, leader)
		}
	}
}

// A leadership is the state of an election, as an observer reports it.
type leadership struct {
	state  string
	leader reported
}

// observer uses a client that has no session.
func observer(s *scene, c client) {
	const heartbeat = 1500 * time.Millisecond // at which a member repeats the state
	d, e := s.start(c, longTTL), election()
	pushes := frames(wire.Leadership)
	latestPush := func() *packet {
		all := d.proxy.seen(pushes)
		return all[len(all)-1]
	}
	k := d.send(observation(e))
	k.sees("none", reported{})
	first, second, third := s.rival(e), s.rival(e), s.rival(e)
	leader := reported{Token: first.held(), Owner: rivalOwner}
	k.sees("known", leader)
	clustertest.Sleep(s.t, heartbeat+settle)
	leader.Value = "192.0.2.8:8080"
	proclaim := map[string]any{"session": first.Session, "token": leader.Token, "value": leader.Value}
	s.request(http.MethodPost, "/v1/elections/"+e.Name+"/proclaim", proclaim, new(struct{}))
	k.sees("known", leader)
	outdated := latestPush()

	d.trace.add("the leader changes while the client is cut off")
	reconnect := d.proxy.disconnect()
	k.sees("unknown", reported{})
	first.release()
	leader = reported{Token: second.held(), Owner: rivalOwner}
	reconnect()
	k.sees("known", leader)

	d.trace.add("the next member lags behind")
	remove := d.proxy.filter(func(p *packet) bool {
		if id := p.ID; pushes(p) {
			p.Frame = outdated.Frame
			p.ID = id
		}
		return false
	})
	cut := latestPush().link
	d.proxy.cut()
	s.eventually("the client has the outdated state", func() bool { return latestPush().link != cut })
	k.sees("unknown", reported{})
	clustertest.Sleep(s.t, settle)
	remove()
	k.sees("known", leader)

	d.trace.add("the member becomes silent")
	silent := latestPush().link.member
	remove = d.proxy.filter(pushes)
	d.proxy.filter(func(p *packet) bool { return p.link.member == silent })
	k.sees("unknown", reported{})
	second.release()
	leader = reported{Token: third.held(), Owner: rivalOwner}
	remove()
	k.sees("known", leader)
	third.release()
	k.sees("none", reported{})

	last := latestPush()
	k.release()
	for k.next("leadership", "done").Event != "done" {
	}
	s.eventually("the client has unsubscribed", func() bool {
		return last.link.ended.Load() || len(d.proxy.seen(func(p *packet) bool { return p.Kind == wire.Unsubscribe && p.Target == last.ID })) > 0
	})

	k = d.send(observation(e))
	k.sees("none", reported{})
	d.send(command{Do: "close"}).done()
	for k.next("leadership", "done", "error").Event == "leadership" {
	}
}
