package store

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

const (
	livenessMethod  = "Liveness"  // of the forwarding service; takes a JSON array of session ids
	livenessTimeout = time.Second // for the leader's answer
)

// The errors of [Store.Liveness]. Operators read their texts.
var (
	errNoLeader     = errors.New("this member knows no leader, and only the leader receives keepalives")
	errLeaderSilent = errors.New("the leader does not answer, or has no quorum")
)

// Liveness asks the leader about the keepalives of sessions. The result omits sessions that the leader does not have.
// Liveness waits for at most a second, and not at all if this member knows no leader. It writes nothing to the log.
func (s *Store) Liveness(ctx context.Context, ids []znode.SessionID) (map[znode.SessionID]deadline.Liveness, error) {
	ctx, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	switch s.q.Leader() {
	case 0:
		return nil, errNoLeader
	case s.self:
		return s.localLiveness(ctx, ids)
	}
	return s.remoteLiveness(ctx, ids)
}

// remoteLiveness is Liveness on a follower.
func (s *Store) remoteLiveness(ctx context.Context, ids []znode.SessionID) (map[znode.SessionID]deadline.Liveness, error) {
	conn := s.leaderConn.Load()
	if conn == nil {
		return nil, errLeaderSilent
	}
	question, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}
	var answer wrapperspb.BytesValue
	err = conn.Invoke(ctx, "/"+ForwardServiceName+"/"+livenessMethod, wrapperspb.Bytes(question), &answer)
	var found map[znode.SessionID]deadline.Liveness
	if err != nil || json.Unmarshal(answer.Value, &found) != nil {
		return nil, errLeaderSilent
	}
	return found, nil
}

// localLiveness is Liveness on the leader.
func (s *Store) localLiveness(ctx context.Context, ids []znode.SessionID) (map[znode.SessionID]deadline.Liveness, error) {
	// A deposed leader receives no keepalives, so live clients would look dead. After Sync, it knows of its successor.
	if !s.opened.Load() || s.Sync(ctx) != nil || !s.q.IsLeader() {
		return nil, errLeaderSilent
	}
	found := make(map[znode.SessionID]deadline.Liveness, len(ids))
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.writer.Serving() {
		return nil, errLeaderSilent
	}
	now := clock.Boot()
	for _, id := range ids {
		if l, ok := s.parts.Tracker.Liveness(id, now); ok {
			found[id] = l
		}
	}
	return found, nil
}

// serveLiveness answers the Liveness of another member.
func (s *Store) serveLiveness(g grpc.ServerStream) error {
	var question wrapperspb.BytesValue
	if err := g.RecvMsg(&question); err != nil {
		return err
	}
	var ids []znode.SessionID
	if err := json.Unmarshal(question.Value, &ids); err != nil {
		return status.Error(codes.InvalidArgument, "send a JSON array of session ids")
	}
	if len(ids) == 0 && s.commitOverdue() { // the question of leaderServes
		return status.Error(codes.Unavailable, "the leader waits for a commit")
	}
	found, err := s.localLiveness(g.Context(), ids)
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	answer, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return g.SendMsg(wrapperspb.Bytes(answer))
}
