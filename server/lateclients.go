package server

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

const (
	maxLateSessions = 256 // notices describe the clients of at most this many late sessions; the others are only counted
	maxHoldsRead    = 8   // maximum number of holds and waits that are read to describe one client
)

// lateClients describes the clients of the sessions that were late at the last call of describe. A session is late if it
// has had no keepalive for two thirds of its TTL. A notice, which is a member's report of trouble, then names its client.
type lateClients map[lease.ID]lateClient

type lateClient struct {
	host, owner string
	names       []string // locks that it holds, up to maxHoldsRead
	locks       int      // number of locks that it holds; waits that were not read because of maxHoldsRead count, too
}

// describe adds the late sessions to the measurements. names has the members' names by id.
func (c *lateClients) describe(m *member, values *notice.Measurements, late deadline.Late, names map[uint64]string) {
	for _, s := range late.Members {
		if names[s.Member] != "" {
			values.Sessions = append(values.Sessions, notice.MemberSessions{Member: names[s.Member], Open: s.Open, Late: s.Late})
		}
	}
	next := lateClients{}
	for _, s := range late.Sessions {
		client, known := (*c)[s.ID]
		if !known {
			client = m.describeClient(s.ID)
		}
		next[s.ID] = client
		values.Late = append(values.Late, notice.LateSession{
			Session: lease.FormatID(s.ID), Member: names[s.Member], Host: client.host, Owner: client.owner,
			Names: client.names, Locks: client.locks, Silent: s.Silent, TTL: s.TTL,
		})
	}
	*c = next
}

func (m *member) describeClient(id lease.ID) (c lateClient) {
	names, holds, total := m.locks.SessionHolds(id, maxHoldsRead)
	c.locks = total
	for i := range holds {
		c.owner = cmp.Or(c.owner, holds[i].Owner)
		if holds[i].State == lock.Held {
			c.names = append(c.names, names[i])
		} else {
			c.locks--
		}
	}
	c.host = m.clientHost(id, c.owner)
	return c
}

// clientHost returns the host of a session's client, or "" if it is not known. It prefers the name that the client gives
// to the address of its connection, which may be that of a proxy.
func (m *member) clientHost(id lease.ID, owner string) string {
	session, _, ok := m.sessions.GetLocal(id)
	if !ok {
		return ""
	}
	host, _, _ := net.SplitHostPort(session.Origin.Address) // on an error, the host is not known
	if session.FromZooKeeper {
		return host // the label has only the first connection's address
	}
	return cmp.Or(hostOf(session.Labels, owner), host)
}

// addHosts adds the hosts of the holders to the long holds and waits.
func (m *member) addHosts(values *notice.Measurements) {
	host := func(session, owner string) string {
		id, _ := lease.ParseID("session", session) // 0 for a holder without a session, during a lock-delay
		return m.clientHost(id, owner)
	}
	for i := range values.Holds {
		h := &values.Holds[i]
		h.Host = host(h.Session, h.Owner)
	}
	for i := range values.Waits {
		if chain := values.Waits[i].Blockers; len(chain) > 0 {
			last := &chain[len(chain)-1]
			values.Waits[i].BlockerHost = host(last.Session, last.Owner)
		}
	}
}

// hostOf returns the host of a client, or "" if it is not known. The Go SDK and the commands have the host in the owner,
// as in "ann@a1:4711". The sessions of ZooKeeper clients have the label "address". Other clients can set the
// label "host".
func hostOf(labels map[string]string, owner string) string {
	if labels["host"] != "" {
		return labels["host"]
	}
	if host, _, err := net.SplitHostPort(labels["address"]); err == nil {
		return host
	}
	_, host, _ := strings.Cut(owner, "@")
	host, _, _ = strings.Cut(host, ":")
	return host
}

// A client reports a pause of its process with its next keepalive, which follows within half of the TTL. The member
// that the client is connected to then publishes the pause with the next change of the member's registration.
// pauseArrival is the time allowed for this second step.
const pauseArrival = reportInterval + 5*time.Second

// aftermath reports what has happened to the late session that the ended notice n is about.
func (m *member) aftermath(n *notice.Notice, now time.Time) (a notice.Aftermath) {
	id, err := lease.ParseID("session", n.Session)
	if err != nil {
		return a
	}
	m.store.View(func(t *znode.Tree, _ int64) {
		if s, ok := t.Session(id); ok {
			a.ReportsPauses = s.Protocol == znode.Stream && now.Sub(n.Ended) > s.TTL/2+pauseArrival
		} else {
			a.Expired = true
		}
	})
	if a.Expired {
		lost, ok := errors.AsType[*lease.LostError](m.sessions.Lost(id))
		a.Expired = ok && lost.Cause == lease.Expired
	}
	return a
}

const (
	pausesKeptFor = 10 * time.Minute // as long as a notice that has ended
	maxPauses     = 1 << 14
)

// clientPauses remembers the pauses that clients of this member have reported. It is safe for concurrent use.
type clientPauses struct {
	mu   sync.Mutex
	list []notice.Pause // oldest first
}

// add records that the process of a session's client was paused. It does not block.
func (p *clientPauses) add(session lease.ID, paused time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) == maxPauses {
		p.list = p.list[1:]
	}
	p.list = append(p.list, notice.Pause{Session: lease.FormatID(session), Duration: paused, Time: time.Now()})
}

// recent returns a copy of the pauses of the last ten minutes.
func (p *clientPauses) recent(now time.Time) []notice.Pause {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(x notice.Pause) bool { return now.Sub(x.Time) > pausesKeptFor })
	return slices.Clone(p.list)
}

// explaining returns the pauses that explain one of the notices of any member. Only these are sent to the other members.
func (p *clientPauses) explaining(own notice.Report, others map[uint64]notice.Report) (list []notice.Pause) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.list) == 0 {
		return nil
	}
	return notice.Explaining(p.list, slices.AppendSeq([]notice.Report{own}, maps.Values(others)))
}
