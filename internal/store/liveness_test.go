package store_test

import (
	"encoding/json"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A deposed leader receives no keepalives. If it answered, a live client would look dead, and an operator might take
// its lock.
func TestOnlyTheCurrentLeaderReportsKeepalives(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	old := membertest.WaitLeader(t, members...)
	others := slices.DeleteFunc(slices.Clone(members), func(m *membertest.Member) bool { return m == old })
	id := membertest.OpenSession(t, old)
	ids := []znode.SessionID{id}

	// ask is the question of a follower that takes old for the leader.
	conn, err := others[0].Quorum.Dial(old.Quorum.ID())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	question, err := json.Marshal(ids)
	if err != nil {
		t.Fatal(err)
	}
	ask := func() error {
		return conn.Invoke(membertest.StepContext(t), "/"+store.ForwardServiceName+"/Liveness", wrapperspb.Bytes(question), new(wrapperspb.BytesValue))
	}
	quorumtest.Eventually(t, "the leader answers", func() bool { return ask() == nil })

	membertest.Isolate(old)
	if found, err := old.Store.Liveness(t.Context(), ids); err == nil {
		t.Errorf("a leader that has just been cut off reports %+v; want an error", found)
	}
	quorumtest.Eventually(t, "the others elect a leader", func() bool { return others[0].Quorum.IsLeader() || others[1].Quorum.IsLeader() })
	membertest.Heal(old)
	if membertest.WaitLeader(t, members...) == old {
		t.Fatal("the deposed leader leads again")
	}
	if err := ask(); status.Code(err) != codes.Unavailable {
		t.Errorf("a question to the deposed leader = %v; want Unavailable", err)
	}

	// The deposed leader asks its successor.
	quorumtest.Eventually(t, "the deposed leader reports a keepalive that its successor has received", func() bool {
		if _, err := others[0].Sessions.KeepAlive(membertest.StepContext(t), id, 0); err != nil {
			return false
		}
		found, _ := old.Store.Liveness(t.Context(), ids) // after an error, the session is not found
		l, ok := found[id]
		return ok && !l.Inherited
	})
}
