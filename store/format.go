package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store/record"
)

// commonFormat returns the newest storage format that all members can read. For a member without a registration, it assumes:
//   - format 3 at the first takeover after a restore, so that a late member does not turn off accounts and attempts;
//   - format 2 in a new cluster, because versions that read only format 1 cannot found a cluster together with later ones;
//   - otherwise format 1.
func (s *Store) commonFormat() record.Format {
	assumed := record.Format1
	switch {
	case s.justRestored():
		assumed = record.Format3
	case s.Identity().ID == 0:
		assumed = record.Format2
	}
	common, registrations := record.NewestFormat, s.replica.Registrations()
	for _, m := range s.q.Members() {
		reads := assumed
		if registration, ok := registrations[m.ID]; ok {
			reads = max(registration.Format, record.Format1) // 0.1.0 registers no format
		}
		if !m.Self {
			common = min(common, reads)
		}
	}
	return common
}

// justRestored reports whether a restore has turned the data into storage format 1, and no leader has taken over since.
func (s *Store) justRestored() bool {
	at := s.replica.Position()
	return at.Guard.Format == record.Format1 && at.Epoch.Member == 0
}

// formatChosen reports whether the tree shows the cluster's id and the storage format in which it serves. In a new or
// restored cluster, the first takeover chooses the format.
func (s *Store) formatChosen() bool { return s.Identity().ID != 0 && !s.justRestored() }

// foundersTimeout is how long the first leader of a new or restored cluster waits for the registrations of the other members.
const foundersTimeout = 5 * time.Second

// awaitsFounders reports whether this leader must still delay the first takeover of a new or restored cluster.
// Without the registrations of all members, that takeover must assume which storage formats they read.
// Store.mu must be held.
func (s *Store) awaitsFounders(now time.Duration) bool {
	if s.writer.Leading() || s.formatChosen() {
		return false
	}
	registrations := s.replica.Registrations()
	return now < s.foundersDeadline && slices.ContainsFunc(s.q.Members(), func(m quorum.MemberInfo) bool {
		_, registered := registrations[m.ID]
		return !registered && !m.Self
	})
}

// SupportsAccounts reports whether the cluster uses storage format 2 or later, in which all members support accounts
// and a session records the account and protocol of its client.
func (s *Store) SupportsAccounts() bool { return s.replica.Position().Guard.Format >= record.Format2 }

// SupportsAttempts reports whether this member's tree shows storage format 3 or later, in which every leader
// knows the operations on attempts. Once it has returned true, it always does, because the format never goes back.
func (s *Store) SupportsAttempts() bool { return s.replica.Position().Guard.Format >= record.Format3 }

// NewestFormat implements [quorum.Formats].
func (*Store) NewestFormat() int { return int(record.NewestFormat) }

// CheckJoin implements [quorum.Formats].
func (s *Store) CheckJoin(ctx context.Context, reads int) error {
	if !s.opened.Load() || !s.formatChosen() {
		return fmt.Errorf("%w: this member does not know the cluster's storage format yet", ErrUnavailable)
	}
	if err := s.Sync(ctx); err != nil {
		return err
	}
	return s.checkFormat(reads)
}

// CheckMember implements [quorum.Formats]. It accepts a member without a registration, whose version is not known.
func (s *Store) CheckMember(id uint64) error {
	if !s.opened.Load() {
		return nil
	}
	registration, ok := s.replica.Registrations()[id]
	if !ok {
		return nil
	}
	return s.checkFormat(int(max(registration.Format, record.Format1)))
}

// checkFormat returns quorum.ErrOldVersion if the tree shows a later storage format than reads.
func (s *Store) checkFormat(reads int) error {
	if used := int(s.replica.Position().Guard.Format); reads < used {
		return fmt.Errorf("%w: it reads storage formats up to %d, and the cluster uses format %d: install version %s on it",
			quorum.ErrOldVersion, reads, used, s.parts.Registration.Version)
	}
	return nil
}

// replaceOldLeaders takes leadership from a member that cannot read the storage format, until the store closes.
// Released versions continue to run and to vote when they meet a later format, so raft can elect them.
func (s *Store) replaceOldLeaders() {
	tick := time.Tick(time.Second)
	for {
		select {
		case <-s.q.LeaderChanged():
		case <-tick:
		case <-s.ctx.Done():
			return
		}
		leader := s.q.Leader()
		if leader == s.self || !isClosed(s.trusted) {
			continue // the registration may still be that of the leader's last run
		}
		if reason := s.CheckMember(leader); reason != nil {
			s.log.Warn("taking leadership from a member that cannot read the data", "leader", fmt.Sprintf("%016x", leader), "err", reason)
			s.requestLeadership(s.ctx)
		}
	}
}

// laterFormat returns the [record.FormatError] in err, or nil.
func laterFormat(err error) *record.FormatError {
	later, _ := errors.AsType[*record.FormatError](err)
	return later
}

// allowCompaction lets etcd remove the batches whose changes are already saved in its keys; see [record.Marker].
func (s *Store) allowCompaction() {
	at := s.replica.Position()
	s.q.AllowCompaction(at.Compactable())
}
