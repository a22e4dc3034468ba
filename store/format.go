package store

import (
	"github.com/lockkeeper/lockkeeper/store/record"
)

// commonFormat returns the newest storage format that all members can read. It assumes that a member without a
// registration reads only format 1. In a new cluster it assumes format 2, because versions that read only format 1
// cannot found a cluster together with later ones.
func (s *Store) commonFormat() record.Format {
	assumed := record.Format1
	if s.Identity().ID == 0 { // a new cluster
		assumed = record.Format2
	}
	common, registrations := record.NewestFormat, s.replica.Registrations()
	for _, m := range s.q.Members() {
		if !m.Self {
			common = min(common, max(registrations[m.ID].Format, assumed))
		}
	}
	return common
}

// SupportsAccounts reports whether the cluster uses storage format 2 or later, in which all members support accounts
// and a session records the account and protocol of its client.
func (s *Store) SupportsAccounts() bool { return s.replica.Position().Guard.Format >= record.Format2 }

// SupportsAttempts reports whether this member's tree shows storage format 3 or later, in which every leader
// knows the operations on attempts. Once it has returned true, it always does, because the format never goes back.
func (s *Store) SupportsAttempts() bool { return s.replica.Position().Guard.Format >= record.Format3 }

// allowCompaction lets etcd remove the batches whose changes are already saved in its keys; see [record.Marker].
func (s *Store) allowCompaction() {
	at := s.replica.Position()
	s.q.AllowCompaction(at.Compactable())
}
