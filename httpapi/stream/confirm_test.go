package stream_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestKeepAliveReportsTheHoldsThatHaveEnded(t *testing.T) {
	t.Parallel()
	_, url := serve(t, membertest.StartOne(t), stream.Limits{})
	p, session := dialWithSession(t, url)
	other, otherSession := dialWithSession(t, url)
	take := func(f wire.Frame) wire.HoldID {
		f.Session = session
		return wire.HoldID{Session: session, Name: f.Name, Token: p.mustOK(f).Token}
	}
	permit := wire.Frame{Kind: wire.AcquirePermits, Name: "pool", PermitLimit: 4, Permits: 2}
	downgraded := take(wire.Frame{Kind: wire.Acquire, Name: "rw", Mode: "write"})
	p.mustOK(wire.Frame{Kind: wire.Downgrade, Session: session, Name: "rw", Token: downgraded.Token})
	unproven := []wire.HoldID{
		take(wire.Frame{Kind: wire.Acquire, Name: "a"}),
		take(wire.Frame{Kind: wire.Enqueue, Name: "a"}), // it waits, perhaps only in this member's tree
		take(wire.Frame{Kind: wire.Acquire, Name: "rw", Mode: "read"}),
		take(permit),
		downgraded,
		{Session: session, Name: "later", Token: 1 << 52},
		{Session: session, Name: "//", Token: 1},
	}
	ended := []wire.HoldID{take(wire.Frame{Kind: wire.Acquire, Name: "b"}), take(permit)}
	other.mustOK(wire.Frame{Kind: wire.Release, Name: "b", Force: true})
	other.mustOK(wire.Frame{Kind: wire.ReleasePermits, Name: "pool", Token: ended[1].Token, Force: true})
	next := other.mustOK(wire.Frame{Kind: wire.Acquire, Session: otherSession, Name: "b"})
	ended = append(ended, wire.HoldID{Session: session, Name: "b", Token: next.Token})
	closed := p.mustOK(wire.Frame{Kind: wire.Open}).Session
	token := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: closed, Name: "c"}).Token
	ended = append(ended, wire.HoldID{Session: closed, Name: "c", Token: token})
	p.mustOK(wire.Frame{Kind: wire.Close, Session: closed})
	if got := p.mustOK(wire.Frame{Kind: wire.Touch, Holds: slices.Concat(unproven, ended)}).Holds; !slices.Equal(got, ended) {
		t.Errorf("ended: %+v; want %+v", got, ended)
	}
}

func TestTreeFromBeforeAGrantEndsNoHold(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, follower := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	_, url := serve(t, leader, stream.Limits{})
	p, session := dialWithSession(t, url)
	membertest.Stall(t, follower)
	token := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: "a"}).Token
	if ended := follower.Locks.EndedAmong([]lock.HoldID{{Session: lease.ID(session), Name: "a", Token: lock.Token(token)}}); ended != nil {
		t.Errorf("the member that lags reports %+v as ended", ended)
	}
}

func TestQueueWithATokenListsOnlyThatContender(t *testing.T) {
	t.Parallel()
	_, url := serve(t, membertest.StartOne(t), stream.Limits{})
	p, session := dialWithSession(t, url)
	var tokens []int64
	for _, mode := range []string{"read", "read", "write"} {
		tokens = append(tokens, p.mustOK(wire.Frame{Kind: wire.Enqueue, Session: session, Name: "a", Mode: mode}).Token)
	}
	for i, want := range []wire.State{wire.Held, wire.Held, wire.Waits} {
		got := p.mustOK(wire.Frame{Kind: wire.Queue, Name: "a", Token: tokens[i], Limit: 1})
		if got.Total != 1 || got.Contenders[0].Token != tokens[i] || got.Contenders[0].State != want {
			t.Errorf("contender %d: %+v", i, got)
		}
	}
	if got := p.mustOK(wire.Frame{Kind: wire.Queue, Name: "a", Token: 1}); got.Total != 0 || got.Contenders != nil {
		t.Errorf("an unknown token: %+v", got)
	}
}

// The follower's tree has two holds that have ended. So only an answer from that tree would list them.
func TestReadOfAHoldAsksTheLeaderAlsoWithARevision(t *testing.T) {
	t.Parallel()
	c := startSlowCluster(t)
	_, leaderURL := serve(t, c.leader, stream.Limits{RequestTimeout: time.Hour})
	_, followerURL := serve(t, c.follower, stream.Limits{RequestTimeout: time.Hour})
	other, otherSession := dialWithSession(t, leaderURL)
	p, session := dialWithSession(t, followerURL)
	holds := map[wire.Kind]wire.Frame{
		wire.Queue:     p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: "a"}),
		wire.Semaphore: p.mustOK(wire.Frame{Kind: wire.AcquirePermits, Session: session, Name: "a", PermitLimit: 1}),
	}
	resume := membertest.Stall(t, c.follower)
	other.mustOK(wire.Frame{Kind: wire.Release, Name: "a", Force: true})
	ahead := other.mustOK(wire.Frame{Kind: wire.ReleasePermits, Name: "a", Token: holds[wire.Semaphore].Token, Force: true}).Revision
	linearizable := map[*wire.Frame]<-chan wire.Frame{}
	for kind, h := range holds {
		for _, f := range []wire.Frame{
			{Session: session, Token: h.Token},
			{Session: session, Token: h.Token, Revision: h.Revision},
			{Session: session, Token: h.Token, Revision: ahead},
			{Session: session, Token: h.Token, Revision: 1 << 60},
			{Session: session, Revision: h.Revision},
			{Session: otherSession, Token: h.Token, Revision: h.Revision},
		} {
			f.Kind, f.Name, f.Limit = kind, "a", 1
			_, linearizable[&f] = p.send(f)
		}
	}
	resume()
	for f, answer := range linearizable {
		if got := p.await(answer); got.Kind != wire.OK || len(got.Contenders) != 0 {
			t.Errorf("the answer to %+v is %+v; want no hold", f, got)
		}
	}
	for range holds {
		p.waitPush(wire.HoldLost)
	}
}
