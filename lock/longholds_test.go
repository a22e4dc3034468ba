package lock

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A scanFixture scans the locks of a treeFixture. at is the leader's time of day.
type scanFixture struct {
	*treeFixture
	scan *LongScan
	at   time.Time
}

func newScanFixture(t *testing.T) *scanFixture {
	f := &scanFixture{treeFixture: newTreeFixture(t, 8), at: time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)}
	f.l.holdTimes = newHoldTimes(1 << 18) // so many that locks hardly ever displace each other
	f.scan = f.l.NewLongScan()
	f.scan.view = func(read func(*znode.Tree, int64)) { read(f.tree, f.zxid) }
	return f
}

// joinNow adds a contender to a lock's queue at the present time.
func (f *scanFixture) joinNow(lock string, session lease.ID, infix string, data contenderData) *znode.Node {
	f.t.Helper()
	data.Protocol = "rest"
	text, err := data.encode()
	if err != nil {
		f.t.Fatal(err)
	}
	f.zxid++
	f.contenders++
	path := fmt.Sprintf("/%s/_c_%s%s%010d", lock, UUIDFor(fmt.Sprint(f.zxid)), infix, f.contenders)
	return f.apply(&znode.Change{Kind: znode.Created, Zxid: f.zxid, Time: f.at.UnixMilli(), Path: path, Node: znode.Ephemeral, Owner: session, Session: session}, text).Node
}

func (f *scanFixture) leaveNow(n *znode.Node) {
	f.t.Helper()
	f.zxid++
	f.apply(&znode.Change{Kind: znode.Deleted, Zxid: f.zxid, Time: f.at.UnixMilli(), Path: n.Path(), Session: n.Owner()}, nil)
}

// holdOften holds a lock for each of the times.
func (f *scanFixture) holdOften(lock string, times ...time.Duration) {
	f.t.Helper()
	for _, d := range times {
		n := f.joinNow(lock, 1, exclusiveInfix, contenderData{Owner: "earlier"})
		f.at = f.at.Add(d)
		f.leaveNow(n)
	}
}

// found returns what the scan finds after d, without the times.
func (f *scanFixture) found(d time.Duration) (list []string) {
	holds, waits := f.scan.Next(f.at.Add(d), time.Time{})
	for _, h := range holds {
		list = append(list, fmt.Sprintf("%s holds %s, %d wait", h.Owner, h.Name, h.Waiters))
	}
	for _, w := range waits {
		text := fmt.Sprintf("%s waits for %s", w.Owner, w.Name)
		for _, b := range w.Blockers {
			text += fmt.Sprintf(", %s has %s", b.Owner, b.Holds)
		}
		list = append(list, text)
	}
	slices.Sort(list)
	return list
}

func (f *scanFixture) expect(when string, d time.Duration, want ...string) {
	f.t.Helper()
	if got := f.found(d); !slices.Equal(got, want) {
		f.t.Errorf("%s: found %q; want %q", when, got, want)
	}
}

