//go:build linux

package conformance

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestRequestsOfJobs(t *testing.T) {
	runScenarios(t, []scenario{
		{"a job sends only the requests that it needs", eachClient(requestsOfAJob)},
		{"a corrected clock repeats no run", eachClient(correctedClock)},
		{"a loss that overtakes the end of a run does not hide its result", eachClient(lossBeforeTheEnd)},
		{"the end of a run keeps another program's value with the record's version", eachClient(replacedRecord)},
	})
}

// requestsOf returns the requests that the client has sent about a job, such as "get not-before, acquire".
func (d *driver) requestsOf(j command) string {
	verbs := map[wire.Kind]string{
		wire.GetValue: "get ", wire.PutValue: "put ", wire.Acquire: "acquire", wire.Release: "release", wire.Queue: "queue",
	}
	var requests []string
	for _, k := range d.proxy.seen(everything) {
		if key, ok := strings.CutPrefix(k.Name, j.Name); ok && verbs[k.Kind] != "" {
			requests = append(requests, verbs[k.Kind]+strings.TrimPrefix(key, "/"))
		}
	}
	return strings.Join(requests, ", ")
}

// requestsOfAJob repeats its calls, because a slow machine can cause retries, and outdate the leader's time.
func requestsOfAJob(s *scene, c client) {
	const (
		check     = "get not-before, get last-check, put last-check"
		underLock = "acquire, get not-before, get last-run, put last-run, put not-before, get last-run, put last-run, release"
	)
	shortCheck := "get not-before"
	if c.name == "typescript" { // it sends both reads together
		shortCheck += ", get last-check"
	}
	d, values := s.start(c, longTTL), s.valuesOf(job(time.Hour))
	call := func(notBefore time.Time) string {
		values = values.next()
		values.put("not-before", strconv.FormatInt(notBefore.UnixMilli(), 10))
		if notBefore.After(time.Now()) {
			d.skips(values.job)
		} else {
			finish(d.hold(values.job))
		}
		return d.requestsOf(values.job)
	}
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	s.eventually("a skip sends "+check, func() bool { return call(future) == check })
	s.eventually("a run soon after a check does not ask for the time", func() bool { return call(past) == shortCheck+", "+underLock })
	s.eventually("a later run asks again", func() bool {
		clustertest.Sleep(s.t, time.Second)
		return call(past) == check+", "+underLock
	})
}

// correctedClock lets the early check see a leader whose clock is a year ahead. The grant has the right time.
func correctedClock(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	finish(d.hold(j))
	restore := d.proxy.filter(func(k *packet) bool {
		if answerTo(writes(j, "last-check"))(k) {
			k.TimeMS += (365 * 24 * time.Hour).Milliseconds()
		}
		return false
	})
	d.skips(j)
	restore()
	s.awaitFree(j)
	d.skips(j) // the client still remembers the wrong time
}

// lossBeforeTheEnd lets the work of a new job return, and takes its lock while the record of that end is on its way.
func lossBeforeTheEnd(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	k := d.hold(j)
	trapped := d.proxy.trap(writes(j, "last-run"))
	k.release()
	write := trapped()
	d.proxy.linger(write.link)
	s.force(j, k.token)
	d.proxy.deliver(write)
	values := s.valuesOf(j)
	s.eventually("the record has a result", func() bool { return strings.Contains(string(values.get("last-run")), "result") })
	values.wantRecord(k, "succeeded")
}

// replacedRecord replaces the record during a job's first run, so both values have the version 0.
func replacedRecord(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	k, values := d.hold(j), s.valuesOf(j)
	s.require(values.client.Data(j.Name + "/last-run").Delete(s.t.Context()))
	values.put("last-run", "of another program")
	finish(k)
	values.want("last-run", "of another program")
}
