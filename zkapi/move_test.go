package zkapi_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// The member is one after a move that went wrong: it requires accounts but has none, and its clients ask for SASL.
func TestClientsOfTwoAddressesCauseOneWarningOfEachKind(t *testing.T) {
	t.Parallel()
	ports, release, err := freeport.Reserve(2)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	addresses := []string{fmt.Sprintf("127.0.0.1:%d", ports[0]), fmt.Sprintf("127.0.0.1:%d", ports[1])}
	var log quorumtest.LogBuffer
	at, stop, err := startMember(func(cfg *server.Config) {
		cfg.ZooKeeperListen, cfg.RequireAccount = strings.Join(addresses, ","), true
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
	if at.ZooKeeper != addresses[0] {
		t.Errorf("the member reports the address %q; want the first of %q", at.ZooKeeper, addresses)
	}
	var clients []*client
	for _, address := range addresses {
		clients = append(clients, dialAt(t, address).open())
	}
	remedies := []string{"--anonymous user", "-Dzookeeper.sasl.client=false", "zookeeper.sasl.disable", "sasl_options"}
	count := func(want int) {
		t.Helper()
		for _, remedy := range remedies {
			if got := strings.Count(log.String(), remedy); got != want {
				t.Errorf("the log names %s %d times; want %d:\n%s", remedy, got, want, log.String())
			}
		}
	}
	count(0)
	for _, c := range clients {
		c.do(jute.Operation{Op: jute.OpSASL}, znode.ErrAuthFailed)
		c.do(get(jute.OpGetData, "/", false), znode.ErrNoAuth)
	}
	count(1)
}
