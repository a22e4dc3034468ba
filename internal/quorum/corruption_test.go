package quorum_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMemberStopsWhenItsDataDiffersFromTheMajority(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		configs[i].CompactEvery, configs[i].KeepRevisions, configs[i].CompareEvery = 20*time.Millisecond, 1, 50*time.Millisecond
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	put(t, members[0], "a", "sound")
	bad := members[2]
	quorumtest.Eventually(t, "the member has the write", func() bool { return bad.Revision() >= members[0].Revision() })
	if err := quorum.CorruptValue(bad, "a"); err != nil {
		t.Fatal(err)
	}
	quorumtest.Eventually(t, "the member stops", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		// The write is only something to compact. It fails if the member that stops has led.
		_, _ = members[0].Txn(ctx, quorum.Txn{Ops: []quorum.Op{{Key: "b", Value: []byte("more")}}})
		return errors.Is(bad.Err(), quorum.ErrDataDiffers)
	})
	for _, m := range members {
		if m != bad && m.Err() != nil {
			t.Errorf("%s, whose data is correct, has stopped too: %v", m.Name(), m.Err())
		}
	}
	if bad.Differences() == 0 {
		t.Error("Differences = 0 after a difference")
	}
	_ = bad.Close(t.Context())
	if m, err := quorum.Start(t.Context(), configs[2]); !errors.Is(err, quorum.ErrDataDiffers) {
		t.Errorf("restart = %v; want ErrDataDiffers", err)
		if err == nil {
			quorumtest.Close(t, m)
		}
	}
}
