package lease_test

import (
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestGrantedTTL(t *testing.T) {
	m := membertest.StartOne(t)
	for _, c := range []struct{ ask, want time.Duration }{
		{0, lease.DefaultTTL},
		{time.Millisecond, lease.MinTTL},
		{2 * time.Second, 2 * time.Second},
		{time.Minute, time.Minute},
		{time.Hour, time.Hour},
		{48 * time.Hour, lease.MaxTTL},
	} {
		before := time.Now()
		s := open(t, m, lease.Options{TTL: c.ask})
		if s.Session.TTL != c.want {
			t.Errorf("requested TTL %v, granted %v; want %v", c.ask, s.Session.TTL, c.want)
		}
		if d := s.Deadline.Sub(before); d < c.want-50*time.Millisecond || time.Until(s.Deadline) > c.want {
			t.Errorf("the deadline is %v after the opening; want about %v", d, c.want)
		}
	}
	_, err := m.Sessions.Open(patient(t), lease.Options{TTL: -1})
	if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "ttl" {
		t.Errorf("Open with a negative TTL = %v; want an InputError for ttl", err)
	}
}

func TestSessions(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := members[0], members[1]

	t.Run("labels", func(t *testing.T) {
		labels := map[string]string{"host": "h", "pid": "12", "name": "worker"}
		s := open(t, a, lease.Options{Labels: labels, OneShot: true})
		got, revision, err := b.Sessions.Get(patient(t), s.Session.ID, store.Read{MinRevision: s.Revision})
		if err != nil || revision < s.Revision {
			t.Fatalf("Get = %v, %v", revision, err)
		}
		if diff := cmp.Diff(s.Session, got); diff != "" {
			t.Errorf("the session at another member (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff(labels, got.Labels); diff != "" || !got.OneShot {
			t.Errorf("labels (-want +got):\n%s", diff)
		}
	})
	t.Run("request id", func(t *testing.T) {
		o := lease.Options{RequestID: "the same"}
		first, again, other := open(t, a, o), open(t, a, o), open(t, b, o)
		if first.Session.ID != again.Session.ID || first.Session.ID != other.Session.ID {
			t.Errorf("one request id opened several sessions: %v, %v, %v", first, again, other)
		}
		if open(t, a, lease.Options{RequestID: "another"}).Session.ID == first.Session.ID {
			t.Error("two request ids opened the same session")
		}
		if _, err := a.Sessions.Close(patient(t), first.Session.ID, znode.Owner{}); err != nil {
			t.Fatal(err)
		}
		if anew := open(t, b, o); anew.Session.ID != first.Session.ID {
			t.Error("after the session's end, its request id opened a session with another id")
		}
		ids := map[lease.ID]bool{}
		for _, c := range [][2]string{{"job", ""}, {"job", "ab"}, {"joba", "b"}, {"jobab", ""}} { // request id and account
			ctx := patient(t)
			if c[1] != "" {
				ctx = access.WithClient(ctx, &access.Client{Accounts: []string{c[1]}})
			}
			record, err := a.Sessions.NewRecord(ctx, lease.Options{RequestID: c[0]})
			if err != nil || ids[record.ID] {
				t.Errorf("the request id %q of the account %q has the session id of another one, or fails: %v", c[0], c[1], err)
			}
			ids[record.ID] = true
		}
	})
	t.Run("keepalive at every member", func(t *testing.T) {
		s := open(t, a, lease.Options{})
		for _, m := range members {
			before := time.Now()
			result, err := m.Sessions.KeepAlive(patient(t), s.Session.ID, 0)
			if err != nil {
				t.Fatal(err)
			}
			if d := result.Deadline.Sub(before); d < lease.DefaultTTL-time.Second || time.Until(result.Deadline) > lease.DefaultTTL {
				t.Errorf("the deadline is %v after the start of a keepalive at %s", d, m.Name())
			}
		}
	})
	t.Run("close", func(t *testing.T) {
		s := open(t, a, lease.Options{})
		id := s.Session.ID
		ephemeral(t, b, id, "/gone")
		revision, err := b.Sessions.Close(patient(t), id, znode.Owner{})
		if err != nil || revision <= s.Revision {
			t.Fatalf("Close = %d, %v", revision, err)
		}
		if exists(b, "/gone") {
			t.Error("the session's ephemeral still exists")
		}
		if err := a.Store.WaitRevision(patient(t), revision); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*membertest.Member{a, b} {
			_, err = m.Sessions.Close(patient(t), id, znode.Owner{})
			wantLost(t, err, id, lease.Closed)
			_, err = m.Sessions.KeepAlive(patient(t), id, 0)
			wantLost(t, err, id, lease.Closed)
			_, _, err = m.Sessions.Get(patient(t), id, store.Read{Linearizable: true})
			wantLost(t, err, id, lease.Closed)
			_, err = m.Sessions.Move(patient(t), id, znode.Owner{Member: 1, Generation: 1}, 0)
			wantLost(t, err, id, lease.Closed)
		}
		_, err = a.Sessions.KeepAlive(patient(t), 12345, 0)
		wantLost(t, err, 12345, lease.Unknown)
	})
	t.Run("keepalive during a close", func(t *testing.T) {
		for range 30 {
			id := open(t, a, lease.Options{}).Session.ID
			done := make(chan error, 1)
			go func() {
				_, err := b.Sessions.KeepAlive(patient(t), id, 0)
				done <- err
			}()
			if _, err := a.Sessions.Close(patient(t), id, znode.Owner{}); err != nil {
				t.Fatal(err)
			}
			if err := <-done; err != nil && !errors.Is(err, lease.ErrLost) {
				t.Fatalf("KeepAlive = %v", err)
			}
			// A caller that expects a keepalive of an ended session gets the loss, too, without any wait.
			_, err := a.Sessions.ExpectKeepAlive(id).Wait(membertest.Context(t, 0))
			wantLost(t, err, id, lease.Closed)
		}
	})
	t.Run("moves", func(t *testing.T) {
		id := open(t, a, lease.Options{}).Session.ID
		owner := znode.Owner{Member: a.Quorum.ID(), Generation: 1}
		moved, err := a.Sessions.Move(patient(t), id, owner, 0)
		if err != nil || moved.Owner != owner || moved.TTL != lease.DefaultTTL {
			t.Fatalf("Move = %+v, %v", moved, err)
		}
		next := znode.Owner{Member: b.Quorum.ID(), Generation: 2}
		if moved, err = b.Sessions.Move(patient(t), id, next, time.Minute); err != nil || moved.Owner != next || moved.TTL != time.Minute {
			t.Fatalf("Move = %+v, %v", moved, err)
		}
		if _, err := b.Sessions.KeepAlive(patient(t), id, 2); err != nil {
			t.Errorf("KeepAlive with the newest generation = %v", err)
		}
		if _, err := b.Sessions.KeepAlive(patient(t), id, 1); !errors.Is(err, znode.ErrSessionMoved) {
			t.Errorf("KeepAlive with an older generation = %v; want ErrSessionMoved", err)
		}
		// The leader rejects a late write over the old connection, at whichever member it arrives.
		for _, m := range members {
			out, err := m.Store.Do(patient(t), &znode.Request{Session: id, Owner: owner, Ops: []znode.Op{{
				Kind: znode.OpCreate, Path: "/late", ACL: znode.OpenACL,
			}}})
			if err != nil || out.Code != znode.ErrSessionMoved {
				t.Errorf("a write over the old connection: %v, %v; want ErrSessionMoved", out.Code, err)
			}
		}
	})
	t.Run("list", func(t *testing.T) {
		want := map[lease.ID]bool{}
		for range 7 {
			want[open(t, a, lease.Options{}).Session.ID] = true
		}
		got, after := map[lease.ID]bool{}, lease.ID(0)
		last := lease.ID(0)
		for {
			list, next, _, err := b.Sessions.List(patient(t), after, 3, store.Read{Linearizable: true})
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range list {
				if s.ID <= last {
					t.Errorf("session %v follows %v; want ascending ids", s.ID, last)
				}
				last, got[s.ID] = s.ID, true
			}
			if after = next; after == 0 {
				break
			}
		}
		for id := range want {
			if !got[id] {
				t.Errorf("%v is not in the list", id)
			}
		}
	})
}

func TestSessionLimit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Lease = lease.Config{MaxSessions: 3, MinTTL: time.Minute, MaxTTL: time.Minute}
	})
	var ids []lease.ID
	for i := range 3 {
		s := open(t, m, lease.Options{TTL: 5 * time.Second, RequestID: fmt.Sprint(i)})
		if s.Session.TTL != time.Minute {
			t.Errorf("granted TTL %v; want a minute", s.Session.TTL)
		}
		ids = append(ids, s.Session.ID)
	}
	if _, err := m.Sessions.Open(patient(t), lease.Options{}); !errors.Is(err, lease.ErrTooManySessions) {
		t.Errorf("Open above the limit = %v; want ErrTooManySessions", err)
	}
	if s := open(t, m, lease.Options{RequestID: "2"}); s.Session.ID != ids[2] {
		t.Errorf("a retry at the limit opened session %v; want %v", s.Session.ID, ids[2])
	}
	if _, err := m.Sessions.Close(patient(t), ids[0], znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	open(t, m, lease.Options{})
}

