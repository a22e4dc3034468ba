//go:build linux

package conformance

import (
	"cmp"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// recordWait is longer than a caller waits for the record of a run's end.
const recordWait = 6 * time.Second

func TestInterruptedJobs(t *testing.T) {
	runScenarios(t, []scenario{
		{"a gap without a run is a failure", eachClient(cutOffAtTheGap)},
		{"a cancelled start leaves neither a gap nor a failure", eachClient(cancelledStart)},
		{"the end of a run is recorded after an outage", eachClient(endDuringOutage)},
		{"a delayed write does not overwrite a later one of its holder", eachClient(delayedWrite)},
		{"a refusal or a close ends the record", eachClient(abandonedRecord)},
		{"a job leaves a member that answers only reads", eachClient(skipsUnder(memberWithoutLeader, 0))},
		{"a job stores its expectation at another member", eachClient(skipsUnder(memberWithoutLeader, 2*time.Hour))},
		{"a job waits for writes that are slow at all members", eachClient(skipsUnder(slowWrites, 0))},
	})
}

func (v jobValues) result() sdk.RunResult {
	v.t.Helper()
	last, err := v.client.LastRun(v.t.Context(), v.job.Name)
	v.require(err)
	return last.Result
}

// cutOffAtTheGap withholds the answer to the write of the gap until the lock is lost.
func cutOffAtTheGap(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	values := s.valuesOf(j)
	stored := d.proxy.trap(answerTo(writes(j, "not-before")))
	k := d.send(j)
	answer := stored()
	k.token = s.queue(j).holders[0].Token
	values.wantRecord(k, "") // so the run counts as dead if the client never returns
	s.force(j, k.token)
	d.proxy.await(s, "the client is notified of the loss", frames(wire.HoldLost))
	d.roundTrip()
	d.proxy.deliver(answer)
	k.fails("lost")
	s.eventually("the record has the result", func() bool { return values.result() != sdk.RunDied })
	values.wantRecord(k, "lost")
}

// cancelledStart cancels the call while each of its writes is on its way.
func cancelledStart(s *scene, c client) {
	if c.noCancel || c.name == "typescript" { // its once has no signal
		return
	}
	d := s.start(c, longTTL)
	for _, key := range []string{"last-run", "not-before"} {
		j := job(time.Hour)
		write := d.proxy.trap(writes(j, key))
		k := d.send(j)
		late := write()
		k.token = late.Token
		k.do("cancel").done()
		clustertest.Sleep(s.t, settle)
		d.proxy.deliver(late)
		k.fails("cancelled")
		s.awaitFree(j)
		s.valuesOf(j).wantRecord(k, "not_started")
		finish(d.hold(j))
	}
}

// delayedWrite lets the first attempt to store the gap arrive after the failed run has ended that gap, and before its release.
func delayedWrite(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	j.RetryFailed = true
	write, release := d.proxy.trap(writes(j, "not-before")), d.proxy.trap(releasesOf(j))
	k := d.send(j)
	late := write()
	d.proxy.abandon(late.link)
	k.held()
	d.send(command{Do: "release", Target: k.ID, Fail: true}).done()
	release()
	d.proxy.deliver(late)
	d.proxy.await(s, "the member answers the delayed write", answerTo(func(k *packet) bool { return k == late }))
	s.valuesOf(j).want("not-before", "0")
}

func endDuringOutage(s *scene, c client) {
	good, bad, frequent, d := job(time.Hour), job(time.Hour), job(time.Millisecond), s.start(c, longTTL)
	bad.RetryFailed, frequent.Forget = true, true // the first request of a job to forget is its acquire
	succeeds, fails, first := d.hold(good), d.hold(bad), d.hold(frequent)
	reconnect := d.proxy.disconnect()
	succeeds.release()
	first.release()
	d.send(command{Do: "release", Target: fails.ID, Fail: true}).done()
	clustertest.Sleep(s.t, recordWait)
	second := d.send(frequent)
	reconnect()

	second.held() // the hold that has waited for its record causes no skip
	s.awaitFree(good)
	s.valuesOf(good).wantRecord(succeeds, "succeeded")
	d.skips(good)
	s.awaitFree(bad)
	s.valuesOf(bad).wantRecord(fails, "failed")
	finish(d.hold(bad))
}

func abandonedRecord(s *scene, c client) {
	refused, unanswered, d := job(time.Hour), job(time.Hour), s.start(c, longTTL)
	k := d.hold(refused)
	d.proxy.filter(func(k *packet) bool {
		if answerTo(writes(refused, "last-run"))(k) {
			k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: wire.CodeNotPermitted, Message: "injected"}
		}
		return false
	})
	finish(k)

	k = d.hold(unanswered)
	d.proxy.filter(writes(unanswered, "last-run"))
	k.release()
	clustertest.Sleep(s.t, recordWait)
	if result := s.valuesOf(unanswered).result(); result != sdk.RunRunning {
		s.t.Errorf("%s: the result is %s while the record is unanswered, want running", c.name, result)
	}
	d.send(command{Do: "close"}).done()
	s.awaitFree(unanswered)
}

// skipsUnder lets a new client skip a job under a fault. A client that gives up the job's writes stores no expectation,
// or takes the lock to decide.
func skipsUnder(fault func(*driver), expect time.Duration) func(*scene, client) {
	return func(s *scene, c client) {
		j, d := job(time.Hour), s.start(c, longTTL)
		j.ExpectMS = expect.Milliseconds()
		values := s.valuesOf(j)
		values.put("not-before", strconv.FormatInt(time.Now().Add(time.Hour).UnixMilli(), 10))
		fault(d)
		d.skips(j)
		if len(d.proxy.seen(acquires(j))) > 0 {
			s.t.Errorf("%s takes the lock to skip a job", c.name)
		}
		if expect > 0 {
			values.want("expect", fmt.Sprintf(`{"expect_ms":%d}`, j.ExpectMS))
		}
	}
}

// memberWithoutLeader withholds all requests that need the leader at the member that gets the first of them.
func memberWithoutLeader(d *driver) {
	var first *link
	d.proxy.filter(func(k *packet) bool {
		if !frames(wire.Open, wire.Attach, wire.PutValue)(k) {
			return false
		}
		first = cmp.Or(first, k.link)
		return k.link.member == first.member
	})
}

// slowWrites delays each write of a value by more than the longest time after which an answer is overdue.
func slowWrites(d *driver) {
	var delays sync.WaitGroup
	remove := d.proxy.filter(func(k *packet) bool {
		if k.Kind != wire.PutValue {
			return false
		}
		delays.Go(func() {
			select {
			case <-time.After(6 * time.Second):
				d.proxy.deliver(k)
			case <-d.t.Context().Done():
			}
		})
		return true
	})
	d.t.Cleanup(func() {
		remove()
		delays.Wait()
	})
}
