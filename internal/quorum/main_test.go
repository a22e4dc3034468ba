package quorum_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

// lostWrites are the errors of a write that raft has dropped, or has not committed in time.
var lostWrites = []error{
	quorum.ErrDropped, etcderrors.ErrTimeout, etcderrors.ErrTimeoutDueToLeaderFail, etcderrors.ErrTimeoutDueToConnectionLost,
}

// put puts key and returns the new revision. Raft can drop or lose a write during an election or a transfer, so put repeats it.
// A repeated write may be applied twice.
func put(t *testing.T, m *quorum.Member, key, value string) int64 {
	t.Helper()
	var res quorum.TxnResult
	var err error
	quorumtest.Eventually(t, "the write has an outcome", func() bool {
		res, err = m.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{{Key: key, Value: []byte(value)}}})
		return !slices.ContainsFunc(lostWrites, func(lost error) bool { return errors.Is(err, lost) })
	})
	if err != nil || !res.Committed {
		t.Fatalf("put %q = %+v, %v", key, res, err)
	}
	return res.Revision
}

// contents returns all keys that start with prefix, as "key=value@revision".
func contents(ctx context.Context, m *quorum.Member, prefix string, rev int64) (list []string, at int64, err error) {
	at, err = m.Range(ctx, prefix, rev, func(key string, value []byte, modRev int64) error {
		list = append(list, fmt.Sprintf("%s=%s@%d", key, value, modRev))
		return nil
	})
	return list, at, err
}