func TestMetricsCountOneShotSessions(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	r := prometheus.NewPedanticRegistry()
	m.Sessions.Register(r)
	open(t, m, lease.Options{})
	h, err := m.Locks.Acquire(patient(t), lock.Request{Name: "x"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "x", Session: h.Session}); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]float64{"opened_total": 2, "closed_total": 1, "active": 1} {
		families, err := r.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if v := f.GetMetric()[0]; f.GetName() == "lockkeeper_lease_"+name && v.GetCounter().GetValue()+v.GetGauge().GetValue() != want {
				t.Errorf("%s is %v; want %v", f.GetName(), v, want)
			}
		}
	}
}

// TestSessionsSurviveARestartOfAllMembers stops all members for a while.
func TestSessionsSurviveARestartOfAllMembers(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	var ids []lease.ID
	for i := range 20 {
		s := open(t, members[i%3], lease.Options{TTL: time.Hour, RequestID: fmt.Sprint(i)})
		ids = append(ids, s.Session.ID)
	}
	const shortTTL = 5 * time.Second
	opened := time.Now()
	short := open(t, members[0], lease.Options{TTL: shortTTL}).Session.ID
	membertest.RestartAll(t, members)
	_, err := members[0].Sessions.KeepAlive(patient(t), short, 0)
	survived := err == nil
	if !survived && time.Since(opened) < shortTTL { // a very slow restart can take longer than the TTL
		t.Errorf("KeepAlive within the TTL = %v", err)
	}
	for i, id := range ids {
		if _, err := members[(i+1)%3].Sessions.KeepAlive(patient(t), id, 0); err != nil {
			t.Errorf("KeepAlive after the restart = %v", err)
		}
	}
	quorumtest.Eventually(t, "the short session ends", func() bool { return count(members[0]) == len(ids) })
	if survived {
		_, err = members[0].Sessions.KeepAlive(patient(t), short, 0)
		wantLost(t, err, short, lease.Expired)
	}
}

