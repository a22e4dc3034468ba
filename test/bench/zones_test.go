package main

import (
	"errors"
	"io"
	"net"
	"regexp"
	"syscall"
	"testing"
	"time"
)

func TestZonesDelaysEachSystem(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "zones", "0.02", "-round-trips", "20ms")
	const cell = ` \**#\** / \**#\** ms \(\S+ / \S+\) \|` // a figure may be bold
	for i, ms := range checkFigures(t, report, rowAcquire+` \| 1 / 2 \|`+cell+cell+cell) {
		if floor := 20 * float64(1+i%2); ms < floor {
			t.Errorf("an acquire took %g ms; want at least %g, or a link has no delay:\n%s", ms, floor, report)
		}
	}
	for _, row := range []string{rowLoad, rowLoadP99, rowHandOver, rowREST, rowTry, rowLockNear, rowLockAll, rowPause} {
		checkFigures(t, report, regexp.QuoteMeta(row)+` \|[^|]+\|`+cell)
	}
	checkFigures(t, report, `at these crashes \| \| \d+ of # \|`)
	checkRatio(t, report, "zones, 20ms: reads at a follower", "etcd")
	checkFigures(t, report, `pause at a follower \| # \| # by ZooKeeper \| # \|`)
}

func TestLinkDelaysACrashAndThenRefuses(t *testing.T) {
	const roundTrip = 40 * time.Millisecond
	p, err := freePorts()
	if err != nil {
		t.Fatal(err)
	}
	server, err := net.Listen("tcp", hostPort(nearHost, p.Peer))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	var n network
	n.setRoundTrip(roundTrip)
	l, err := n.openLink(t.Context(), true, p.Peer)
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()

	begin := time.Now()
	client, err := net.Dial("tcp", hostPort(farHost, p.Peer))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn, err := server.Accept()
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(conn, "call "+nearHost)
	conn.Close()
	server.Close()
	text, err := io.ReadAll(client)
	if took := time.Since(begin); string(text) != "call "+farHost || err != nil || took < roundTrip*3/2 {
		t.Errorf("read %q, %v after %v; want the far address, after a handshake and half a round trip", text, err, took)
	}

	begin = time.Now()
	l.close()
	_, err = net.Dial("tcp", hostPort(farHost, p.Peer))
	if took := time.Since(begin); !errors.Is(err, syscall.ECONNREFUSED) || took < roundTrip*3/2 {
		t.Errorf("Dial = %v after %v; want a refusal, no sooner than on a real network", err, took)
	}
}
