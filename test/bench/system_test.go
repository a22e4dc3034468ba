package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
)

func TestNoTwoMembersGetTheSamePort(t *testing.T) {
	before := len(reservations)
	t.Cleanup(func() {
		for _, release := range reservations[before:] {
			release()
		}
		reservations = reservations[:before]
	})
	seen := map[int]bool{}
	for range 60 {
		configs, err := memberConfigs("member", "", clusterSize)
		if err != nil {
			t.Fatal(err)
		}
		for _, cfg := range configs {
			for _, port := range []int{cfg.Ports.Client, cfg.Ports.Peer, cfg.Ports.ZooKeeper} {
				if seen[port] {
					t.Fatalf("two listeners have got port %d", port)
				}
				seen[port] = true
			}
		}
		runtime.GC() // must not end a reservation
	}
}

func TestStartEndsWhenOneMemberFails(t *testing.T) {
	t.Run("binary", func(t *testing.T) { checkFailedStart(t, "", " is in use") })
	t.Run("child process", func(t *testing.T) { checkFailedStart(t, "profiles", "exited before it was ready") })
}

// checkFailedStart starts a cluster whose first member cannot listen, with this value of -profile.
func checkFailedStart(t *testing.T, profile, want string) {
	t.Helper()
	b := &bench{dir: t.TempDir(), binary: os.Getenv("LK_TEST_PROGRAM"), profile: profile}
	if err := b.buildBinary(t.Context()); err != nil {
		t.Fatal(err)
	}
	configs, err := memberConfigs("member", b.dir, clusterSize)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", fmt.Sprintf("127.0.0.1:%d", configs[0].Ports.Peer))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout/2)
	defer cancel()
	cluster := &system{}
	_, err = cluster.startMembers(ctx, b, configs)
	_ = cluster.close() // reports the failure again
	if ctx.Err() != nil {
		t.Error("the other members have waited for the one that failed")
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("startMembers = %v; want an error with %q", err, want)
	}
}
