package quorum

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A hashRange is the request of hashMethod. Equal data has equal hashes only for the same range.
type hashRange struct {
	Revision  int64 `json:"revision"`
	Compacted int64 `json:"compacted"` // -1: never
}

func rangeOf(h mvcc.KeyValueHash) hashRange { return hashRange{h.Revision, h.CompactRevision} }

// A hashReply is the response to a hashRange.
type hashReply struct {
	Hash    *uint32 `json:"hash"`    // nil: the member does not have that range
	Behind  bool    `json:"behind"`  // it may have the range later
	Reached int64   `json:"reached"` // its current revision
}

// A hashRequest is a way to ask a member for a hash.
type hashRequest func(peerLink, context.Context, hashRange) (hashReply, error)

// viewHash asks the member to hash a view, which does not disturb it. It falls back to etcdHash if only the peer
// listener answers: etcd serves the client listener only after its first contact with a quorum.
func (l peerLink) viewHash(ctx context.Context, want hashRange) (hashReply, error) {
	reply, err := l.callHash(ctx, want)
	if status.Code(err) == codes.Unavailable { // a pause or a broken connection is no reason to stall the member
		if _, err = l.identify(ctx, 0); err == nil {
			reply, err = l.callHash(ctx, want)
		}
	}
	if status.Code(err) == codes.Unavailable || errors.Is(err, ErrNoMember) {
		return l.etcdHash(ctx, want)
	}
	return reply, err
}

func (l peerLink) callHash(ctx context.Context, want hashRange) (reply hashReply, err error) {
	conn, err := l.from.Dial(l.to.ID)
	if err != nil {
		return reply, err
	}
	defer func() { _ = conn.Close() }() // the call has ended
	err = invoke(ctx, conn, hashMethod, want, &reply)
	if old := l.from.oldPeer.Load(); status.Code(err) == codes.Unimplemented {
		l.from.oldPeer.Store(new(l.to.Name))
	} else if old != nil && *old == l.to.Name {
		l.from.oldPeer.CompareAndSwap(old, nil)
	}
	return reply, err
}

// OldPeer returns the name of a member whose version is too old to confirm this member's data, or "" if the last comparison
// has found none, or that member was removed since.
func (m *Member) OldPeer() string {
	name := m.oldPeer.Load()
	if name != nil && slices.ContainsFunc(m.Members(), func(i MemberInfo) bool { return i.Name == *name }) {
		return *name
	}
	return ""
}

// etcdHash sends etcd's request to the peer listener. Unless a compaction has stored the hash, the member applies nothing
// until it has read its whole database, even if ctx ends.
func (l peerLink) etcdHash(ctx context.Context, want hashRange) (hashReply, error) {
	r, err := etcdserver.HashByRev(ctx, types.ID(l.from.ClusterID()), &http.Client{Transport: l}, l.to.PeerURLs[0], want.Revision)
	switch {
	case errors.Is(err, rpctypes.ErrFutureRev):
		return hashReply{Behind: true}, nil
	case err != nil, want != hashRange{r.HashRevision, r.CompactRevision}:
		return hashReply{}, err
	}
	return hashReply{Hash: &r.Hash, Reached: r.GetHeader().GetRevision()}, nil
}

// handleHash serves viewHash. It stops when the asking member leaves.
func (m *Member) handleHash(ctx context.Context, body []byte) (hashReply, error) {
	var want hashRange
	if err := json.Unmarshal(body, &want); err != nil {
		return hashReply{}, status.Errorf(codes.InvalidArgument, "request for a hash: %v", err)
	}
	if err := m.beginCall(); err != nil {
		return hashReply{}, err
	}
	defer m.endCall()
	ctx, cancel := m.callContext(ctx)
	defer cancel()
	for _, stored := range m.server.KV().HashStorage().Hashes() {
		if rangeOf(stored) == want {
			return hashReply{Hash: &stored.Hash, Reached: m.Revision()}, nil
		}
	}
	// Each view costs a commit of the database, and a member that is behind is asked again and again.
	if revision, compacted := m.revisions(); revision < want.Revision || compacted < want.Compacted {
		return hashReply{Behind: true}, nil
	}
	view, release, err := m.openView()
	if errors.Is(err, ErrDefragRunning) {
		return hashReply{Behind: true}, nil
	}
	if err != nil {
		return hashReply{}, err
	}
	defer release()
	if view.compacted != want.Compacted || view.compacted > want.Revision {
		return hashReply{}, nil
	}
	reached := view.revision
	view.revision = want.Revision
	h, err := view.hash(ctx)
	if err != nil && ctx.Err() == nil {
		m.log.Error("cannot read the database; restart this member, so that it checks its files", "err", err)
	}
	return hashReply{Hash: &h.Hash, Reached: reached}, err
}
