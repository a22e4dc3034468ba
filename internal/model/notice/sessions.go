package notice

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A LateSession is a session whose client has sent no keepalive for two thirds of its TTL, and that has an ephemeral
// znode to lose. Package internal/model/deadline finds them.
type LateSession struct {
	Session string // id
	Member  string // the member that its client is connected to; empty: not known
	Host    string // where the client runs; empty: not known
	Owner   string // of its locks
	Names   []string
	Locks   int // number of its locks; Names may have only some of them
	Silent  time.Duration
	TTL     time.Duration
}

// A MemberSessions counts the sessions with ephemeral znodes whose clients are connected to one member.
type MemberSessions struct {
	Member     string
	Open, Late int
}

// If at least minLateSessions sessions of a member are late, and these are at least 1/lateDivisor of its
// sessions, the cause is probably that member or its network.
const (
	minLateSessions = 10
	lateDivisor     = 10
)

func (m *MemberSessions) manyLate() bool {
	return m.Late >= minLateSessions && m.Late*lateDivisor >= m.Open
}

// keepAlivesLate returns one notice for each member with many late sessions. For the other late sessions it returns
// one notice for each host, or one for each session whose host is not known.
func keepAlivesLate(m *Measurements) (found []Notice) {
	members := map[string]bool{}
	for i := range m.Sessions {
		s := &m.Sessions[i]
		if !s.manyLate() {
			continue
		}
		members[s.Member] = true
		found = append(found, Notice{
			Kind: KeepAliveLate, Member: s.Member, subject: "member " + s.Member,
			Text: fmt.Sprintf("%d of the %s with locks or ephemeral znodes at %s have sent no keepalive for two thirds of their TTL.",
				s.Late, count(s.Open, "session"), s.Member),
			Fix: fmt.Sprintf("Check the load of %s, and its network to the clients and to the leader.", s.Member),
		})
	}
	hosts := map[string][]*LateSession{}
	var order []string // of the keys of hosts
	for i := range m.Late {
		s := &m.Late[i]
		if members[s.Member] && s.Member != "" {
			continue
		}
		key := "host " + s.Host
		if s.Host == "" {
			key = "session " + s.Session
		}
		if hosts[key] == nil {
			order = append(order, key)
		}
		hosts[key] = append(hosts[key], s)
	}
	for _, key := range order {
		found = append(found, lateHost(key, hosts[key]))
	}
	return found
}

// lateHost returns the notice about the late sessions of one host. Its text is in the past tense, because the notice is
// still shown after the sessions have recovered or expired.
func lateHost(subject string, list []*LateSession) Notice {
	first := slices.MinFunc(list, func(a, b *LateSession) int { return cmp.Compare(a.Session, b.Session) })
	n := Notice{Kind: KeepAliveLate, Member: first.Member, Session: first.Session, Owner: shorten(first.Owner), subject: subject}
	const unknownPlace = "the client's host"
	place := unknownPlace
	if first.Host != "" {
		place = "the host " + shorten(first.Host)
		n.addRedaction(place, unknownPlace)
	}
	n.Fix = fmt.Sprintf("Look at %s. If such pauses are normal there, use a TTL of three times the longest pause.", place)
	silent, ttl := first.Silent, first.TTL
	if len(list) == 1 {
		n.Names = limitNames(first.Names)
		n.Text = fmt.Sprintf("%s sent no keepalive for %s, with a TTL of %s.", who(first.Owner, first.Session), readable(silent), readable(ttl))
		if len(n.Names) > 0 {
			n.Text += fmt.Sprintf(" It held %s at that time.", enumerate(n.Names, first.Locks))
		}
		return n
	}
	// A client that may read all of n.Names may read the notice. That list may lack this owner's locks, so omit the owner.
	n.Owner = ""
	var names []string
	locks := 0
	for _, s := range list {
		names, locks = append(names, s.Names...), locks+s.Locks
		silent, ttl = max(silent, s.Silent), min(ttl, s.TTL)
	}
	slices.Sort(names)
	n.Names = limitNames(slices.Compact(names))
	n.Text = fmt.Sprintf("%s on %s sent no keepalive for up to %s. Their shortest TTL was %s.", count(len(list), "session"), place, readable(silent), readable(ttl))
	if len(n.Names) > 0 {
		n.Text += fmt.Sprintf(" They held %s at that time.", enumerate(n.Names, locks))
	}
	return n
}
