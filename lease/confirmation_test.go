package lease_test

import (
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestOnlyALaterKeepAliveAnswersACaller(t *testing.T) {
	s := lease.New(lease.Config{})
	earlier := clock.Boot() - time.Second
	pending := s.ExpectKeepAlive(1)
	later := clock.Boot()
	s.Confirmed(1, earlier)
	s.Confirmed(1, later)
	if sent, err := pending.Wait(t.Context()); err != nil || sent != later {
		t.Errorf("Wait = %v, %v; want %v", sent, err, later)
	}
}

func TestEndOfASessionIsNoConfirmation(t *testing.T) {
	s := lease.New(lease.Config{})
	pending := s.ExpectKeepAlive(1)
	s.Changed(&znode.Change{Kind: znode.SessionClosed, Session: 1, Expired: true})
	_, err := pending.Wait(t.Context())
	membertest.CheckError(t, "Wait", err, lease.ErrLost)
}

func TestDeadlineCountsFromTheSending(t *testing.T) {
	if left := time.Until(lease.Deadline(clock.Boot()-time.Minute, time.Hour)); left > 59*time.Minute {
		t.Errorf("%v are left of an hour that began a minute ago", left)
	}
}

func TestKeepAlivesOfAConnection(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	id := open(t, m, lease.Options{TTL: lease.MaxTTL, Owner: znode.Owner{Member: 1, Generation: 2}}).Session.ID
	current := []lease.Attachment{{ID: id, Generation: 2}}

	_, err := m.Sessions.KeepAlive(patient(t), id, 1)
	membertest.CheckError(t, "KeepAlive of an earlier connection", err, znode.ErrSessionMoved)

	m.Close() // now no keepalive is confirmed
	_, err = m.Sessions.KeepAliveAll(membertest.Context(t, time.Millisecond), current)
	membertest.CheckError(t, "KeepAliveAll without a confirmation", err, store.ErrUnavailable)
	expire := sync.OnceFunc(func() { m.Sessions.Changed(&znode.Change{Kind: znode.SessionClosed, Session: id, Expired: true}) })
	if lost, err := m.Sessions.KeepAliveAll(membertest.OnWait(patient(t), expire), current); err != nil || len(lost) != 1 {
		t.Errorf("KeepAliveAll while the session expires = %v, %v; want that it is lost", lost, err)
	}
}

func TestEarlierConnectionRenewsNoSession(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	id := open(t, m, lease.Options{TTL: lease.MaxTTL, Owner: znode.Owner{Member: 1, Generation: 2}}).Session.ID
	for _, generation := range []int64{1, 2} {
		pending := m.Sessions.ExpectKeepAlive(id)
		if lost, err := m.Sessions.KeepAliveAll(patient(t), []lease.Attachment{{ID: id, Generation: generation}}); err != nil || len(lost) > 0 {
			t.Fatalf("KeepAliveAll with generation %d = %v, %v", generation, lost, err)
		}
		marker := clock.Boot() + time.Hour
		m.Sessions.Confirmed(id, marker) // answers pending unless a keepalive has
		sent, err := pending.Wait(patient(t))
		if renewed := sent != marker; err != nil || renewed != (generation == 2) {
			t.Errorf("generation %d has renewed the session of generation 2: %v, %v", generation, renewed, err)
		}
	}
}
