package acquire_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/acquire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

func TestWithdrawLateLeavesWhatARepetitionMayUse(t *testing.T) {
	m := membertest.StartOne(t)
	const created = "/created"
	out, err := m.Store.Do(membertest.StepContext(t), &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: created, ACL: znode.OpenACL, Node: znode.Persistent}}})
	if err != nil || out.Code != znode.OK {
		t.Fatal(out.Code, err)
	}
	for _, c := range []struct {
		name      string
		a         acquire.Acquisition
		code      znode.Code
		err       error
		withdraws bool
	}{
		{"the request has created the znode", acquire.Acquisition{Repeatable: true}, znode.OK, nil, true},
		{"the request was rejected", acquire.Acquisition{}, znode.ErrHeld, nil, false},
		{"the request may have arrived after its repetition", acquire.Acquisition{Repeatable: true, Repeated: true}, znode.OK, nil, false},
		{"the repetition came over the current connection", acquire.Acquisition{Repeatable: true, Repeated: true, Generation: 2}, znode.OK, nil, true},
		{"the outcome is unknown, and the znode exists", acquire.Acquisition{Path: created}, znode.OK, store.ErrUncertain, true},
		{"the outcome is unknown, and there is no znode", acquire.Acquisition{Path: "/missing"}, znode.OK, store.ErrUncertain, false},
		{"the outcome is unknown, and a repetition may have created the znode", acquire.Acquisition{Path: created, Repeatable: true, Generation: 2}, znode.OK, store.ErrUncertain, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			core := acquire.New(m.Store, m.Sessions, slog.New(slog.DiscardHandler))
			defer core.Close()
			withdrawn := false
			core.WithdrawLate(&c.a, c.code, c.err,
				func(tree *znode.Tree) *znode.Node { n, _ := tree.Get(c.a.Path); return n },
				func(context.Context) error { withdrawn = true; return nil })
			core.Finish(membertest.StepContext(t))
			if withdrawn != c.withdraws {
				t.Errorf("withdrawn: %t; want %t", withdrawn, c.withdraws)
			}
		})
	}
}
