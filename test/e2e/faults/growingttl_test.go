//go:build linux

package faults

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The TTLs of the holder in TestHolderWithGrowingPausesKeepsItsLock.
const (
	growingTTL = 10 * time.Second
	grownTTL   = 4 * growingTTL
)

// TestHolderWithGrowingPausesKeepsItsLock pauses the process of a lock's holder twice, each time until only a quarter
// of its TTL is left. The second pause is longer than the first TTL. Each time the holder asks for a longer TTL, and
// the leader is killed just before that request is sent. The holder must keep its lock, for which another client waits.
func TestHolderWithGrowingPausesKeepsItsLock(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 3, clustertest.Options{})
	holder := startChild(t, c.Endpoints(), "TestGrowingTTLChild")
	var token sdk.Token
	holder.Scan(t, "holds %d", &token)

	rival := dial(t, c.Endpoints()).Mutex("growing")
	type grant struct {
		hold *sdk.Hold
		err  error
	}
	granted := make(chan grant, 1)
	go func() { // ends when Lock returns, at the latest when the client is closed
		hold, err := rival.Lock(t.Context())
		granted <- grant{hold, err}
	}()
	for ttl := growingTTL; ttl < grownTTL; ttl *= 2 {
		var resume int64
		holder.Scan(t, "stops until %d", &resume)
		clustertest.Sleep(t, time.Until(time.Unix(0, resume)))
		holder.Signal(t, syscall.SIGCONT)
		holder.Scan(t, "asks for a longer TTL")
		leader := c.WaitLeader(t)
		leader.Kill(t)
		holder.Send(t, "go on")
		var got time.Duration
		holder.Scan(t, "got a TTL of %d", &got)
		t.Logf("after a pause, and the death of the leader %s, the TTL grew from %v to %v", leader.Name, ttl, got)
		if got != 2*ttl {
			t.Fatalf("the TTL is %v; want %v", got, 2*ttl)
		}
		leader.Restart(t)
		c.WaitReady(t, leader)
		holder.Send(t, "go on")
	}
	holder.Scan(t, "still holds")
	select {
	case g := <-granted:
		t.Fatalf("another client got the lock while its holder still had it: %+v", g)
	default:
	}
	holder.Release(t)
	holder.Wait(t)
	g := <-granted
	if g.err != nil {
		t.Fatal(g.err)
	}
	if g.hold.Token() <= token {
		t.Errorf("token %d was given after %d", g.hold.Token(), token)
	}
}

// TestGrowingTTLChild is a helper process and no test of its own. It holds a lock and pauses itself. Before it asks for
// a longer TTL, it waits for its parent.
func TestGrowingTTLChild(t *testing.T) {
	parent := bufio.NewScanner(os.Stdin)
	var armed atomic.Bool
	transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return hookedConn{conn, func(message []byte) {
			if asksForLongerTTL(message) && armed.CompareAndSwap(true, false) {
				childtest.SendToParent("asks for a longer TTL")
				parent.Scan()
			}
		}}, nil
	}}
	client := childClient(t, sdk.WithTTL(growingTTL), sdk.WithTTLMax(grownTTL), sdk.WithHTTPClient(&http.Client{Transport: transport}))
	hold, err := client.Mutex("growing").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	childtest.SendToParent("holds %d", hold.Token())
	for ttl := growingTTL; ttl < grownTTL; ttl *= 2 {
		renewed := waitRenewal(t, hold)
		armed.Store(true)
		childtest.SendToParent("stops until %d", renewed.Add(-ttl/4).UnixNano())
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		clustertest.Eventually(t, clustertest.WaitTimeout, "the TTL grows", func() bool { return hold.Err() != nil || hold.Session().TTL() > ttl })
		if err := hold.Err(); err != nil {
			t.Fatal(err)
		}
		childtest.SendToParent("got a TTL of %d", hold.Session().TTL())
		parent.Scan()
	}
	if err := hold.Err(); err != nil {
		t.Fatal(err)
	}
	childtest.SendToParent("still holds")
	childtest.WaitForParent()
	if err := hold.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
}

// waitRenewal waits until a keepalive is answered, and returns the new deadline.
func waitRenewal(t *testing.T, hold *sdk.Hold) (deadline time.Time) {
	t.Helper()
	before := hold.Deadline()
	clustertest.Eventually(t, clustertest.WaitTimeout, "a keepalive is answered", func() bool {
		deadline = hold.Deadline()
		return deadline.Sub(before) > time.Second // the wall clock is not exact
	})
	return deadline
}

// A hookedConn calls beforeWrite with each message before it is written.
type hookedConn struct {
	net.Conn
	beforeWrite func([]byte)
}

func (c hookedConn) Write(b []byte) (int, error) {
	c.beforeWrite(b)
	return c.Conn.Write(b)
}

// asksForLongerTTL reports whether a short WebSocket message of a client asks for a longer TTL.
func asksForLongerTTL(message []byte) bool {
	const binary, maskAndLength, header = 0x82, 0x80 + 125, 6 // the header ends with the mask
	if len(message) < header || message[0] != binary || message[1] > maskAndLength {
		return false
	}
	mask, payload := message[2:header], bytes.Clone(message[header:])
	for i := range payload {
		payload[i] ^= mask[i%len(mask)]
	}
	var f wire.Frame
	for d := wire.NewDecoder(payload); d.Next(&f) == nil; {
		if f.Kind == wire.Touch && f.TTLMS > 0 {
			return true
		}
	}
	return false
}
