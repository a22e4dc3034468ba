package store_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/quorum"
)

func TestOnlyAMemberThatReadsTheFormatMayJoin(t *testing.T) {
	t.Parallel()
	s, ctx := membertest.StartOne(t).Store, membertest.StepContext(t)
	membertest.CheckError(t, "a member that reads the format", s.CheckJoin(ctx, s.NewestFormat()), nil)
	membertest.CheckError(t, "an older member", s.CheckJoin(ctx, s.NewestFormat()-1), quorum.ErrOldVersion)
}
