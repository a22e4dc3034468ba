package health

import (
	"slices"
	"testing"
	"time"
)

// fsyncs adds fsyncs of the log to a reading.
func fsyncs(times ...time.Duration) change {
	return func(r *Readings) {
		for _, took := range times {
			r.Disk.Fsyncs = Fsyncs{r.Disk.Fsyncs.Count + 1, r.Disk.Fsyncs.Sum + took}
		}
	}
}

func TestOnlyConsecutiveSlowFsyncsCount(t *testing.T) {
	const fast, slow = 5 * ms, 3 * sec
	read := func(want string, times ...time.Duration) phase { return during(Tick, want, leads, fsyncs(times...)) }
	checkCases(t, map[string][]phase{
		"two slow fsyncs":                   {read("", fast), read("", slow), read(""), read("hand-over", slow)},
		"two slow fsyncs in one reading":    {read("", fast), read("hand-over", slow, slow)},
		"one slow fsync":                    {read("", fast), read("", slow), read("")},
		"a fast fsync in between":           {read("", fast), read("", slow), read("", fast), read("", slow)},
		"slow fsyncs before the member led": {read("", slow, slow), read("", slow)},
		"slow fsyncs of a follower":         {during(time.Minute, "", fsyncs(slow))},
		"slow fsyncs of the only member":    {during(time.Minute, "", alone, fsyncs(slow))},
	})
}

func TestVerdictsOnTheDisk(t *testing.T) {
	fast, slow, verySlow := fsyncs(ms), fsyncs(400*ms), fsyncs(800*ms) // the first has begun that long before its phase
	searches := func(r *Readings) { r.Disk.Searches++ }
	handsOver := func(r *Readings) { r.Disk.HandOvers, r.Disk.HandedOver = r.Disk.HandOvers+1, true }
	recovers := func(r *Readings) { r.Disk.Test, r.Disk.HandedOver = ms, false }
	lateSync := func(r *Readings) { r.SyncedAt = 0 }

	// after makes this member the leader after some hand-overs of others.
	after := func(handOvers int, then ...phase) (all []phase) {
		for range handOvers {
			all = append(all, during(Tick, ""), during(Tick, "", searches), during(Tick, "", newLeader))
		}
		return slices.Concat(all, []phase{during(Tick, "", leads)}, then)
	}
	calm := func(d time.Duration) phase { return during(d, "", leads, fast) }
	stays := func(d time.Duration) phase { return during(d-400*ms-SlowFsync, "", leads, slow) }
	leaves, begins := during(Tick, "hand-over", leads, slow), during(Tick, "", leads, handsOver)
	sendsAway, yields := during(400*ms, "reason=slow_disk zookeeper away", leads), during(2*time.Minute, "reason=slow_disk")

	checkCases(t, map[string][]phase{
		"hiccups change nothing":                 {stays(3 * sec), calm(Tick), stays(3 * sec), calm(Tick), stays(3 * sec)},
		"a test write ends an idle leader's run": after(0, stays(2*sec), during(time.Minute, "", leads, recovers), stays(3*sec)),
		"a leader hands over after 3 s":          after(0, stays(3*sec), leaves),
		"one hand-over raises that":              after(1, stays(9*sec), leaves),
		"two raise it further":                   after(2, stays(27*sec), leaves),
		"more do not":                            after(9, stays(27*sec), leaves),
		"one is forgotten after five minutes":    after(9, calm(5*time.Minute), stays(9*sec), leaves),
		"all are forgotten after ten minutes":    after(9, calm(10*time.Minute), stays(3*sec), leaves),
		"other changes of leader do not count":   {during(sec, ""), during(sec, "", newLeader), stays(3 * sec), leaves},
		"late keepalives end the longer wait":    after(2, during(3*sec, "", leads, slow, lateSync), during(Tick, "hand-over", leads, lateSync)),
		"a very slow disk gets no longer wait":   after(2, during(1900*ms, "", leads, verySlow), during(Tick, "hand-over", leads, verySlow)),
		"clients stay at a recovered disk":       {begins, during(200*ms, ""), during(time.Minute, "", recovers)},
		"clients leave a slow disk once":         {begins, sendsAway, yields, during(sec, "", recovers)},
		"a repeated transfer disconnects none":   {begins, sendsAway, during(Tick, "reason=slow_disk", leads, handsOver), yields},
		"the next hand-over disconnects again":   {begins, sendsAway, yields, during(sec, "", leads), begins, sendsAway},
	})
}
