package quorum

import (
	"reflect"

	"go.etcd.io/raft/v3"
)

// RaftLog returns the indexes of the first and the last entry that m keeps in memory.
func RaftLog(m *Member) (first, last uint64) {
	storage := (*raft.MemoryStorage)(reflect.ValueOf(m.server).Elem().FieldByName("r").FieldByName("raftStorage").UnsafePointer())
	first, _ = storage.FirstIndex()
	last, _ = storage.LastIndex()
	return first, last
}
