//go:build linux

package zkclients

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// zkCLI runs commands in ZooKeeper's command-line client and returns the output.
func zkCLI(t *testing.T, c *clustertest.Cluster, commands ...string) string {
	t.Helper()
	needCurator(t)
	args := javaCommand(javaClassPath, "org.apache.zookeeper.ZooKeeperMain", "-server", connectString(c))
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", commands, err, out)
	}
	return string(out)
}

// TestQuota sets a quota with ZooKeeper's command line. All members enforce it for all protocols, also after
// a change of leader.
func TestQuota(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--zookeeper-enforce-quota"}})
	leader := cluster.WaitLeader(t)
	other := cluster.Others(leader)[0]
	c := dial(t, other)
	create := func(path string) error {
		_, err := c.Create(path, []byte("12345"), 0, zk.WorldACL(zk.PermAll))
		return err
	}
	for _, path := range []string{"/orders", "/orders/1"} {
		if err := create(path); err != nil {
			t.Fatal(err)
		}
	}
	out := zkCLI(t, cluster, "setquota -N 3 /orders", "listquota /orders")
	if !strings.Contains(out, "count=2,bytes=10") || !strings.Contains(out, "countHardLimit=3") {
		t.Errorf("listquota prints:\n%s", out)
	}
	checkFull := func() {
		t.Helper()
		if err := create("/orders/3"); err == nil || !strings.Contains(err.Error(), "-125") {
			t.Errorf("create a fourth znode with a quota of three: %v; want ZooKeeper's error -125", err)
		}
	}
	if err := create("/orders/2"); err != nil {
		t.Fatal(err)
	}
	checkFull()

	_, err := cluster.Client(clustertest.ClientOptions{}).Acquire(t.Context(), "orders", clustertest.Acquire{})
	if problem := new(clustertest.Problem); !errors.As(err, &problem) || problem.Code != "quota_exceeded" {
		t.Errorf("acquire a lock with the quota exhausted: %v; want quota_exceeded", err)
	}

	leader.Kill(t)
	cluster.WaitReady(t, cluster.Others(leader)...)
	checkFull()
	if err := c.Delete("/orders/2", -1); err != nil {
		t.Fatal(err)
	}
	if err := create("/orders/2"); err != nil {
		t.Errorf("create a znode after another was deleted: %v", err)
	}
	leader.Restart(t)
	cluster.WaitReady(t, leader)
	if data, _, err := dial(t, leader).Get("/zookeeper/quota/orders/zookeeper_stats"); err != nil || string(data) != "count=3,bytes=15" {
		t.Errorf("the usage at a restarted member is %q, %v; want count=3,bytes=15", data, err)
	}
	zkCLI(t, cluster, "delquota /orders")
	if err := create("/orders/3"); err != nil {
		t.Errorf("create a znode after the quota was deleted: %v", err)
	}
}
