package store

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// newRandomID returns a random positive number. It identifies one run of a member, or a cluster.
func newRandomID() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails, as documented
	return binary.LittleEndian.Uint64(b[:])>>1 | 1
}

// newIdentity returns a random id and secret for a new cluster.
func newIdentity() record.Identity {
	var id record.Identity
	id.ID = newRandomID()
	rand.Read(id.Secret[:])
	return id
}

// Identity returns the cluster's id and secret. Both are zero until the cluster's first leader has chosen them and
// this member's tree shows them.
func (s *Store) Identity() record.Identity { return s.replica.Position().Identity }

// AwaitIdentity is Identity, but waits until a new cluster has its id and secret. It returns ErrUnavailable
// when ctx ends, and ErrClosed when the store closes.
func (s *Store) AwaitIdentity(ctx context.Context) (record.Identity, error) {
	for {
		if id := s.Identity(); id.ID != 0 {
			return id, nil
		}
		if s.ctx.Err() != nil {
			return record.Identity{}, ErrClosed
		}
		if !clock.Sleep(ctx, pollInterval) {
			return record.Identity{}, errors.Join(ErrUnavailable, context.Cause(ctx))
		}
	}
}
