//go:build linux

package operations

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A breakableDialer keeps a client's connections, so that a test can break them.
type breakableDialer struct {
	mu    sync.Mutex
	conns []net.Conn
}

func (d *breakableDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

// breakAll closes and forgets all connections.
func (d *breakableDialer) breakAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, conn := range d.conns {
		_ = conn.Close() // the client may have closed it already
	}
	d.conns = nil
}

// isIn reports whether a line of text ends with the local address of one of the connections.
func (d *breakableDialer) isIn(text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.conns, func(c net.Conn) bool { return strings.Contains(text, " "+c.LocalAddr().String()+"\n") })
}

func TestSessionShowsTheAddressOfItsLatestConnection(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	for name, lock := range map[string]func(*testing.T, *breakableDialer){
		"sdk": func(t *testing.T, d *breakableDialer) {
			client, err := sdk.Dial(t.Context(), []string{m.URL()}, sdk.WithTTL(time.Minute),
				sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: d.dial}}))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Close(context.Background()) })
			if _, err := client.Mutex("sdk").Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
		"zk": func(t *testing.T, d *breakableDialer) {
			conn, _, err := zk.Connect([]string{m.ZooKeeper}, 40*time.Second, zk.WithLogInfo(false),
				zk.WithDialer(func(network, address string, _ time.Duration) (net.Conn, error) {
					return d.dial(t.Context(), network, address)
				}))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(conn.Close)
			if err := zk.NewLock(conn, "/zk", zk.WorldACL(zk.PermAll)).Lock(); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var d breakableDialer
			lock(t, &d)
			if out := c.MustRun(t, "inspect", name); !d.isIn(out) {
				t.Fatalf("inspect lacks the address of the first connection:\n%s", out)
			}
			d.breakAll()
			poll.Require(t, 100*time.Millisecond, clustertest.WaitTimeout, "inspect shows the new connection's address", func() bool {
				return d.isIn(c.MustRun(t, "inspect", name)) // fails if the lock is lost
			})
		})
	}
}

func TestNoticesNameTheHostOfTheClient(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	acquire := func(name string, body map[string]any) clustertest.Hold {
		t.Helper()
		var h clustertest.Hold
		if err := client.Do(t.Context(), http.MethodPost, "/v1/locks/"+name+"/acquire", body, 0, &h); err != nil {
			t.Fatal(err)
		}
		return h
	}
	for range 8 { // the member learns the usual time of a hold
		h := acquire("long", map[string]any{"ttl": "1m"})
		if _, err := client.Release(t.Context(), "long", h.Session, h.Token); err != nil {
			t.Fatal(err)
		}
	}
	acquire("long", map[string]any{"ttl": "1h", "owner": "billing"})

	// Only a session that was renewed can be late. These are late for a third of their TTL, and their notices remain.
	const ttl = 21 * time.Second
	holds := []clustertest.Hold{
		acquire("label", map[string]any{"ttl": ttl.String(), "owner": "ann@a2:4711", "labels": map[string]string{"host": "a1"}}),
		acquire("owner", map[string]any{"ttl": ttl.String(), "owner": "ann@a2:4711"}),
		acquire("address", map[string]any{"ttl": ttl.String(), "owner": "billing"}),
	}
	clustertest.Sleep(t, ttl/2)
	for _, h := range holds {
		if _, err := client.KeepSessionAlive(t.Context(), h.Session); err != nil {
			t.Fatal(err)
		}
	}

	want := map[string]string{
		"long": "billing on the host 127.0.0.1 ", "label": "the host a1.", "owner": "the host a2.", "address": "the host 127.0.0.1.",
	}
	poll.Require(t, 500*time.Millisecond, clustertest.WaitTimeout, "a notice about each lock", func() bool {
		for _, n := range c.Notices(t, m) {
			for _, name := range n.Names {
				if !strings.Contains(n.Fix, want[name]) {
					t.Errorf("the notice about %s advises %q; want it to name %q", name, n.Fix, want[name])
				}
				delete(want, name)
			}
		}
		return len(want) == 0
	})
}
