package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const idleClients = 1000

// An idleSystem is a system whose clients only keep their locks.
type idleSystem struct {
	*system
	hold func(ctx context.Context, address, name string) (lost <-chan struct{}, err error) // nil: it has no holders

	lost           []<-chan struct{}
	cores, traffic []float64 // for each round: percent of a core, and GB a day between the members
}

// idle measures what it costs to keep locks. All systems run side by side, so that each round has the same conditions for all.
func (b *bench) idle(ctx context.Context) (err error) {
	var all []*idleSystem
	defer func() {
		for _, s := range slices.Backward(all) {
			err = errors.Join(err, s.close())
		}
	}()
	for _, start := range []func(context.Context, *bench, int) (*system, error){startLockkeeper, startLockkeeper, startEtcd, startEtcd} {
		p, err := start(ctx, b, clusterSize)
		if err != nil {
			return err
		}
		all = append(all, &idleSystem{system: p})
	}
	oursEmpty, ours, etcdEmpty, etcd := all[0], all[1], all[2], all[3]
	ours.hold, etcd.hold = ours.holdWithSDK, etcd.holdWithEtcd
	oursEmpty.name, etcdEmpty.name, etcd.name = "Lockkeeper, no holder", "etcd, no holder", "etcd"
	sidecars, err := b.startIdleSidecars(ctx)
	if all = append(all, sidecars...); err != nil {
		return err
	}
	othersEmpty, err := b.startOtherIdleClusters(ctx)
	all = append(all, othersEmpty...)
	if err != nil {
		return err
	}
	n := b.scaleOps(idleClients, 1)
	if err := b.measureIdle(ctx, all, n); err != nil {
		return err
	}

	b.out.section(fmt.Sprintf("idle: three members and %d holders, each with its own connection and a TTL of %s; "+
		"sidecars with as many holds each", n, sdk.DefaultTTL))
	var rows []string
	for _, s := range all {
		rows = append(rows, fmt.Sprintf("  %s\t%s\t%s", s.name, formatPercent(median(s.cores)), formatGB(median(s.traffic))))
	}
	b.out.table("  \tshare of a core\ttraffic between members in a day", rows...)
	b.out.addPairs("idle: CPU that the holders add", subtract(ours.cores, oursEmpty.cores), subtract(etcd.cores, etcdEmpty.cores),
		etcd.name, formatPercent)
	b.out.addPairs("idle: traffic with the holders", ours.traffic, etcd.traffic, etcd.name, formatGB)
	for _, other := range othersEmpty {
		b.out.addPairs("idle: CPU without holders", oursEmpty.cores, other.cores, other.name, formatPercent)
	}
	always, watching := sidecars[1], sidecars[2]
	b.out.addPairs("idle: CPU of a sidecar with --app-pid-file", watching.cores, always.cores, "with "+appAlways, formatPercent)
	for pair := range slices.Chunk(sidecars[3:], 2) {
		b.out.addPairs("idle: CPU of a sidecar", always.cores, pair[0].cores, pair[0].name, formatPercent)
		b.out.addPairs("idle: CPU of a sidecar with --app-pid-file", watching.cores, pair[1].cores, pair[1].name, formatPercent)
	}
	return nil
}

