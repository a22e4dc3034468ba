package store

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// registrationTTL is how long a registration stays after its member has crashed. A member that stops
// cleanly deletes its registration.
const registrationTTL = 10 * time.Second

// encodeRegistration returns the value of this member's registration.
func (s *Store) encodeRegistration(report notice.Report) []byte {
	registration := s.parts.Registration
	registration.Format, registration.Report = record.NewestFormat, report
	return record.AppendRegistration(nil, registration)
}

// registerLoop keeps this member's registration, with its addresses, in the quorum.
func (s *Store) registerLoop() {
	for s.ctx.Err() == nil {
		if err := s.q.KeepKey(s.ctx, record.RegistrationKey(s.self), s.registration, registrationTTL); err != nil && s.ctx.Err() == nil {
			s.log.Debug("registration failed", "err", err)
		}
		clock.Sleep(s.ctx, time.Second)
	}
}

// Registrations returns the registrations of the running members by member id.
func (s *Store) Registrations() map[uint64]record.Registration {
	return s.replica.Registrations()
}

// SetReport replaces the report of problems in this member's registration, and returns whether the report has
// changed. A changed report costs a write to the quorum's log.
func (s *Store) SetReport(report notice.Report) (changed bool) {
	return s.registration.Set(s.encodeRegistration(report))
}

// LateSessions returns up to limit sessions that have ephemeral znodes, and whose keepalives are late; see
// [deadline.LateAfter]. Only the leader knows them: on other members, ok is false.
func (s *Store) LateSessions(limit int) (late deadline.Late, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writer == nil || !s.writer.Serving() {
		return deadline.Late{}, false
	}
	return s.parts.Tracker.Late(clock.Boot(), limit), true
}
