//go:build linux

package operations

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestSeparateClustersDoNotMerge starts three clusters of one member. Dial refuses them if all answer, and a client of one
// of them does not switch to another. After that, the members do not start as one cluster of three with the same data
// directories.
func TestSeparateClustersDoNotMerge(t *testing.T) {
	t.Parallel()
	var members []*clustertest.Member
	var founders []string
	for _, name := range []string{"m1", "m2", "m3"} {
		m := clustertest.NewMember(t, name)
		members, founders = append(members, m), append(founders, name+"=http://"+m.Peer)
		m.Restart(t)
	}
	c := clustertest.NewCluster(members...)
	c.WaitReady(t, members...)

	clustertest.Eventually(t, clustertest.WaitTimeout, "Dial refuses the endpoints", func() bool {
		client, err := sdk.Dial(t.Context(), c.Endpoints())
		if err == nil { // on a busy machine, the others may answer too late
			_ = client.Close(t.Context())
		}
		return errors.Is(err, sdk.ErrOtherCluster)
	})

	for _, m := range members[1:] {
		m.Kill(t)
	}
	log := &quorumtest.LogBuffer{}
	client, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond) // its member does not respond
		defer cancel()
		_ = client.Close(ctx)
	}()
	for _, m := range members[1:] {
		m.Restart(t)
	}
	if _, err := client.Mutex("job").Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	served := c.Member(client.Endpoint())
	served.Kill(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the client has rejected the other clusters", func() bool {
		text := log.String()
		return strings.Contains(text, c.Others(served)[0].URL()+" belongs to cluster") && strings.Contains(text, c.Others(served)[1].URL()+" belongs to cluster")
	})
	if at := client.Endpoint(); at != "" {
		t.Errorf("the client has switched from %s to %s", served.URL(), at)
	}

	for _, m := range members {
		if m != served {
			m.Kill(t)
		}
		m.AddFlags("--initial-cluster", strings.Join(founders, ","))
		m.Restart(t)
	}
	for _, m := range members {
		if err := m.WaitExit(t); err == nil {
			t.Errorf("%s ended with exit code 0", m.Name)
		}
		if log := m.Log(t); !strings.Contains(log, "the data directory belongs to another cluster") || !strings.Contains(log, "--join") {
			t.Errorf("%s does not log why it ended: %s", m.Name, log)
		}
	}
}
