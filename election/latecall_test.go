package election_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestLateCallOfAnEarlierConnectionIsRejected(t *testing.T) {
	t.Parallel()
	m, ctx := membertest.StartOne(t), membertest.StepContext(t)
	session := membertest.OpenSession(t, m)
	membertest.MoveUnseen(t, m, session, 1)
	lead(t, m, candidate("e", session, "first", 0))
	next := enqueue(t, m, candidate("e", membertest.OpenSession(t, m), "second", 0))

	membertest.MoveUnseen(t, m, session, 2)
	_, err := m.Elections.Proclaim(ctx, election.Proclamation{Name: "e", Session: session, Generation: 1, Value: "late"})
	membertest.CheckError(t, "Proclaim", err, znode.ErrSessionMoved)

	membertest.MoveUnseen(t, m, session, 3)
	_, err = m.Elections.HandOver(ctx, election.HandOver{Name: "e", Session: session, Generation: 2, Candidate: next.Token})
	membertest.CheckError(t, "HandOver", err, znode.ErrSessionMoved)
}
