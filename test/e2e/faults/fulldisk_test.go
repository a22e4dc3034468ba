//go:build linux

package faults

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestFullDiskRejectsOnlyWhatNeedsSpace fills a member's disk beyond its limit. Releases, keepalives and
// closes must continue, and silent sessions must expire. Requests that need space must be rejected with
// storage_full until space is free again, without a restart.
func TestFullDiskRejectsOnlyWhatNeedsSpace(t *testing.T) {
	runParallel(t, lightLoad)
	disk := clustertest.MountSmallDisk(t, "400m")
	c := clustertest.Start(t, 1, clustertest.Options{DataDir: disk, Flags: []string{"--min-free-disk", "100MiB"}})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{NoRetry: true})
	defer client.Close()
	ctx := t.Context()

	session, err := client.OpenSession(ctx, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	held, err := client.Acquire(ctx, "disk/held", clustertest.Acquire{Session: session.Session})
	if err != nil {
		t.Fatal(err)
	}
	waiter, err := client.Enqueue(ctx, "disk/held", clustertest.Acquire{TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	silent, err := client.Acquire(ctx, "disk/silent", clustertest.Acquire{TTL: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}

	filler := filepath.Join(disk, "filler")
	clustertest.FillDisk(t, filler, 50<<20)
	full := time.Now()
	clustertest.Eventually(t, clustertest.WaitTimeout, "an acquire is rejected", func() bool {
		h, err := client.Acquire(ctx, "disk/new", clustertest.Acquire{TTL: time.Minute})
		if err == nil {
			_, err = client.Release(ctx, "disk/new", h.Session, h.Token)
			if err != nil {
				t.Fatal(err)
			}
			return false
		}
		if clustertest.ErrorCode(err) != "storage_full" {
			t.Fatalf("an acquire on a full disk: %v; want storage_full", err)
		}
		return true
	})
	t.Logf("requests that need space are rejected %v after the disk was full", time.Since(full))
	for name, send := range map[string]func() error{
		"a new session": func() error { _, err := client.OpenSession(ctx, time.Minute); return err },
		"a place in a queue": func() error {
			_, err := client.Enqueue(ctx, "disk/held", clustertest.Acquire{TTL: time.Minute})
			return err
		},
		"an acquire with a session": func() error {
			_, err := client.Acquire(ctx, "disk/other", clustertest.Acquire{Session: session.Session})
			return err
		},
	} {
		if err := send(); clustertest.ErrorCode(err) != "storage_full" {
			t.Errorf("%s on a full disk: %v; want storage_full", name, err)
		}
	}
	r, err := c.Readiness(ctx, m)
	if err != nil || r.StatusCode != http.StatusOK || !r.StorageFull || r.Reason != "storage_full" {
		t.Errorf("the readiness is %+v, %v; want ready with reason storage_full", r, err)
	}

	// Requests that need no space or free some must succeed.
	if _, err := client.KeepSessionAlive(ctx, session.Session); err != nil {
		t.Errorf("a keepalive on a full disk: %v", err)
	}
	if _, err := client.Release(ctx, "disk/held", session.Session, held.Token); err != nil {
		t.Errorf("a release on a full disk: %v", err)
	}
	q, err := client.Queue(ctx, "disk/held")
	if err != nil || q.Holder == nil || q.Holder.Token != waiter.Token {
		t.Errorf("the queue after a release on a full disk is %+v, %v; want the waiter as the holder", q, err)
	}
	if err := client.CloseSession(ctx, session.Session); err != nil {
		t.Errorf("a close on a full disk: %v", err)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "a silent session has expired on the full disk", func() bool {
		_, err := client.Session(ctx, silent.Session)
		return clustertest.ErrorCode(err) == "session_lost"
	})

	// With free space, all requests succeed again.
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	freed := time.Now()
	clustertest.Eventually(t, clustertest.WaitTimeout, "an acquire succeeds again", func() bool {
		h, err := client.Acquire(ctx, "disk/new", clustertest.Acquire{TTL: time.Minute})
		if err == nil && h.Token <= waiter.Token {
			t.Errorf("token %d was given after %d", h.Token, waiter.Token)
		}
		return err == nil
	})
	t.Logf("an acquire succeeded %v after space was freed", time.Since(freed))
	if r, err := c.Readiness(ctx, m); err != nil || r.StorageFull {
		t.Errorf("the readiness is %+v, %v; want no storage_full", r, err)
	}
}

// TestDiskWithoutAFreeByteEndsTheMember fills a member's disk completely while a client writes. The process
// must exit by itself, so that its supervisor restarts it when there is space again.
func TestDiskWithoutAFreeByteEndsTheMember(t *testing.T) {
	runParallel(t, lightLoad)
	disk := clustertest.MountSmallDisk(t, "200m")
	c := clustertest.Start(t, 1, clustertest.Options{DataDir: disk, Flags: []string{"--min-free-disk", "1"}})
	client := c.Client(clustertest.ClientOptions{NoRetry: true, AttemptTimeout: time.Second})
	defer client.Close()
	clustertest.FillDisk(t, filepath.Join(disk, "filler"), 0)
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ { // rejections are written too
			_, _ = client.Acquire(ctx, fmt.Sprint("full/", i), clustertest.Acquire{TTL: time.Minute, Owner: strings.Repeat("x", 1000)})
		}
	})
	if err := c.Members[0].WaitExit(t); err == nil {
		t.Error("the member exited with code 0; want an error")
	}
}
