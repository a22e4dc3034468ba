package store_test

import (
	"context"
	"io"
	"net"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

// A relay forwards connections to a member. After a call of silence it drops their data without closing
// them, like a firewall that has lost its state.
type relay struct {
	listener net.Listener
	target   string
	wg       sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]*blackhole
	all   bool // also drop the data of new connections
}

// A blackhole drops the data of a connection while it is on.
type blackhole struct {
	mu sync.Mutex
	on bool
}

func startRelay(t *testing.T, target string) *relay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{listener: l, target: target, conns: map[net.Conn]*blackhole{}}
	r.wg.Go(r.accept)
	t.Cleanup(func() {
		_ = l.Close()
		r.mu.Lock()
		for c := range r.conns {
			_ = c.Close()
		}
		r.mu.Unlock()
		r.wg.Wait()
	})
	return r
}

func (r *relay) accept() {
	for {
		from, err := r.listener.Accept()
		if err != nil {
			return
		}
		to, err := (&net.Dialer{}).DialContext(context.Background(), "tcp", r.target)
		if err != nil {
			_ = from.Close()
			continue
		}
		r.mu.Lock()
		s := &blackhole{on: r.all}
		r.conns[from], r.conns[to] = s, s
		r.mu.Unlock()
		r.wg.Go(func() { s.copy(to, from) })
		r.wg.Go(func() { s.copy(from, to) })
	}
}

func (s *blackhole) copy(to, from net.Conn) {
	defer to.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		s.mu.Lock()
		on := s.on
		s.mu.Unlock()
		if !on {
			if _, werr := to.Write(buffer[:n]); werr != nil {
				err = io.EOF
			}
		}
		if err != nil {
			return
		}
	}
}

// silence drops the data of all current connections and, if all is true, of new ones.
func (r *relay) silence(all bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = all
	for _, s := range r.conns {
		s.mu.Lock()
		s.on = true
		s.mu.Unlock()
	}
}

func (r *relay) heal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = false
}

func TestSilentConnectionToTheLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	var relays []*relay
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		u, err := url.Parse(c.Quorum.ClientURL)
		if err != nil {
			t.Fatal(err)
		}
		r := startRelay(t, u.Host)
		relays = append(relays, r)
		c.Quorum.AdvertiseClientURL = "http://" + r.listener.Addr().String()
	})
	follower := membertest.WaitFollower(t, members...)
	mustDo(t, follower, create("/silent"))

	for _, r := range relays {
		r.silence(false)
	}
	mustDo(t, follower, set("/silent", "over a new connection"))
	quorumtest.Eventually(t, "the leader answers", func() bool { return !follower.Store.LeaderSilent() })

	for _, r := range relays {
		r.silence(true)
	}
	quorumtest.Eventually(t, "a follower reports a silent leader", func() bool {
		// On a slow machine, the first follower may have become the leader.
		return slices.ContainsFunc(members, func(m *membertest.Member) bool { return m.Store.LeaderSilent() })
	})
	for _, r := range relays {
		r.heal()
	}
	mustDo(t, follower, set("/silent", "healed"))
}
