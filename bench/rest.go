package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
)

const (
	connections = 64
	restOps     = 100_000 // requests to each server in a round
)

// rest measures acquires and releases over HTTP, compared with a handler that does nothing. Both servers run
// in their own processes and get the same requests from the same clients.
func (b *bench) rest(ctx context.Context) (err error) {
	p, err := freePorts()
	if err != nil {
		return err
	}
	empty, err := startChild(ctx, childConfig{Kind: "empty"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, empty.stop()) }()
	member, err := startChild(ctx, childConfig{Kind: "member", Dir: filepath.Join(b.dir, "rest"), Ports: p})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, member.stop()) }()

	sessions, err := openSessions(ctx, member.address)
	if err != nil {
		return err
	}
	sides := []*restTarget{
		{series: series{name: "empty gin handler"}, process: empty, profile: "empty"},
		{series: series{name: "Lockkeeper, acquire and release"}, process: member, profile: "member"},
	}
	for _, s := range sides {
		s.callers = make([]*restMutex, connections)
		for i := range s.callers {
			s.callers[i] = newRESTConn(s.process.address).mutex(fmt.Sprintf("bench/%d", i), sessions[i])
		}
		defer s.close()
		if err := s.measure(ctx, b, b.scaleOps(restOps/10, 2*connections)); err != nil { // warm up
			return err
		}
		s.rounds = nil
	}
	_, before, err := requestsPerBatch(ctx, member.address, [2]float64{})
	if err != nil {
		return err
	}
	for round := range b.rounds {
		for i := range sides {
			if err := sides[(i+round)%2].measure(ctx, b, b.scaleOps(restOps, 2*connections)); err != nil {
				return err
			}
		}
		b.logf("rest, round %d: empty %s/s, ours %s/s", round+1, formatNumber(sides[0].rounds[round].rate()), formatNumber(sides[1].rounds[round].rate()))
	}
	perBatch, _, err := requestsPerBatch(ctx, member.address, before)
	if err != nil {
		return err
	}
	b.reportREST(&sides[0].series, &sides[1].series, perBatch)
	return nil
}

// A restTarget is a server and its clients.
type restTarget struct {
	series
	process *childProcess
	callers []*restMutex
	profile string // name of its profiles
}

func (s *restTarget) close() {
	for _, c := range s.callers {
		c.conn.close()
	}
}

// measure sends ops requests, alternately acquires and releases, and appends the result to the series.
func (s *restTarget) measure(ctx context.Context, b *bench, ops int) error {
	stop, err := s.process.profile(b.profile, s.profile)
	if err != nil {
		return err
	}
	l, err := runOps(ctx, connections, ops, s.process.cpu, func(ctx context.Context, caller, i int) error {
		if i%2 == 0 {
			return s.callers[caller].Lock(ctx)
		}
		return s.callers[caller].Unlock(ctx)
	})
	s.rounds = append(s.rounds, l)
	return errors.Join(err, stop())
}

// openSessions opens a session for each connection. The sessions live longer than the run.
func openSessions(ctx context.Context, address string) (ids []string, err error) {
	c := newRESTConn(address)
	defer c.close()
	ids = make([]string, connections)
	for i := range ids {
		if ids[i], err = c.openSession(ctx, longTTL); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

func (b *bench) reportREST(empty, ours *series, perBatch float64) {
	b.out.section(fmt.Sprintf("REST: %d keep-alive connections; a request is an acquire or a release; each connection has its own lock and session; CPU is that of the server", connections))
	b.out.addResults(empty, ours)
	b.out.note("the clients' own CPU time for each request: %s, %s; requests in a batch: %.1f",
		formatDuration(toDuration(empty.median(callerCPUNsPerOp))), formatDuration(toDuration(ours.median(callerCPUNsPerOp))), perBatch)
	b.out.addRatioGoal(goal{name: fmt.Sprintf("REST requests, %d connections", connections), want: 0.5}, ours, empty, perSecond, formatRate)
}