// TestLargeSessionIsLostAtOnce closes a session with so many ephemerals that their deletion takes
// several batches. From the first batch on, the session must be lost for all readers, although
// Close returns only after the last one.
func TestLargeSessionIsLostAtOnce(t *testing.T) {
	m := membertest.StartOne(t)
	id := open(t, m, lease.Options{TTL: time.Minute}).Session.ID
	const many, each = 3000, 100
	for i := range many / each {
		r := &znode.Request{Session: id}
		for j := range each {
			r.Ops = append(r.Ops, znode.Op{Kind: znode.OpCreate, Path: fmt.Sprintf("/e%d-%d", i, j), ACL: znode.OpenACL, Node: znode.Ephemeral})
		}
		if out, err := m.Store.Do(patient(t), r); err != nil || out.Code != znode.OK {
			t.Fatalf("create: %v, %v", out.Code, err)
		}
	}
	closed := make(chan error, 1)
	go func() {
		_, err := m.Sessions.Close(patient(t), id, znode.Owner{})
		closed <- err
	}()
	for alive(m, id) {
		if err := m.Store.WaitRevision(patient(t), m.Store.Revision()+1); err != nil {
			t.Fatal(err)
		}
	}
	_, err := m.Sessions.KeepAlive(patient(t), id, 0)
	wantLost(t, err, id, lease.Closed)
	if list, _, _, err := m.Sessions.List(patient(t), 0, 10, store.Read{}); err != nil || len(list) != 0 {
		t.Errorf("List = %v, %v; want none", list, err)
	}
	if err := <-closed; err != nil {
		t.Errorf("Close = %v", err)
	}
	if exists(m, "/e0-0") || exists(m, fmt.Sprintf("/e%d-%d", many/each-1, each-1)) {
		t.Error("ephemerals still exist after Close has returned")
	}
}

// TestListReadsEachSessionOnce reads a long list in short pages. If each page read all sessions,
// listing would allocate 50 times as many bytes.
func TestListReadsEachSessionOnce(t *testing.T) {
	m := membertest.StartOne(t)
	const sessions, page = 10_000, 10
	opened := make(chan error, sessions)
	for i := range sessions {
		r := &znode.Request{Ops: []znode.Op{{Kind: znode.OpOpenSession, Session: znode.Session{ID: lease.ID(i + 1), TTL: lease.MaxTTL}}}}
		if err := m.Store.Start(r, func(o znode.Outcome, err error) {
			if err == nil && o.Code != znode.OK {
				err = o.Code
			}
			opened <- err
		}); err != nil {
			t.Fatal(err)
		}
	}
	for range sessions {
		if err := <-opened; err != nil {
			t.Fatal(err)
		}
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	seen, last := 0, lease.ID(0)
	for {
		list, next, _, err := m.Sessions.List(t.Context(), last, page, store.Read{})
		if err != nil {
			t.Fatal(err)
		}
		seen += len(list)
		if next == 0 {
			break
		}
		last = next
	}
	runtime.ReadMemStats(&after)
	if seen != sessions {
		t.Errorf("the pages have %d sessions in total; want %d", seen, sessions)
	}
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > sessions*2048 {
		t.Errorf("listing %d sessions allocated %d bytes for each; want at most 2048", sessions, bytes/sessions)
	}
}
