package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
	"github.com/lockkeeper/lockkeeper/znode"
)

const (
	fanWatches = 10_000
	fanPath    = "/fan"
)

// zkFan measures how long it takes until 10,000 clients have received the watch event of one change.
func (b *bench) zkFan(ctx context.Context) error {
	n := b.scaleOps(fanWatches, 1)
	return b.withZKSystems(ctx, 1, func(ours, apache *zkSystem) error {
		for round := range b.rounds {
			sides := []*zkSystem{apache, ours}
			for i := range sides {
				s := sides[(i+round)%len(sides)]
				l, err := measureFanOut(ctx, s, n)
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				s.rounds = append(s.rounds, l)
				b.logf("zk-fan, round %d: %s %s", round+1, s.name, formatDuration(l.wall))
			}
		}
		b.out.section(fmt.Sprintf("zk-fan: %s sessions each have a one-shot watch on one znode, whose data changes; time from the request to the last event", formatNumber(float64(n))))
		for _, s := range []*zkSystem{apache, ours} {
			b.out.note("%s: %s (%s to %s), CPU time of the server %s", s.name, formatDuration(toDuration(s.median(wallNs))),
				formatDuration(toDuration(s.lowest(wallNs))), formatDuration(toDuration(s.highest(wallNs))), formatDuration(toDuration(s.median(totalCPUNs))))
		}
		b.out.note("versions: %s", apache.version)
		b.out.addRatioGoal(goal{name: "zk-fan: time to the last event", want: 2, atMost: true}, &ours.series, &apache.series, wallNs, formatNs)
		return nil
	})
}

func wallNs(l *result) float64     { return float64(l.wall) }
func totalCPUNs(l *result) float64 { return float64(l.cpu) }

// measureFanOut opens n sessions that watch a znode and changes the znode once. The result has the time until
// all sessions have received the event.
func measureFanOut(ctx context.Context, s *zkSystem, n int) (l result, err error) {
	list, err := openZKConns(ctx, s.addresses[0], n)
	if err != nil {
		return l, err
	}
	defer closeZKConns(list)
	create := jute.Request{Xid: 1, Operation: jute.Operation{Op: jute.OpCreate, Path: fanPath, ACL: znode.OpenACL}}
	if r, err := list[0].request(create); err != nil && r.Code != znode.ErrNodeExists {
		return l, err
	}
	for _, c := range list {
		if _, err := c.request(jute.Request{Xid: 2, Operation: jute.Operation{Op: jute.OpGetData, Path: fanPath, Watch: true}}); err != nil {
			return l, err
		}
	}
	writer, err := openZKConn(ctx, s.addresses[0])
	if err != nil {
		return l, err
	}
	defer writer.conn.Close()
	if err := sleep(ctx, settleTime); err != nil {
		return l, err
	}
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i, c := range list {
		wg.Go(func() {
			_ = c.conn.SetReadDeadline(time.Now().Add(startTimeout))
			frame, err := c.readFrame()
			var r jute.Reply
			if err == nil {
				_, err = r.DecodeHeader(frame)
			}
			if err == nil && r.Xid != jute.XidEvent {
				err = fmt.Errorf("got the reply to request %d instead of an event", r.Xid)
			}
			errs[i] = err
		})
	}
	used, start := s.cpu(), time.Now()
	if _, err := writer.request(jute.Request{Xid: 1, Operation: jute.Operation{Op: jute.OpSetData, Path: fanPath, Version: -1}}); err != nil {
		return l, err
	}
	wg.Wait()
	l.ops, l.wall, l.cpu = n, time.Since(start), s.cpu()-used
	return l, errors.Join(errs...)
}
