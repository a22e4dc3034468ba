//go:build linux

package zkclients

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestOtherMembers writes at one member, and reads at another after a sync.
func TestOtherMembers(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	a, b := dial(t, cluster.Members[0]), dial(t, cluster.Members[1])
	if _, err := a.Create("/shown", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	t.Run("64 a read after a sync returns earlier writes", func(t *testing.T) {
		for i := range 300 {
			want := fmt.Sprint(i)
			if _, err := a.Set("/shown", []byte(want), -1); err != nil {
				t.Fatal(err)
			}
			if _, err := b.Sync("/shown"); err != nil {
				t.Fatal(err)
			}
			if got, _, err := b.Get("/shown"); err != nil || string(got) != want {
				t.Fatalf("after a sync, get returns %q, %v; want %q", got, err, want)
			}
		}
	})
}

// TestLaggingMember pauses a member while the others commit writes. Then it resumes the member, with a client
// waiting that has seen those writes.
func TestLaggingMember(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	leader := cluster.WaitLeader(t)
	lagging := cluster.Others(leader)[0]
	writer := dial(t, leader)
	if _, err := writer.Create("/lag", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	t.Run("10 a lagging member lets a client wait that has seen later writes", func(t *testing.T) {
		for round := range 5 {
			lagging.Pause(t)
			var seen int64
			for i := range 200 {
				stat, err := writer.Set("/lag", fmt.Append(nil, round, " ", i), -1)
				if err != nil {
					t.Fatal(err)
				}
				seen = stat.Mzxid
			}
			conns, failed := make(chan *zktest.Conn, 1), make(chan error, 1)
			go func() {
				c, err := zktest.Dial(lagging.ZooKeeper, 30*time.Second, jute.ConnectResponse{}, seen)
				conns <- c
				failed <- err
			}()
			select {
			case <-conns:
				t.Fatalf("a paused member has answered: %v", <-failed)
			case <-time.After(100 * time.Millisecond): // the request has reached the member's socket
			}
			asked := time.Now()
			lagging.Resume(t)
			c, err := <-conns, <-failed
			// A member that needs more than a second to catch up closes the connection, and clients try again.
			for end := asked.Add(waitTimeout); errors.Is(err, zktest.ErrClosed) && time.Since(asked) >= time.Second && time.Now().Before(end); {
				asked = time.Now()
				c, err = zktest.Dial(lagging.ZooKeeper, 30*time.Second, jute.ConnectResponse{}, seen)
			}
			if err != nil {
				t.Fatal(err)
			}
			r, err := c.Call(jute.Request{Operation: jute.Operation{Op: jute.OpGetData, Path: "/lag"}})
			if want := fmt.Sprint(round, " ", 199); err != nil || r.Code != znode.OK || string(r.Data) != want {
				t.Errorf("the first read returns %q, %v, %v; want %q", r.Data, r.Code, err, want)
			}
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// TestWithoutQuorum connects to a member after both others have been killed.
func TestWithoutQuorum(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	alone := cluster.Members[0]
	for _, m := range cluster.Members[1:] {
		m.Kill(t)
	}
	t.Run("103 119 a member without a quorum reports that and opens no session", func(t *testing.T) {
		clustertest.Eventually(t, waitTimeout, "srvr reports that the member does not serve", func() bool {
			return strings.Contains(zktest.FourLetterWord(alone.ZooKeeper, "srvr"), "This ZooKeeper instance is not currently serving requests")
		})
		if answer := zktest.FourLetterWord(alone.ZooKeeper, "ruok"); answer != "imok" {
			t.Errorf("ruok returns %q; want imok", answer)
		}
		if _, err := zktest.Dial(alone.ZooKeeper, 6*time.Second, jute.ConnectResponse{}, 0); !errors.Is(err, zktest.ErrClosed) {
			t.Errorf("open a session without a quorum: %v; want the connection closed", err)
		}
	})
	for _, m := range cluster.Members[1:] {
		m.Restart(t)
	}
	cluster.WaitReady(t, cluster.Members...)
	c, err := zktest.Dial(alone.ZooKeeper, 6*time.Second, jute.ConnectResponse{}, 0)
	if err != nil {
		t.Fatalf("open a session after the quorum has returned: %v", err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}
