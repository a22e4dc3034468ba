package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	keepStreams       = 100 // WebSocket connections, over which the sessions are distributed
	keepSessions      = 100_000
	keepTime          = 5 * time.Minute
	lossCheckInterval = 10 * time.Second // between two checks for lost sessions
	idleTime          = 30 * time.Second // how long the member's idle CPU use is measured
)

// sessions measures 100,000 sessions that are kept alive, sessions that open and close at a steady rate, and
// the expiry of 20,000 sessions whose client is killed.
func (b *bench) sessions(ctx context.Context) error {
	for _, part := range []func(context.Context, *childProcess) error{b.keepSessions, b.churnSessions, b.expireSessions} {
		if err := b.withMember(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// withMember starts a new member, calls f, and stops the member. The member runs in a child process of bench
// instead of the lockkeeper binary, which cannot collect its garbage on command.
func (b *bench) withMember(ctx context.Context, f func(context.Context, *childProcess) error) (err error) {
	configs, err := memberConfigs("member", b.newDir("sessions"), 1)
	if err != nil {
		return err
	}
	m, err := startChild(ctx, configs[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.stop()) }()
	return f(ctx, m)
}

// keepResult is the result of keepSessions.
type keepResult struct {
	sessions      int
	opening       result
	before, after processUsage  // after garbage collections, without and with the sessions
	full          processUsage  // with the sessions, before the garbage collection
	idle, busy    float64       // CPU use in cores, without and with the sessions
	span          time.Duration // how long the sessions were kept alive
	lost          int           // sessions that ended although the client kept them alive
}

// keepSessions keeps 100,000 sessions alive and measures the member's memory and CPU use.
func (b *bench) keepSessions(ctx context.Context, m *childProcess) (err error) {
	k := &keepResult{sessions: b.scaleOps(keepSessions, keepStreams), span: b.scaleTime(keepTime)}
	if err := warmSessions(ctx, m); err != nil {
		return err
	}
	if k.before, err = m.usageAfterGC(); err != nil {
		return err
	}
	if k.idle, err = b.measureCPU(ctx, m, b.scaleTime(idleTime), nil); err != nil {
		return err
	}
	f, opening, err := openSessionPool(ctx, m.address, keepStreams, k.sessions)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	k.opening = opening
	b.logf("sessions: %d opened, %s/s", k.sessions, formatNumber(opening.rate()))
	k.busy, err = b.measureCPU(ctx, m, k.span, func() error {
		var first error
		if k.lost, first = f.lost(); first != nil {
			b.logf("sessions: %d lost, first error: %v", k.lost, first)
		}
		return checkActiveSessions(ctx, m.address, k.sessions-k.lost)
	})
	if err != nil {
		return err
	}
	if k.full, err = m.usage(); err != nil {
		return err
	}
	if k.after, err = m.usageAfterGC(); err != nil {
		return err
	}
	b.reportKept(k)
	return nil
}

// warmSessions opens and closes some sessions. The member then already has the memory that it allocates only
// once, which would otherwise count as memory of the measured sessions.
func warmSessions(ctx context.Context, m *childProcess) error {
	f, _, err := openSessionPool(ctx, m.address, 4, 4*openingPerClient*32) // 32 by each concurrent caller
	if err != nil {
		return err
	}
	return errors.Join(f.close(), checkActiveSessions(ctx, m.address, 0))
}

// measureCPU returns the average CPU use of a process during the time span, in cores. Meanwhile it calls check
// every lossCheckInterval, unless check is nil. An error of check ends the measurement.
func (b *bench) measureCPU(ctx context.Context, p runningServer, span time.Duration, check func() error) (share float64, err error) {
	used, start := p.cpu(), time.Now()
	for end := start.Add(span); time.Until(end) > 0; {
		if err := sleep(ctx, min(lossCheckInterval, time.Until(end))); err != nil {
			return 0, err
		}
		if check != nil {
			if err := check(); err != nil {
				return 0, err
			}
		}
	}
	return float64(p.cpu()-used) / float64(time.Since(start)), nil
}

func (b *bench) reportKept(k *keepResult) {
	each := func(bytes int64) float64 { return float64(bytes) / float64(k.sessions) }
	b.out.section(fmt.Sprintf("sessions: %s on %d streams, TTL %s, kept alive for %s", formatNumber(float64(k.sessions)), keepStreams, sessionTTL, formatDuration(k.span)))
	b.out.note("opened at %s/s, p99 %s", formatNumber(k.opening.rate()), formatDuration(k.opening.percentile(99)))
	b.out.table("  the member's memory\tresident\tmapped files\tGo's heap",
		usageRow("without sessions, garbage collected", &k.before), usageRow("with sessions, before a garbage collection", &k.full), usageRow("with sessions, garbage collected", &k.after))
	b.out.note("for each session after a garbage collection: %.0f bytes resident, %.0f without mapped files, %.0f of heap; before it: %.0f bytes resident",
		each(k.after.Resident-k.before.Resident), each((k.after.Resident-k.after.Mapped)-(k.before.Resident-k.before.Mapped)),
		each(k.after.Heap-k.before.Heap), each(k.full.Resident-k.before.Resident))
	b.out.note("CPU of the member: %.2f%% of a core without sessions, %.2f%% with sessions", 100*k.idle, 100*k.busy)
	b.out.note("sessions lost: %d", k.lost)
}

func usageRow(name string, u *processUsage) string {
	return fmt.Sprintf("  %s\t%s\t%s\t%s", name, formatMiB(u.Resident), formatMiB(u.Mapped), formatMiB(u.Heap))
}

const (
	churnBackground = 10_000 // sessions that are kept alive while others open and close
	churnRate       = 5_000  // sessions opened and closed per second
	churnTime       = time.Minute
	churnWorkers    = 1_000 // enough for the rate if opening and closing a session takes up to 200 ms
)

// churnSessions opens and closes sessions at a steady rate, while 10,000 others are kept alive. Each session
// has a scheduled start, and its latency counts from then. Otherwise a slow member would get fewer requests,
// and its delays would not show.
func (b *bench) churnSessions(ctx context.Context, m *childProcess) (err error) {
	f, _, err := openSessionPool(ctx, m.address, keepStreams, b.scaleOps(churnBackground, keepStreams))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	ops := b.scaleOps(int(churnRate*churnTime.Seconds()), churnWorkers)
	opening, closing := make([]time.Duration, ops), make([]time.Duration, ops)
	start := time.Now()
	l, err := runOps(ctx, churnWorkers, ops, m.cpu, func(ctx context.Context, worker, i int) error {
		number := i*churnWorkers + worker
		due := start.Add(time.Duration(number) * time.Second / churnRate)
		if err := sleep(ctx, time.Until(due)); err != nil {
			return err
		}
		s, err := f.clients[worker%len(f.clients)].OpenSession(ctx)
		if err != nil {
			return err
		}
		opened := time.Now()
		opening[number] = opened.Sub(due)
		err = s.Close(ctx)
		closing[number] = time.Since(opened)
		return err
	})
	if err != nil {
		return err
	}
	lost, first := f.lost()
	if first != nil {
		b.logf("sessions: %d of the background sessions lost, first error: %v", lost, first)
	}
	if err := checkActiveSessions(ctx, m.address, len(f.sessions)-lost); err != nil {
		return err
	}
	b.reportChurn(&l, len(f.sessions), lost, latencyResult(opening), latencyResult(closing))
	return nil
}

// latencyResult returns a result that has only latencies.
func latencyResult(list []time.Duration) *result {
	l := &result{latency: newHistogram()}
	for _, d := range list {
		_ = l.latency.RecordValue(int64(d)) // fails above a minute; see newHistogram
	}
	return l
}

func (b *bench) reportChurn(l *result, background, lost int, opening, closing *result) {
	b.out.section(fmt.Sprintf("sessions: %s kept alive, while %s others per second open and close, for %s",
		formatNumber(float64(background)), formatNumber(churnRate), formatDuration(l.wall)))
	b.out.table("  \tp50\tp99\tp99.9\tmax", latencyRow("open, from its scheduled start", opening), latencyRow("close", closing))
	b.out.note("CPU of the member: %s for each session opened and closed, %.0f%% of a core", formatDuration(l.cpuPerOp()), 100*l.cpu.Seconds()/l.wall.Seconds())
	b.out.note("opened and closed: %s", formatRate(l.rate()))
	b.out.note("background sessions lost: %d", lost)
}

func latencyRow(name string, l *result) string {
	return fmt.Sprintf("  %s\t%s\t%s\t%s\t%s", name, formatDuration(l.percentile(50)), formatDuration(l.percentile(99)), formatDuration(l.percentile(99.9)), formatDuration(l.percentile(100)))
}

const (
	expireCount         = 20_000
	expireStreams       = 20
	expireCheckInterval = 100 * time.Millisecond // between two counts of the sessions
)

// runSessionHolder opens sessions and keeps them alive until the child process ends.
func runSessionHolder(ctx context.Context, cfg childConfig, ready func(string)) error {
	f, _, err := openSessionPool(ctx, cfg.Endpoint, cfg.Streams, cfg.Sessions)
	if err != nil {
		return err
	}
	ready(cfg.Endpoint)
	<-ctx.Done()
	return f.close()
}

// expireSessions kills a client process with 20,000 sessions, and measures when the member expires them.
func (b *bench) expireSessions(ctx context.Context, m *childProcess) error {
	n := b.scaleOps(expireCount, expireStreams)
	client, err := startChild(ctx, childConfig{Kind: "sessions", Endpoint: m.address, Streams: expireStreams, Sessions: n})
	if err != nil {
		return err
	}
	if err := sleep(ctx, sessionTTL/2); err != nil { // the first keepalives have been sent
		return errors.Join(err, client.stop())
	}
	if err := errors.Join(checkActiveSessions(ctx, m.address, n), client.kill()); err != nil {
		return err
	}
	killed := time.Now()
	used := m.cpu()
	first, last, left, err := watchExpiry(ctx, m.address, n, killed)
	if err != nil {
		return err
	}
	b.out.section(fmt.Sprintf("sessions: %s on %d streams, TTL %s, whose client is killed", formatNumber(float64(n)), expireStreams, sessionTTL))
	b.out.note("the first expired after %s, the last after %s; counted every %s", formatDuration(first), formatDuration(last), expireCheckInterval)
	b.out.note("CPU of the member after the kill: %s", formatDuration(m.cpu()-used))
	if left > 0 {
		b.out.note("%d had not expired when the measurement ended, so the time of the last one is unknown", left)
	}
	return nil
}

// watchExpiry waits until n sessions of a member have expired. It returns the times from since until the first
// and the last of them expired. It gives up after twice the TTL. Then left is the number of sessions that still
// exist, and last is the time until it gave up.
func watchExpiry(ctx context.Context, address string, n int, since time.Time) (first, last time.Duration, left int, err error) {
	tick := time.NewTicker(expireCheckInterval)
	defer tick.Stop()
	for {
		if left, err = activeSessions(ctx, address); err != nil {
			return 0, 0, 0, err
		}
		last = time.Since(since)
		if left < n && first == 0 {
			first = last
		}
		if left == 0 || last > 2*sessionTTL {
			return first, last, left, nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return 0, 0, 0, context.Cause(ctx)
		}
	}
}