func TestLongHoldsAreFound(t *testing.T) {
	f := newScanFixture(t)
	tenSeconds := slices.Repeat([]time.Duration{10 * time.Second}, 100) // after so many, the deviation is 0
	f.holdOften("a", tenSeconds...)
	f.holdOften("b", tenSeconds[:7]...)
	f.holdOften("c", tenSeconds...)
	f.holdOften("d", tenSeconds...)
	holder := f.joinNow("a", 2, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("a", 3, exclusiveInfix, contenderData{Owner: "bob"})
	f.joinNow("b", 2, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("c", 2, exclusiveInfix, contenderData{Owner: "ann", Value: "leader"})
	f.joinNow("d", 2, latchInfix, contenderData{Owner: "ann"})
	f.expect("at the limit", 40*time.Second)
	f.expect("after it", 41*time.Second, "ann holds a, 1 wait")
	f.expect("in the next second", 42*time.Second, "ann holds a, 1 wait")
	if holds, _ := f.scan.Next(f.at.Add(time.Hour), f.at.Add(time.Minute)); len(holds) > 0 {
		t.Errorf("after the clock was set, the scan finds %+v", holds)
	}
	f.expect("once more", time.Hour, "ann holds a, 1 wait")
	f.leaveNow(holder)
	f.expect("the next client has just got the lock", 0)
	f.expect("it holds it for long, too", time.Hour, "bob holds a, 0 wait")
	f.l.Rebuilt(f.tree, f.zxid)
	f.expect("after a rebuild of the tree", 2*time.Hour)
}

func TestHoldForAnApplicationsLifeIsNeverLong(t *testing.T) {
	f := newScanFixture(t)
	f.holdOften("a", slices.Repeat([]time.Duration{time.Second}, 9)...) // a crash loop
	f.joinNow("a", 2, exclusiveInfix, contenderData{Owner: "ann", Metadata: lifetime.Application()})
	f.joinNow("a", 3, exclusiveInfix, contenderData{Owner: "bob", Metadata: lifetime.Application()})
	f.expect("after an hour", time.Hour)
}

func TestReservationCausesNoLongHoldOrWait(t *testing.T) {
	f := newScanFixture(t)
	f.zxid++
	session := znode.Session{ID: 100, Labels: lifetime.Reservation("ci-1")}
	f.apply(&znode.Change{Kind: znode.SessionOpened, Zxid: f.zxid, Record: session}, nil)
	f.holdOften("a", slices.Repeat([]time.Duration{time.Second}, 9)...)
	f.joinNow("a", session.ID, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("b", session.ID, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("b", 2, exclusiveInfix, contenderData{Owner: "bob"})
	f.joinNow("c", 3, exclusiveInfix, contenderData{Owner: "cid"})
	f.joinNow("c", session.ID, exclusiveInfix, contenderData{Owner: "ann"})
	f.expect("after half an hour", 30*time.Minute, "ann waits for c, cid has c")
}

func TestTermOfACandidateWithoutAValueIsNeverLong(t *testing.T) {
	f := newScanFixture(t)
	f.holdOften("a", slices.Repeat([]time.Duration{time.Second}, 9)...)
	f.joinNow("a", 2, exclusiveInfix, contenderData{Owner: "ann", Election: true})
	f.expect("after an hour", time.Hour)
}

// The holds of b take between nothing and 100 minutes, so a hold is long only after hours, but a wait earlier.
func TestLongWaitsAreFound(t *testing.T) {
	f := newScanFixture(t)
	irregular := slices.Repeat([]time.Duration{0, 100 * time.Minute}, 20)
	f.holdOften("a", slices.Repeat([]time.Duration{time.Second}, 100)...)
	f.holdOften("b", irregular...)
	f.holdOften("c", irregular...)
	f.joinNow("b", 1, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("b", 2, exclusiveInfix, contenderData{Owner: "bob"})
	f.joinNow("b", 3, exclusiveInfix, contenderData{Owner: "cid"})
	f.expect("at first", 100*time.Minute)
	f.expect("the queue does not move", 5*time.Hour, "bob waits for b, ann has b")
	f.at = f.at.Add(5 * time.Hour)
	f.joinNow("a", 5, exclusiveInfix, contenderData{Owner: "eve"})
	f.joinNow("a", 1, exclusiveInfix, contenderData{Owner: "ann"})
	f.expect("ann waits, too", time.Second, "bob waits for b, ann has b, eve has a")
	f.expect("the long hold of a explains both waits", time.Minute, "eve holds a, 1 wait")
}

func TestLongWaitNeedsNoHistory(t *testing.T) {
	const zooKeeperSession = 100
	for _, tt := range []struct {
		name    string
		session lease.ID
		holder  contenderData
		earlier []time.Duration
		long    bool
		oldest  [2]time.Duration // behind a ZooKeeper client, and behind others
	}{
		{"a new name", 1, contenderData{}, nil, true, [2]time.Duration{0, 11 * time.Minute}},
		{"one hold of an hour", 1, contenderData{}, []time.Duration{time.Hour}, false, [2]time.Duration{0, 11 * time.Minute}},
		{"a ZooKeeper holder", zooKeeperSession, contenderData{}, nil, false, [2]time.Duration{11 * time.Minute, 0}},
		{"an election", 1, contenderData{Election: true}, nil, false, [2]time.Duration{}},
		{"an application", 1, contenderData{Metadata: lifetime.Application()}, nil, false, [2]time.Duration{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newScanFixture(t)
			f.zxid++
			f.apply(&znode.Change{
				Kind: znode.SessionOpened, Zxid: f.zxid, Record: znode.Session{ID: zooKeeperSession, Protocol: znode.ZooKeeper},
			}, nil)
			f.holdOften("a", tt.earlier...)
			tt.holder.Owner = "ann"
			f.joinNow("a", tt.session, exclusiveInfix, tt.holder)
			waiter := f.joinNow("a", 2, exclusiveInfix, contenderData{Owner: "bob"})
			var want []string
			if tt.long {
				want = []string{"bob waits for a, ann has a"}
			}
			f.expect("at the limit", 10*time.Minute)
			f.expect("after it", 11*time.Minute, want...)
			zooKeeper, others := f.l.oldestWaits(f.scan.view, f.at.Add(11*time.Minute))
			if zooKeeper != tt.oldest[0] || others != tt.oldest[1] {
				t.Errorf("the oldest waits are %v and %v; want %v", zooKeeper, others, tt.oldest)
			}
			f.leaveNow(waiter)
			if len(f.l.contended) > 0 {
				t.Errorf("without a waiter, the contended locks are %v", f.l.contended)
			}
		})
	}
}

func TestStandbyIsNotTheOldestWaitDuringALockDelay(t *testing.T) {
	f := newScanFixture(t)
	leader := f.joinNow("a", 1, exclusiveInfix, contenderData{Election: true})
	f.joinNow("a", 2, exclusiveInfix, contenderData{Election: true})
	f.zxid++
	f.apply(&znode.Change{Kind: znode.DelayStarted, Zxid: f.zxid, Path: leader.Path(), Session: 1, Expired: true}, nil)
	if _, oldest := f.l.oldestWaits(f.scan.view, f.at.Add(time.Hour)); oldest != 0 {
		t.Errorf("the oldest wait is %v; want none", oldest)
	}
}

func TestWaitInAQueueThatMovesIsNotLong(t *testing.T) {
	f := newScanFixture(t)
	var queue []*znode.Node
	for session := range lease.ID(5) {
		queue = append(queue, f.joinNow("a", session+1, exclusiveInfix, contenderData{}))
	}
	for _, holder := range queue {
		f.at = f.at.Add(9 * time.Minute)
		f.expect("before a release", 0)
		f.leaveNow(holder)
	}
}

func TestLongWaitIsFoundAfterARebuild(t *testing.T) {
	f := newScanFixture(t)
	f.joinNow("a", 1, exclusiveInfix, contenderData{Owner: "ann"})
	f.joinNow("a", 2, exclusiveInfix, contenderData{Owner: "bob"})
	f.l.Rebuilt(f.tree, f.zxid)
	f.l.rebuiltAt = f.at.Add(time.Hour).UnixMilli()
	f.expect("the holder may be new", time.Hour+10*time.Minute)
	f.expect("the queue has not moved since", time.Hour+11*time.Minute, "bob waits for a, ann has a")
	if _, oldest := f.l.oldestWaits(f.scan.view, f.at.Add(time.Hour)); oldest != time.Hour {
		t.Errorf("the oldest wait is %v; want 1h", oldest)
	}
	f.expect("the holder may be a service", longestHold+time.Minute)
}

// One call examines 4,096 locks, so three calls examine 10,000.
func TestScanExaminesAllLocksInTurn(t *testing.T) {
	f := newScanFixture(t)
	const locks = 10_000
	for i := range locks {
		f.zxid++
		name := fmt.Sprintf("n%05d", i)
		f.apply(&znode.Change{Kind: znode.Created, Zxid: f.zxid, Path: "/" + name, Node: znode.Container}, nil)
		if i%1000 == 999 {
			f.holdOften(name, slices.Repeat([]time.Duration{time.Second}, 8)...)
		}
		f.joinNow(name, 2, exclusiveInfix, contenderData{Owner: "ann"})
	}
	for i, want := range []int{4, 8, 10, 10} {
		if holds, _ := f.scan.Next(f.at.Add(time.Hour), time.Time{}); len(holds) != want {
			t.Errorf("call %d: %d long holds; want %d", i+1, len(holds), want)
		}
	}
}

// The member does not know when a hold began before its tree was rebuilt. It must not count that hold from 1970.
func TestHoldFromBeforeARebuildHasNoTimeAfterItsDowngrade(t *testing.T) {
	f := newScanFixture(t)
	writer := f.joinNow("a", 2, writeInfix, contenderData{Owner: "ann"})
	f.l.Rebuilt(f.tree, f.zxid)
	f.zxid++
	reader := f.apply(&znode.Change{
		Kind: znode.Created, Zxid: f.zxid, Token: writer.Czxid(), Time: f.at.UnixMilli(), Node: znode.Ephemeral, Owner: 2, Session: 2,
		Path: strings.Replace(writer.Path(), writeInfix, readInfix, 1),
	}, nil).Node
	f.leaveNow(writer)
	f.leaveNow(reader)

	r := prometheus.NewRegistry()
	r.MustRegister(f.l.Stats.holds)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	if h := families[0].GetMetric()[0].GetHistogram(); h.GetSampleCount() > 0 {
		t.Errorf("the hold counts as %v s", h.GetSampleSum())
	}
}
