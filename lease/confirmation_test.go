package lease_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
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
