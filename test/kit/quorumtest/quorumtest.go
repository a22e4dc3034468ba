// Package quorumtest starts quorum members for tests. They use temporary directories and free ports
// on 127.0.0.1, do not fsync or log, and are closed when the test ends. A [LogBuffer] collects logs.
package quorumtest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// WaitTimeout is how long the helpers wait before they fail the test.
const WaitTimeout = poll.Timeout

// Config returns the configuration of a single member, with a heartbeat of 50 ms and an election
// timeout of 500 ms. Tests may change it before Start.
func Config(tb testing.TB, name string) quorum.Config {
	tb.Helper()
	ports := freeport.Ports(tb, 2)
	return quorum.Config{
		Name:      name,
		DataDir:   filepath.Join(tb.TempDir(), "data"),
		PeerURL:   fmt.Sprintf("http://127.0.0.1:%d", ports[0]),
		ClientURL: fmt.Sprintf("http://127.0.0.1:%d", ports[1]),
		Heartbeat: 50 * time.Millisecond,
		Election:  500 * time.Millisecond,
		NoFsync:   true,
	}
}

// Configs returns the configurations of a new cluster of n members, named m1 to mn.
func Configs(tb testing.TB, n int) []quorum.Config {
	tb.Helper()
	list, initial := make([]quorum.Config, n), map[string]string{}
	for i := range list {
		list[i] = Config(tb, fmt.Sprintf("m%d", i+1))
		initial[list[i].Name] = list[i].PeerURL
	}
	for i := range list {
		list[i].InitialCluster = initial
	}
	return list
}

// Start starts a member without waiting until it is ready. The member is closed when the test ends.
func Start(tb testing.TB, cfg quorum.Config) *quorum.Member {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), WaitTimeout)
	defer cancel()
	m, err := quorum.Start(ctx, cfg)
	if err != nil {
		tb.Fatalf("start %s: %v", cfg.Name, err)
	}
	m.AllowCompaction(math.MaxInt64) // in production, package store decides how far to compact
	tb.Cleanup(func() { Close(tb, m) })
	return m
}

// Close closes m, unless it is already closed.
func Close(tb testing.TB, m *quorum.Member) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
	defer cancel()
	if err := m.Close(ctx); err != nil {
		tb.Errorf("close %s: %v", m.Name(), err)
	}
}

// WaitReady waits until all members are ready.
func WaitReady(tb testing.TB, members ...*quorum.Member) {
	tb.Helper()
	timeout := time.After(WaitTimeout)
	for _, m := range members {
		select {
		case <-m.Ready():
		case <-m.Stopped():
			tb.Fatalf("%s stopped: %v", m.Name(), m.Err())
		case <-timeout:
			tb.Fatalf("%s is not ready after %v: leader %x, revision %d", m.Name(), WaitTimeout, m.Leader(), m.Revision())
		}
	}
}

// StartOne starts a single member and waits until it is ready.
func StartOne(tb testing.TB) *quorum.Member {
	tb.Helper()
	m := Start(tb, Config(tb, "m1"))
	WaitReady(tb, m)
	return m
}

// StartAll starts several members concurrently, because the members of a new cluster wait for each other. It does not
// wait until they are ready. They are closed when the test ends.
func StartAll(tb testing.TB, configs ...quorum.Config) []*quorum.Member {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), WaitTimeout)
	defer cancel()
	members, errs := make([]*quorum.Member, len(configs)), make([]error, len(configs))
	var wg sync.WaitGroup
	for i, cfg := range configs {
		wg.Go(func() { members[i], errs[i] = quorum.Start(ctx, cfg) })
	}
	wg.Wait()
	for _, m := range members {
		if m != nil {
			m.AllowCompaction(math.MaxInt64)
			tb.Cleanup(func() { Close(tb, m) })
		}
	}
	if err := errors.Join(errs...); err != nil {
		tb.Fatalf("start %d members: %v", len(configs), err)
	}
	return members
}

// StartThree starts a cluster of three members and waits until all are ready.
func StartThree(tb testing.TB) [3]*quorum.Member {
	tb.Helper()
	members := [3]*quorum.Member(StartAll(tb, Configs(tb, 3)...))
	tb.Cleanup(func() { // close all at once, so that the last ones do not wait for a new leader
		var wg sync.WaitGroup
		for _, m := range members {
			wg.Go(func() { Close(tb, m) })
		}
		wg.Wait()
	})
	WaitReady(tb, members[:]...)
	return members
}

// Eventually polls done until it returns true. After WaitTimeout it fails the test with the name of
// the condition.
func Eventually(tb testing.TB, condition string, done func() bool) {
	tb.Helper()
	poll.Require(tb, 10*time.Millisecond, WaitTimeout, condition, done)
}

// WaitLeader waits until one of members leads and all of them know that, and returns the leader.
func WaitLeader(tb testing.TB, members ...*quorum.Member) *quorum.Member {
	tb.Helper()
	var leader *quorum.Member
	Eventually(tb, "a leader", func() bool {
		leader = nil
		for _, m := range members {
			if m.IsLeader() {
				leader = m
			}
		}
		for _, m := range members {
			if leader == nil || m.Leader() != leader.ID() {
				return false
			}
		}
		return true
	})
	return leader
}

// IgnoreEtcd returns goleak options that ignore idle connections of etcd's HTTP transport between
// members. Etcd leaves them open, on both ends, until they time out.
func IgnoreEtcd() []goleak.Option {
	var opts []goleak.Option
	for _, f := range []string{
		"net/http.(*persistConn).readLoop",
		"net/http.(*persistConn).writeLoop",
		"net/http.(*conn).serve",
		"net/http.(*connReader).backgroundRead",
	} {
		opts = append(opts, goleak.IgnoreAnyFunction(f))
	}
	return opts
}
