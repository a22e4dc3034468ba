//go:build linux

package robustness

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// longestOutage is how long a client may wait for a free lock while a minority of the members is sick.
const longestOutage = 10 * time.Second

// witnesses are clients with the default TTL and all endpoints. When a fault begins, each member has one of the Go
// SDK, one of REST and one of ZooKeeper connected to it. Each holds a lock, which it must keep. Those of the SDK also
// acquire and release a free lock all the time.
type witnesses struct {
	suite  *suite
	prefix string      // of their locks
	begun  time.Time   // outages count from here
	tls    *tls.Config // nil: the members use no TLS

	ctx     context.Context // ends when the witnesses stop
	wg      sync.WaitGroup
	closers []func(context.Context)
	tokens  map[string]int64 // of their holds, by lock

	mu     sync.Mutex
	grants map[string][]time.Time // of the free locks, by the client's first member
}

func (s *suite) startWitnesses(t *testing.T) *witnesses {
	t.Helper()
	w := &witnesses{suite: s, prefix: "witness/" + clustertest.RequestID() + "/", tokens: map[string]int64{}, grants: map[string][]time.Time{}}
	if s.cluster.Admin.CA != "" {
		w.tls = &tls.Config{RootCAs: s.cluster.Roots(t)}
	}
	ctx, cancel := context.WithCancel(t.Context())
	w.ctx = ctx
	w.closers = append(w.closers, func(context.Context) {
		cancel()
		w.wg.Wait()
	})
	t.Cleanup(w.stop)
	ctx, cancelStart := context.WithTimeout(ctx, clustertest.WaitTimeout)
	defer cancelStart()
	reader := s.clients.restClient()
	defer reader.Close()
	holders := map[string]func(context.Context, *clustertest.Member, string) error{
		"sdk": w.holdSDK, "rest": w.holdREST, "zookeeper": w.holdZooKeeper,
	}
	for _, m := range s.cluster.Members {
		for protocol, hold := range holders {
			name := w.prefix + protocol + "-at-" + m.Name
			if err := hold(ctx, m, name); err != nil {
				t.Fatalf("acquire %s: %v", name, err)
			}
			q, err := reader.Queue(ctx, name)
			if err != nil || q.Holder == nil {
				t.Fatalf("%s has the holder %v, %v", name, q.Holder, err)
			}
			w.tokens[name] = q.Holder.Token
		}
	}
	w.begun = time.Now()
	return w
}

// dialFirst returns a dialer that connects only to one address until open is called. Clients choose a random member.
func (w *witnesses) dialFirst(first string) (dial clustertest.Dial, open func()) {
	var opened atomic.Bool
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != first && !opened.Load() {
			return nil, errors.New("not the first member")
		}
		return w.suite.cluster.Dial(ctx, network, address)
	}, func() { opened.Store(true) }
}

// watch reports a violation as soon as lost returns an error.
func (w *witnesses) watch(name string, lost func() error) {
	w.wg.Go(func() {
		clustertest.PollEvery(w.ctx, pauseAfterError, func() bool {
			err := lost()
			if err != nil {
				w.suite.report.violation(nil, "a client with the default TTL has lost %s: %v", name, err)
			}
			return err != nil
		})
	})
}

func (w *witnesses) holdSDK(ctx context.Context, m *clustertest.Member, name string) error {
	dial, open := w.dialFirst(m.HTTP)
	defer open()
	options := []sdk.Option{
		sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: w.tls}}),
		sdk.WithLogger(slog.New(slog.DiscardHandler)),
	}
	if w.tls != nil {
		options = append(options, sdk.WithSecretFile(w.suite.cluster.Admin.Secret))
	}
	client, err := sdk.Dial(ctx, w.suite.cluster.Endpoints(), options...)
	if err != nil {
		return err
	}
	w.closers = append(w.closers, func(ctx context.Context) { _ = client.Close(ctx) }) // otherwise, the session expires
	hold, err := client.Mutex(name).Lock(ctx)
	if err != nil {
		return err
	}
	w.watch(name, hold.Err)
	w.wg.Go(func() { w.probe(m.Name, client.Mutex(name+"-free")) })
	return nil
}

// probe records when the client gets a lock that no other client uses.
func (w *witnesses) probe(member string, free *sdk.Mutex) {
	for w.ctx.Err() == nil {
		if hold, err := free.Lock(w.ctx); err == nil {
			w.mu.Lock()
			w.grants[member] = append(w.grants[member], time.Now())
			w.mu.Unlock()
			_ = hold.Unlock(w.ctx) // an error means that the hold is lost
		}
		sleep(w.ctx, pauseAfterError)
	}
}

