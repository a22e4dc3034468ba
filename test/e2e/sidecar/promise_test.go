//go:build linux

package sidecar

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	expiringTTL = 12 * time.Second // much longer than a detector needs, and than a restart of the sidecar
	grace       = expiringTTL / 3  // the default, which is longer with a longer TTL
	endless     = 5 * time.Minute  // longer than a test waits
)

// An ending describes how a name passes on to its successor.
type ending struct {
	passes  bool     // false: the pod keeps the name, and gets no report of a loss
	expires bool     // the successor starts after the application's last safe time
	waits   bool     // the successor starts at least the grace after the work has ended
	after   []string // the events that come before the successor; signalled only if the detector knows the process
}

func stays() ending { return ending{} }
func releasedAfterGrace() ending {
	return ending{passes: true, waits: true, after: []string{workEnded}}
}
func releasedAfter(events ...string) ending { return ending{passes: true, after: events} }
func expiresAfter(events ...string) ending  { return ending{passes: true, expires: true, after: events} }

// A promise is an incident in a pod, and its outcome with some detectors.
type promise struct {
	incident       string
	detectors      []detector
	steps          []step
	lock, election ending // of the request's hold, and of the configured election

	doubts      bool // health checks and heartbeats fail within seconds; false: they outlast the incident
	hookFails   bool
	noHook      bool
	lockDelay   time.Duration // of the election
	maxHold     time.Duration
	stopTimeout time.Duration // 0: endless

	polls         bool // the application relies on the deadlines of /leader
	pollsStatus   bool // it polls /leader on --status-listen
	noSignal      bool
	exitsOnSignal bool
	hasWorker     bool
	handsOver     bool // the election's only successor is that of the step outrank
	unsignalled   bool // no process may get the signal
}

// ttl returns the sidecar's TTL. If the row expects only releases, no expiry can take their place.
func (p promise) ttl() time.Duration {
	if p.lock.passes && !p.lock.expires && !p.election.expires {
		return endless
	}
	return expiringTTL
}

var (
	knowing      = []detector{connection, pid, pidFile} // they know when the application is gone
	doubting     = []detector{health, heartbeat}
	blind        = []detector{always}
	allDetectors = slices.Concat(knowing, doubting, blind)
)

