package quorum

import (
	"reflect"

	"go.etcd.io/raft/v3"
	"go.uber.org/zap"
)

// KeepEntries sets how many entries raft keeps in memory for a slow follower; 0: the default.
func KeepEntries(c *Config, n uint64) { c.catchUpEntries = n }

// RaftLog returns the indexes of the first and the last entry that m keeps in memory.
func RaftLog(m *Member) (first, last uint64) {
	storage := (*raft.MemoryStorage)(reflect.ValueOf(m.server).Elem().FieldByName("r").FieldByName("raftStorage").UnsafePointer())
	first, _ = storage.FirstIndex()
	last, _ = storage.LastIndex()
	return first, last
}

// LogReceiveFailure logs err as m's etcd does when it cannot receive the leader's database.
func LogReceiveFailure(m *Member, err error) {
	m.server.Logger().Warn("failed to save incoming database snapshot", zap.Error(err))
}

// ErrUnconfirmed is the reason why a member does not send its database.
var ErrUnconfirmed = errUnconfirmed

// MayShareBeforeReady returns nil if m, which is ready, might send its database even if it were not.
func MayShareBeforeReady(m *Member) error {
	unready := &Member{cfg: m.cfg, log: m.log, server: m.server, exit: m.exit, ctx: m.ctx, padding: m.padding}
	return unready.mayShareData()
}
