package stream_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A wait for several locks also counts against the limit on waits.
func TestWaitForSeveralLocksOutlastsTheRequestTimeout(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{RequestTimeout: time.Second, MaxWaiting: 1})
	a, s1 := dialWithSession(t, url)
	b, s2 := dialWithSession(t, url)
	one := a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "two"})
	_, answer := b.send(wire.Frame{Kind: wire.AcquireAll, Session: s2, Names: []string{"one", "two"}, WaitMS: -1})
	if w := b.waitPush(wire.Waiting); w.Name != "two" || w.Position != 1 || len(w.Contenders) != 1 || w.Contenders[0].Token != one.Token || w.Ticket == "" {
		t.Errorf("waiting: %+v", w)
	}
	select {
	case f := <-answer:
		t.Fatalf("answered while the lock was held: %+v", f)
	case <-time.After(3 * time.Second):
	}
	b.mustFail(wire.Frame{Kind: wire.AcquireAll, Session: s2, Names: []string{"three", "two"}, WaitMS: -1}, wire.CodeTooManyWaits)
	a.mustOK(wire.Frame{Kind: wire.Release, Session: s1, Name: "two", Token: one.Token})
	if f := b.await(answer); f.Kind != wire.OK || len(f.Contenders) != 2 {
		t.Errorf("several locks: %+v", f)
	}
}

// The client is notified of each lock that the request waits for, and the request counts as one wait.
func TestWaitForSeveralLocksReportsEachLock(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serve(t, m, stream.Limits{MaxWaiting: 1})
	a, s1 := dialWithSession(t, url)
	b, s2 := dialWithSession(t, url)
	names := []string{"one", "two", "three"}
	holds := map[string]wire.Frame{}
	for _, name := range names {
		holds[name] = a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: name})
	}
	id, answer := b.send(wire.Frame{Kind: wire.AcquireAll, Session: s2, Names: names, WaitMS: -1, Compat: "all"})
	for _, name := range []string{"one", "three", "two"} { // sorted by name
		if w := b.waitPush(wire.Waiting); w.ID != id || w.Name != name || w.Position != 1 || w.Contenders[0].Token != holds[name].Token {
			t.Errorf("waiting: %+v; want lock %s", w, name)
		}
		a.mustOK(wire.Frame{Kind: wire.Release, Session: s1, Name: name, Token: holds[name].Token})
	}
	if f := b.await(answer); f.Kind != wire.OK || len(f.Contenders) != 3 {
		t.Fatalf("several locks: %+v", f)
	}
	n := 0
	m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.EphemeralCount() })
	if n != 6 {
		t.Errorf("%d ephemeral znodes; want 6: two for each lock, because of compat=all", n)
	}
	a.mustOK(wire.Frame{Kind: wire.Acquire, Session: s1, Name: "four"})
	_, answer = b.send(wire.Frame{Kind: wire.Acquire, Session: s2, Name: "four", WaitMS: -1}) // the limit allows one wait again
	if w := b.waitPush(wire.Waiting); w.Position != 1 {
		t.Errorf("waiting: %+v", w)
	}
	a.mustOK(wire.Frame{Kind: wire.Release, Session: s1, Name: "four"})
	b.await(answer)
}