func (w *witnesses) holdREST(ctx context.Context, m *clustertest.Member, name string) error {
	endpoints := w.suite.cluster.Endpoints()
	first := slices.Index(endpoints, m.URL())
	endpoints = slices.Concat(endpoints[first:], endpoints[:first])
	client := w.suite.cluster.Client(clustertest.ClientOptions{Endpoints: endpoints, AttemptTimeout: 2 * time.Second})
	hold, err := client.Acquire(ctx, name, clustertest.Acquire{})
	if err != nil {
		return err
	}
	session := clustertest.ContinueSession(w.ctx, client, hold.Session, time.Duration(hold.TTL), hold.Sent)
	w.closers = append(w.closers, func(ctx context.Context) {
		_ = session.Close(ctx) // otherwise, it expires
		client.Close()
	})
	w.watch(name, func() error {
		if time.Now().After(session.Deadline()) {
			return errors.New("no keepalive was answered within the TTL")
		}
		return session.Err()
	})
	return nil
}

func (w *witnesses) holdZooKeeper(ctx context.Context, m *clustertest.Member, name string) error {
	dial, open := w.dialFirst(m.ZooKeeper)
	defer open()
	dialer := func(network, address string, timeout time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout) // also while the client closes
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err != nil || w.tls == nil {
			return conn, err
		}
		host, _, _ := net.SplitHostPort(address)
		return tls.Client(conn, &tls.Config{RootCAs: w.tls.RootCAs, ServerName: host}), nil
	}
	var servers []string
	for _, m := range w.suite.cluster.Members {
		servers = append(servers, m.ZooKeeper)
	}
	conn, _, err := zk.Connect(servers, sdk.DefaultTTL, zk.WithDialer(dialer), zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return err
	}
	w.closers = append(w.closers, func(context.Context) { conn.Close() })
	if !clustertest.Poll(ctx, func() bool { return conn.State() == zk.StateHasSession }) {
		return ctx.Err()
	}
	if w.tls != nil {
		secret, err := os.ReadFile(w.suite.cluster.Admin.Secret)
		if err != nil {
			return err
		}
		if err := conn.AddAuth("digest", []byte("admin:"+strings.TrimSpace(string(secret)))); err != nil {
			return err
		}
	}
	// This library does not notice a loss while it is disconnected, but Curator does.
	session, connected := conn.SessionID(), time.Now()
	w.watch(name, func() error {
		if conn.State() == zk.StateHasSession {
			connected = time.Now()
		}
		if conn.SessionID() != session || time.Since(connected) > sdk.DefaultTTL {
			return fmt.Errorf("the session has expired (%v)", conn.State())
		}
		return nil
	})
	return zk.NewLock(conn, "/"+name, zk.WorldACL(zk.PermAll)).Lock()
}

// checkHolders checks that a member shows the holds of all witnesses.
func (w *witnesses) checkHolders(t *testing.T, m *clustertest.Member) {
	t.Helper()
	reader := w.suite.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for name, token := range w.tokens {
		if q, err := reader.Queue(ctx, name); err != nil || q.Holder == nil || q.Holder.Token != token {
			w.suite.report.violation(t, "%s shows the holder %+v of %s, %v; want token %d", m.Name, q.Holder, name, err, token)
		}
	}
}

// finish checks the witnesses after the faults of a step have ended, and stops them.
func (w *witnesses) finish(t *testing.T, x step) {
	t.Helper()
	defer w.stop()
	ended := time.Now()
	var longest time.Duration
	for _, m := range w.suite.cluster.Members {
		outage := w.outage(m.Name, ended)
		if outage > longestOutage {
			w.suite.report.violation(t, "%v: a client that began at %s got no lock for %v; want at most %v", x, m.Name, outage, longestOutage)
		}
		longest = max(longest, outage)
	}
	w.suite.report.logf(t, "the longest wait for a grant was %v", longest.Round(time.Millisecond))
	for _, f := range x.Faults {
		w.suite.report.outage(f.Kind, longest)
	}
	w.checkHolders(t, w.suite.cluster.WaitLeader(t))
}

// outage waits for a client's first grant after the time ended, and returns its longest time without one.
func (w *witnesses) outage(member string, ended time.Time) (longest time.Duration) {
	ctx, cancel := context.WithTimeout(w.ctx, clustertest.WaitTimeout)
	defer cancel()
	var grants []time.Time
	clustertest.Poll(ctx, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		grants = slices.Clone(w.grants[member])
		return slices.ContainsFunc(grants, ended.Before)
	})
	previous := w.begun
	for _, at := range append(grants, time.Now()) {
		if at.After(previous) {
			longest, previous = max(longest, at.Sub(previous)), at
		}
	}
	return longest
}

// stop ends the checks, and then the sessions. It may be called again.
func (w *witnesses) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), sdk.DefaultTTL)
	defer cancel()
	for _, closeClient := range w.closers {
		closeClient(ctx)
	}
	w.closers = nil
}
