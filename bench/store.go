package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"

	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store/record"
	"github.com/lockkeeper/lockkeeper/znode"
)

const (
	manyCallers    = 256     // concurrent callers
	manyCallersOps = 120_000 // creates by each side in a round
	oneCallerOps   = 5_000
	smallBytes     = 32 // data of a small znode
)

// store measures creates. One side uses the store, which commits waiting requests in one transaction. The
// other side uses one etcd transaction for each create, on the same embedded etcd with the same fsync. The
// store is closed while the other side runs, so that it does not apply those transactions.
func (b *bench) store(ctx context.Context) error {
	err := b.compareCreates(ctx, "many", manyCallers, b.scaleOps(manyCallersOps, manyCallers), func(s *createComparison) {
		b.out.section(fmt.Sprintf("store: %d callers, each creating znodes of %d bytes one after another, under one parent", manyCallers, smallBytes))
		b.out.addResults(&s.bare, &s.ours)
		s.addManyCallersGoal()
	})
	if err != nil {
		return err
	}
	// A new etcd: otherwise the first comparison would leave garbage and compactions to this one.
	return b.compareCreates(ctx, "one", 1, b.scaleOps(oneCallerOps, 1), func(s *createComparison) {
		b.out.section("store: the same with one caller")
		b.out.addResults(&s.bare, &s.ours)
		s.addOneCallerGoal()
	})
}

// compareCreates compares both sides on a new etcd, and calls report with the result.
func (b *bench) compareCreates(ctx context.Context, dir string, callers, ops int, report func(*createComparison)) (err error) {
	c, err := openQuorum(ctx, filepath.Join(b.dir, dir))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	s := &createComparison{bench: b, member: c}
	if err := s.createParent(ctx); err != nil {
		return err
	}
	if err := s.compare(ctx, callers, ops); err != nil {
		return err
	}
	report(s)
	return nil
}

// A createComparison compares creates by the store with bare etcd transactions.
type createComparison struct {
	bench      *bench
	member     *localMember
	runs       int // number of calls of measure; part of the znodes' names, so that each call creates new ones
	bare, ours series
}

// benchDir is the parent of the znodes that the callers create.
const benchDir = "/bench"

func (s *createComparison) createParent(ctx context.Context) error {
	if err := s.member.openStore(ctx); err != nil {
		return err
	}
	defer s.member.closeStore()
	return s.member.do(ctx, createRequest(benchDir, nil))
}

// createRequest returns a request that creates a znode.
func createRequest(path string, data []byte) *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: path, Data: data, ACL: znode.OpenACL}}}
}

// compare runs both sides once a round. A different side starts each round.
func (s *createComparison) compare(ctx context.Context, callers, ops int) error {
	s.bare, s.ours = series{name: "one etcd transaction each"}, series{name: "Lockkeeper's store"}
	for round := range s.bench.rounds {
		sides := []func(context.Context, int, int) error{s.runBare, s.runOurs}
		if round%2 == 1 {
			sides[0], sides[1] = sides[1], sides[0]
		}
		for _, side := range sides {
			if err := side(ctx, callers, ops); err != nil {
				return err
			}
		}
		s.bench.logf("store, %d callers, round %d: etcd %s/s, ours %s/s", callers, round+1,
			formatNumber(s.bare.rounds[round].rate()), formatNumber(s.ours.rounds[round].rate()))
	}
	return nil
}

func (s *createComparison) runBare(ctx context.Context, callers, ops int) error {
	value := record.AppendContent(nil, &znode.Content{Data: make([]byte, smallBytes), ACL: znode.OpenACL, Czxid: 1 << 32, Ctime: 1 << 40})
	return s.measure(ctx, "etcd", callers, ops, &s.bare, func(ctx context.Context, path string) error {
		key := "bare/" + path
		r, err := s.member.quorum.Txn(ctx, quorum.Txn{
			Guards: []quorum.Guard{quorum.ModRevisionIs(key, 0)},
			Ops:    []quorum.Op{{Key: key, Value: value}},
		})
		if err == nil && !r.Committed {
			err = errors.New("a new key exists already")
		}
		return err
	})
}

func (s *createComparison) runOurs(ctx context.Context, callers, ops int) error {
	if err := s.member.openStore(ctx); err != nil {
		return err
	}
	defer s.member.closeStore()
	data := make([]byte, smallBytes)
	return s.measure(ctx, "store", callers, ops, &s.ours, func(ctx context.Context, path string) error {
		return s.member.do(ctx, createRequest(path, data))
	})
}

// measure warms up one side, measures it, and appends the result to into. make creates a znode or, on the bare
// side, a key.
func (s *createComparison) measure(ctx context.Context, name string, callers, ops int, into *series, make func(context.Context, string) error) error {
	s.runs++
	op := func(warm string) func(context.Context, int, int) error {
		return func(ctx context.Context, caller, i int) error {
			return make(ctx, fmt.Sprintf("%s/%s%d-%d-%d", benchDir, warm, s.runs, caller, i))
		}
	}
	runtime.GC() // collect the other side's garbage
	if _, err := runOps(ctx, callers, max(callers, ops/10/callers*callers), ownCPU, op("w")); err != nil {
		return err
	}
	stop, err := s.bench.startProfile(fmt.Sprintf("%s-%d", name, callers))
	if err != nil {
		return err
	}
	l, err := runOps(ctx, callers, ops, ownCPU, op(""))
	into.rounds = append(into.rounds, l)
	return errors.Join(err, stop())
}

func (s *createComparison) addManyCallersGoal() {
	s.bench.out.addRatioGoal(goal{name: fmt.Sprintf("creates, %d callers", manyCallers), want: 4}, &s.ours, &s.bare, perSecond, formatRate)
}

func (s *createComparison) addOneCallerGoal() {
	s.bench.out.addRatioGoal(goal{name: "one create, one caller", want: 1.3, atMost: true}, &s.ours, &s.bare, nsPerOp, formatNs)
}