// startOtherIdleClusters returns a cluster without holders for each binary of -others. The caller closes them, also after an error.
func (b *bench) startOtherIdleClusters(ctx context.Context) (list []*idleSystem, _ error) {
	binaries, err := b.binaries(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { b.binary = binaries[0] }()
	for _, b.binary = range binaries[1:] {
		p, err := startLockkeeper(ctx, b, clusterSize)
		if err != nil {
			return list, err
		}
		p.name = filepath.Base(b.binary) + ", no holder"
		list = append(list, &idleSystem{system: p})
	}
	return list, nil
}

// startIdleSidecars returns a single member, and for each binary a sidecar with --app-always and one with --app-pid-file.
// The caller closes them, also after an error.
func (b *bench) startIdleSidecars(ctx context.Context) ([]*idleSystem, error) {
	binaries, err := b.binaries(ctx)
	if err != nil {
		return nil, err
	}
	member, err := startLockkeeper(ctx, b, 1)
	if err != nil {
		return nil, err
	}
	member.name = "the sidecars' member"
	list := []*idleSystem{{system: member}}
	pidFile, stopApp, err := b.startIdleApp(ctx)
	if err != nil {
		return list, err
	}
	member.closers = append(member.closers, stopApp) // after the sidecars' releases
	for _, binary := range binaries {
		for _, detector := range []string{appAlways, "--app-pid-file=" + pidFile} {
			sidecar, address, err := startSidecarWith(ctx, b, binary, member.address, detector)
			if err != nil {
				return list, err
			}
			flag, _, _ := strings.Cut(detector, "=")
			name := "sidecar of " + filepath.Base(binary) + ", " + flag
			p := &system{series: series{name: name}, addresses: []string{address}, servers: []runningServer{sidecar}}
			list = append(list, &idleSystem{system: p, hold: p.holdAtSidecar})
		}
	}
	return list, nil
}

// measureIdle gives the systems n holders each, and measures the rounds.
func (b *bench) measureIdle(ctx context.Context, systems []*idleSystem, n int) error {
	span := b.scaleTime(sdk.DefaultTTL)
	began := time.Now()
	_, err := runOps(ctx, len(systems), len(systems)*n, ownCPU, func(_ context.Context, k, i int) error {
		s := systems[k]
		if s.hold == nil {
			return nil
		}
		turn := span*time.Duration(i)/time.Duration(n) - time.Since(began) // independent programs do not renew at the same moment
		if err := sleep(ctx, turn); err != nil {
			return err
		}
		lost, err := s.hold(ctx, s.addresses[i%len(s.addresses)], fmt.Sprintf("bench/idle/%d/%d", k, i))
		s.lost = append(s.lost, lost)
		return err
	})
	if err != nil {
		return err
	}
	if err := sleep(ctx, span); err != nil { // lets the members finish the background work of the acquires
		return err
	}
	_, err = runOps(ctx, len(systems), len(systems)*b.rounds, ownCPU, func(ctx context.Context, k, _ int) error {
		return systems[k].measureRound(ctx, b, span)
	})
	return err
}

func (s *idleSystem) measureRound(ctx context.Context, b *bench, span time.Duration) error {
	stopProfiles, err := s.startServerProfiles(b, "idle")
	if err != nil {
		return err
	}
	before, errBefore := readTraffic(ctx, s.memberPorts)
	used, began := s.cpu(), time.Now()
	errSleep := sleep(ctx, span)
	used, took := s.cpu()-used, time.Since(began)
	after, errAfter := readTraffic(ctx, s.memberPorts)
	s.cores = append(s.cores, 100*used.Seconds()/took.Seconds())
	s.traffic = append(s.traffic, after.since(before)/1e9/took.Hours()*24)
	for _, lost := range s.lost {
		select {
		case <-lost:
			err = fmt.Errorf("%s: a holder has lost its lock", s.name)
		default:
		}
	}
	return errors.Join(err, errBefore, errSleep, errAfter, stopProfiles())
}

func (p *system) holdWithSDK(ctx context.Context, address, name string) (<-chan struct{}, error) {
	client, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	p.closers = append(p.closers, func() error { return closeClient(client) })
	hold, err := client.Mutex(name).Lock(ctx)
	if err != nil {
		return nil, err
	}
	p.closers = append(p.closers, hold.Release) // otherwise each close would wait for the grace
	return hold.Lost(), nil
}

func (p *system) holdWithEtcd(ctx context.Context, address, name string) (<-chan struct{}, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: startTimeout, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	p.closers = append(p.closers, client.Close)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(sdk.DefaultTTL.Seconds())))
	if err != nil {
		return nil, err
	}
	return session.Done(), concurrency.NewMutex(session, "/"+name).Lock(ctx)
}

// holdAtSidecar returns no channel: after a loss, the release at the end fails.
func (p *system) holdAtSidecar(ctx context.Context, address, name string) (<-chan struct{}, error) {
	m := &tokenMutex{path: "/v1/locks/" + name}
	withConn := func(call func(context.Context) error) error {
		m.conn = newRESTConn(address)
		defer m.conn.close()
		return call(ctx)
	}
	p.closers = append(p.closers, func() error { return withConn(m.Unlock) })
	return nil, withConn(m.Lock)
}

func subtract(a, b []float64) (differences []float64) {
	for i := range a {
		differences = append(differences, a[i]-b[i])
	}
	return differences
}

func formatPercent(v float64) string { return fmt.Sprintf("%.2f%%", v) }
func formatGB(v float64) string      { return fmt.Sprintf("%.2f GB", v) }