var promises = []promise{
	{
		incident: "the application is busy", detectors: slices.Concat(knowing, blind), doubts: true,
		steps: []step{freezeApp},
		lock:  stays(), election: stays(),
	},
	{
		incident: "the application is busy", detectors: doubting, doubts: true,
		steps: []step{freezeApp},
		lock:  expiresAfter(lost), election: releasedAfter(demoted),
	},
	{
		incident: "the application is busy and recovers", detectors: doubting, doubts: true,
		steps: []step{freezeApp, awaitHook, resumeApp},
		lock:  expiresAfter(lost), election: releasedAfter(demoted),
	},
	{
		incident: "the application stops gracefully", detectors: knowing, doubts: true,
		steps: []step{closePort, keepWorking, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(workEnded),
	},
	{
		incident: "the application stops gracefully", detectors: doubting, doubts: true,
		steps: []step{closePort, awaitHook, keepWorking, finishWork},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the application stops gracefully", detectors: blind, doubts: true,
		steps: []step{closePort, keepWorking, finishWork},
		lock:  releasedAfter(workEnded), election: stays(),
	},
	{
		incident: "the application stops gracefully and on-loss fails", detectors: []detector{health}, doubts: true, hookFails: true,
		steps: []step{closePort, awaitHook, finishWork},
		lock:  releasedAfter(lost, workEnded), election: expiresAfter(demoted, lost),
	},
	{
		incident: "the application crashes and restarts", detectors: knowing,
		steps: []step{crashApp},
		lock:  releasedAfterGrace(), election: releasedAfterGrace(),
	},
	{
		// These detectors miss a quick restart, so only max_hold frees the lock.
		incident: "the application crashes and restarts", detectors: slices.Concat(doubting, blind), maxHold: expiringTTL / 2,
		steps: []step{crashApp},
		lock:  expiresAfter(), election: stays(),
	},
	{
		incident: "the sidecar stops", detectors: allDetectors,
		steps: []step{stopSidecar},
		lock:  expiresAfter(lost, signalled), election: releasedAfter(demoted),
	},
	{
		incident: "the sidecar stops and reaches its timeout", detectors: []detector{connection, pidFile}, stopTimeout: expiringTTL / 3,
		steps: []step{stopSidecar},
		lock:  expiresAfter(lost, signalled), election: releasedAfter(), // a slow machine's hook may reach the timeout too
	},
	{
		incident: "the sidecar stops and the application closes its port", detectors: doubting, doubts: true,
		steps: []step{stopSidecar, closePort},
		lock:  expiresAfter(lost), election: releasedAfter(demoted),
	},
	{
		incident: "the sidecar stops and the application finishes", detectors: blind,
		steps: []step{stopSidecar, awaitHook, keepWorking, finishWork},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the sidecar stops and the application crashes", detectors: []detector{connection, pidFile},
		steps: []step{stopSidecar, awaitHook, crashApp},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the application is busy and has a lock-delay but no hook", detectors: []detector{health}, doubts: true,
		lockDelay: lockDelay, noHook: true,
		steps: []step{freezeApp},
		lock:  expiresAfter(lost), election: expiresAfter(lost),
	},
	{
		incident: "the sidecar stops and has a lock-delay but no hook", detectors: []detector{pidFile}, lockDelay: lockDelay, noHook: true,
		steps: []step{stopSidecar},
		lock:  expiresAfter(lost, signalled), election: expiresAfter(lost, signalled),
	},
	{
		incident: "the sidecar stops and has a lock-delay and a hook", detectors: blind, lockDelay: lockDelay,
		steps: []step{stopSidecar, awaitHook, finishWork},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the application crashes and has a lock-delay but no hook", detectors: []detector{pidFile}, lockDelay: lockDelay, noHook: true,
		steps: []step{crashApp},
		lock:  releasedAfterGrace(), election: releasedAfterGrace(),
	},
	{
		incident: "the sidecar is killed and restarts", detectors: allDetectors,
		steps: []step{crashSidecar},
		lock:  expiresAfter(), election: expiresAfter(lost, signalled, demoted),
	},
}

// These applications poll /leader, or rely on the signal.
var leaderPromises = []promise{
	{
		incident: "the sidecar of a polling leader stops", detectors: []detector{connection, pidFile, health},
		polls: true, noHook: true, noSignal: true,
		steps: []step{stopSidecar},
		lock:  expiresAfter(lost), election: expiresAfter(lost),
	},
	{
		incident: "the sidecar of a polling leader stops", detectors: blind, polls: true, noHook: true,
		steps: []step{stopSidecar, awaitHandOver, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(),
	},
	{
		incident: "the sidecar of a polling leader stops and has a hook", detectors: []detector{pidFile}, polls: true,
		steps: []step{stopSidecar, awaitHandOver, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the sidecar stops while a balancer polls", detectors: []detector{connection}, pollsStatus: true, noHook: true,
		steps: []step{stopSidecar, awaitHandOver, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(),
	},
	{
		incident: "a polling leader exits before its sidecar", detectors: []detector{pidFile}, polls: true, noHook: true,
		steps: []step{finishWork, stopSidecar},
		lock:  releasedAfter(workEnded), election: releasedAfter(workEnded),
	},
	{
		incident: "a polling leader closes its port", detectors: doubting, doubts: true, polls: true, noHook: true,
		steps: []step{closePort},
		lock:  expiresAfter(lost), election: expiresAfter(lost),
	},
	{
		incident: "the sidecar stops and the leader is slow after the signal", detectors: []detector{pid}, noHook: true,
		steps: []step{stopSidecar, keepWorking, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(lost, signalled, workEnded),
	},
	{
		incident: "the sidecar stops and the leader exits on the signal", detectors: []detector{pidFile},
		polls: true, noHook: true, exitsOnSignal: true,
		steps: []step{stopSidecar},
		lock:  releasedAfter(signalled), election: releasedAfter(signalled),
	},
	{
		incident: "a polling leader is outranked", detectors: []detector{connection, always}, handsOver: true, polls: true, noHook: true,
		steps: []step{outrank},
		lock:  stays(), election: expiresAfter(lost),
	},
	{
		incident: "a polling leader is outranked and has a hook", detectors: []detector{pidFile},
		handsOver: true, polls: true, unsignalled: true,
		steps: []step{outrank, awaitHandOver, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(demoted),
	},
	{
		incident: "the leader is outranked and is slow after the signal", detectors: []detector{pidFile}, handsOver: true, noHook: true,
		steps: []step{outrank, keepWorking, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(lost, signalled, workEnded),
	},
	{
		incident: "the leader is outranked and exits on the signal", detectors: []detector{pid},
		handsOver: true, noHook: true, exitsOnSignal: true,
		steps: []step{outrank},
		lock:  releasedAfter(signalled), election: releasedAfter(signalled),
	},
	{
		incident: "the leader is outranked and on-loss fails", detectors: []detector{connection}, handsOver: true, hookFails: true,
		steps: []step{outrank, awaitHook, keepWorking, finishWork},
		lock:  releasedAfter(workEnded), election: releasedAfter(demoted, lost, workEnded),
	},
}

// These applications have several processes.
var workerPromises = []promise{
	{
		incident: "a worker outlives its master", detectors: []detector{pid, pidFile}, hasWorker: true, polls: true, noHook: true,
		steps: []step{killMaster},
		lock:  expiresAfter(lost), election: expiresAfter(lost),
	},
	{
		incident: "a worker outlives its master and finishes", detectors: []detector{pidFile}, hasWorker: true, noHook: true,
		steps: []step{killMaster, keepWorking, finishWorker},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(lost, workEnded),
	},
	{
		incident: "a worker dies after its master's restart", detectors: []detector{pidFile},
		hasWorker: true, hookFails: true, unsignalled: true,
		steps: []step{killMaster, awaitLoss, restartApp, keepWorking, killWorker},
		lock:  releasedAfter(lost, workEnded), election: releasedAfter(workEnded),
	},
	{
		incident: "the application restarts without downtime", detectors: []detector{pidFile}, polls: true, noHook: true,
		steps: []step{replaceApp},
		lock:  expiresAfter(lost, signalled), election: expiresAfter(lost, signalled),
	},
	{
		incident: "the application restarts without downtime and crashes", detectors: []detector{pidFile}, noHook: true,
		steps: []step{replaceApp, keepWorking, crashApp},
		lock:  releasedAfter(lost, signalled, workEnded), election: releasedAfter(lost, workEnded),
	},
}

// The sidecar frees a hold before its safe time only if the application has released it, its hook has succeeded, or it is gone.
//
// The cells mostly wait, so they all run at once, whatever -parallel allows. Their many processes would disturb other tests.
func TestSidecarKeepsEachSafeTime(t *testing.T) {
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	starting := make(chan struct{}, 4) // a burst of new processes could make health checks fail
	start := func(t *testing.T, d detector, row promise) *pod {
		starting <- struct{}{}
		defer func() { <-starting }()
		return startPod(t, cluster, d, row)
	}
	var cells sync.WaitGroup
	for _, row := range slices.Concat(promises, leaderPromises, workerPromises) {
		for _, d := range row.detectors {
			cells.Go(func() {
				t.Run(row.incident+" with "+string(d), func(t *testing.T) { row.check(t, start(t, d, row), d) })
			})
		}
	}
	cells.Wait()
}

func (p promise) check(t *testing.T, subject *pod, d detector) {
	expiry := time.Now().Add(expiringTTL + grace + tolerance) // of a session that is no longer renewed
	for _, take := range p.steps {
		take(subject)
	}
	endings := map[string]ending{subject.Lock: p.lock, subject.Election: p.election}
	for name, f := range endings {
		if f.passes {
			subject.Journal.await(t, succeeded, name)
		} else {
			clustertest.Sleep(t, time.Until(expiry))
		}
	}
	for name, f := range endings {
		f.check(t, subject.Journal.read(t), name, d)
	}
	h := subject.Journal.read(t)
	if p.unsignalled && h.has(signalled, "") {
		t.Error("a process has got the signal")
	}
	if p.election.expires && !p.handsOver { // with the session, so not before the lock
		if took := h[h.index(succeeded, subject.Election)].Time.Sub(h.safeTime(subject.Lock)); took < p.lockDelay {
			t.Errorf("the successor leads %v after the safe time; want the lock-delay of %v", took, p.lockDelay)
		}
	}
}

func (f ending) check(t *testing.T, h history, name string, d detector) {
	if !f.passes {
		for _, event := range []string{succeeded, lost, signalled, demoted} {
			if h.has(event, name) {
				t.Errorf("%s has the event %q; want that the pod keeps it", name, event)
			}
		}
		return
	}
	successor := h.index(succeeded, name)
	if early := h.safeTime(name).Sub(h[successor].Time); f.expires && early > 0 {
		t.Errorf("the successor has %s %v before the safe time", name, early.Round(time.Millisecond))
	}
	if f.waits && h.has(workEnded, name) {
		if took := h[successor].Time.Sub(h[h.index(workEnded, name)].Time); took < grace {
			t.Errorf("the successor has %s %v after the work has ended; want the grace of %v", name, took.Round(time.Millisecond), grace)
		}
	}
	for _, event := range f.after {
		if !h[:successor].has(event, name) && (event != signalled || d.canSignal()) {
			t.Errorf("the successor has %s without an earlier event %q", name, event)
		}
	}
}
