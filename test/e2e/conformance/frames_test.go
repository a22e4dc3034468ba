//go:build linux

package conformance

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/defaults"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A member closes a stream whose message exceeds a limit of package wire, or its size. A client that repeats such a message
// never works again. Each limit that a client can reach has a case here. The others are MaxSessions, because a driver has
// one session, and those of the lists that only members send.

// oversizedRequests gives a client calls that no frame can carry. Each must fail alone, and name its limit.
func oversizedRequests(s *scene, c client) {
	d := s.start(c, longTTL)
	verify := d.witness()
	long, described := lock(), lock()
	long.Reason = strings.Repeat("x", 1<<20)
	described.Metadata = map[string]string{}
	for i := range wire.MaxPairs + 1 {
		described.Metadata[strconv.Itoa(i)] = ""
	}
	refuses := func(l command, limit int) {
		s.t.Helper()
		if e := d.send(l).fails("other"); !strings.Contains(e.Message, strconv.Itoa(limit)) {
			s.t.Errorf("%s: the error %q does not name the limit %d", c.name, e.Message, limit)
		}
		d.roundTrip()
		if len(d.proxy.seen(acquires(l))) > 0 {
			s.t.Errorf("%s has sent a request above the limit %d", c.name, limit)
		}
	}
	refuses(long, defaults.MaxStreamFrameBytes)
	refuses(manyLocks(wire.MaxNames+1), wire.MaxNames)
	if c.hasMetadata {
		refuses(described, wire.MaxPairs)
	}
	full := manyLocks(wire.MaxNames)
	d.send(full).fails("other") // the member's own limit is lower
	if len(d.proxy.seen(answerTo(acquires(full)))) == 0 {
		s.t.Errorf("%s has not sent a request that fits a frame", c.name)
	}
	verify()
}

// manyLocks returns a command for n new locks with short names.
func manyLocks(n int) command {
	l, prefix := command{Do: "lock_all"}, newName("l")
	for i := range n {
		l.Names = append(l.Names, fmt.Sprint(prefix, i))
	}
	l.Name = l.Names[0]
	return l
}

// oversizedBacklog lets requests wait for a connection. Each fits a message, but together they do not.
func oversizedBacklog(s *scene, c client) {
	d := s.start(c, longTTL)
	verify := d.witness()
	reconnect := d.proxy.disconnect()
	var calls []*call
	for range 4 {
		l := lock()
		l.Reason = strings.Repeat("x", defaults.MaxStreamFrameBytes/3)
		calls = append(calls, d.send(l))
	}
	clustertest.Sleep(s.t, settle)
	reconnect()
	for _, k := range calls {
		if e := k.fails("other"); !strings.Contains(e.Message, "reason") {
			s.t.Errorf("%s: got %s, want the member's error about the long reason", c.name, e)
		}
	}
	verify()
}

// oversizedKeepAlive gives each client more holds than a frame can list, at a member whose messages have room for all.
func oversizedKeepAlive(s *scene) {
	const perCall = 512
	flags := []string{"--max-stream-frame-bytes=1048576", fmt.Sprint("--max-lock-names=", perCall)}
	s = s.withOwnCluster(1, clustertest.Options{Flags: flags})
	full := answerTo(func(k *packet) bool { return k.Kind == wire.Touch && len(k.Holds) == wire.MaxHolds })
	eachClient(func(s *scene, c client) {
		d := s.start(c, 2*confirmTTL)
		verify := d.witness()
		for range wire.MaxHolds / perCall {
			d.hold(manyLocks(perCall))
		}
		d.proxy.await(s, "a keepalive is full", full)
		verify()
	})(s)
}
