package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	self, other, third = 1, 2, 3
	ms, sec            = time.Millisecond, time.Second
)

func defaults(id uint64) Config { return Config{Self: id, StallLimit: 3 * sec, Election: sec} }

// A change turns the readings of a healthy follower into those of a case.
type change func(*Readings)

func leads(r *Readings)     { r.Leader = self }
func alone(r *Readings)     { r.Leader, r.Alone = self, true }
func noLeader(r *Readings)  { r.Leader = 0 }
func newLeader(r *Readings) { r.Leader = third }
func noSync(r *Readings)    { r.SyncedAt, r.QuorumAnswers = 0, false }
func lossy(r *Readings)     { r.Lossy = true }
func replacing(r *Readings) { r.Replacing = true }

func waitsFor(part string, round uint64) change {
	return func(r *Readings) { r.Wait = Wait{part, round} }
}

// losesPackets is a probe of the leader that has ended at that time.
func losesPackets(leader uint64, at time.Duration) change {
	return func(r *Readings) { r.PacketLoss = PacketLoss{leader, at} }
}

func silent(first, second Silence) change {
	return func(r *Readings) { r.LeaderCheck.Halves = [2]Silence{first, second} }
}

// describe returns a verdict's reason and its actions.
func describe(v Verdict) []string {
	reason, _ := v.Reason()
	var words []string
	for word, is := range map[string]bool{
		"reason=" + reason: reason != "", "reject": v.Reject != nil, "mute": v.MuteIfBlocked, "hand-over": v.HandOver > 0,
		"zookeeper": v.Disconnect.Cause != nil, "streams": v.Disconnect.Streams, "waits": v.Disconnect.Waits, "away": v.Disconnect.KeepAway,
		"vote-out=" + v.Replace.Waited.String(): v.Replace.Leader != 0, "take-over": v.Replace.Fit,
	} {
		if is {
			words = append(words, word)
		}
	}
	return words
}

// A phase is a time with the same changes. want has all words of its verdicts.
type phase struct {
	lasts   time.Duration
	want    string
	changes []change
}

func during(lasts time.Duration, want string, changes ...change) phase {
	return phase{lasts, want, changes}
}

func checkCases(t *testing.T, cases map[string][]phase) {
	for name, phases := range cases {
		t.Run(name, func(t *testing.T) {
			var s State
			var v Verdict
			disk := Disk{Fsyncs: Fsyncs{Count: 1}}
			for i, p := range phases {
				var got []string
				replaces := false // until the end of the phase
				for range p.lasts / Tick {
					r := Readings{Leader: other, QuorumAnswers: true, Loaded: true, SyncedAt: s.age, Disk: disk, Replacing: replaces}
					r.LeaderCheck = LeaderCheck{Number: 1 + uint64(s.age/Interval), Leader: other}
					for _, change := range p.changes {
						change(&r)
					}
					disk = r.Disk
					s, v = Decide(defaults(self), s, r)
					if v.TestDisk {
						disk.Test = 0
					}
					got, replaces = append(got, describe(v)...), replaces || v.Replace.Leader != 0
				}
				slices.Sort(got)
				got, want := slices.Compact(got), slices.Sorted(strings.FieldsSeq(p.want))
				if !slices.Equal(got, want) {
					t.Fatalf("the verdicts of phase %d have %v; want %v", i+1, got, want)
				}
			}
		})
	}
}

func TestVerdictsOnTheMember(t *testing.T) {
	const turnsAway = " reject zookeeper streams waits"
	checkCases(t, map[string][]phase{
		"a healthy member does nothing": {during(time.Minute, ""), during(time.Minute, "", leads)},
		"a slow part is no stall":       {during(3*sec, "", waitsFor("disk", 1)), during(3*sec, "", waitsFor("disk", 2))},
		"a stall disconnects clients twice a second, and ends with the wait": {
			during(3*sec, "", waitsFor("tree", 1)),
			during(Tick, "reason=stalled mute"+turnsAway, waitsFor("tree", 1)),
			during(400*ms, "reason=stalled reject", waitsFor("tree", 1)),
			during(Tick, "reason=stalled mute"+turnsAway, waitsFor("tree", 1)),
			during(sec, ""),
		},
		"the only member keeps its clients": {during(time.Minute, "reason=stalled mute", alone, waitsFor("disk", 1))},
		"an election disconnects no client": {
			during(2*sec, "reason=no_quorum", noSync), during(3*sec, "reason=no_quorum", noSync, noLeader), during(sec, "", newLeader),
		},
		"a member without a leader breaks its streams once in each stall limit": {
			during(3*sec, "reason=no_quorum zookeeper streams", noSync, noLeader),
			during(2900*ms, "reason=no_quorum zookeeper", noSync, noLeader),
			during(Tick, "reason=no_quorum zookeeper streams", noSync, noLeader),
		},
		"a follower without the log turns all clients away": {
			during(4500*ms, "reason=no_quorum zookeeper streams", noSync),
			during(900*ms, "reason=no_quorum"+turnsAway, noSync),
			during(sec, ""),
		},
		"a former leader that loses large packets turns all clients away at the first missing Sync": {
			during(sec, "", leads),
			during(time.Minute, "", lossy),
			during(sec, "reason=no_quorum", lossy, noSync),
			during(900*ms, "reason=no_quorum"+turnsAway, lossy, noSync),
			during(sec, "", lossy),
		},
		"a leader without a quorum waits for raft": {during(time.Minute, "reason=no_quorum", leads, noSync)},
		"a starting member disconnects no client":  {during(time.Minute, "reason=no_quorum", noSync, func(r *Readings) { r.Loaded = false })},
		"a tree that lags is not ready":            {during(sec, "reason=not_caught_up", func(r *Readings) { r.Lag = maxLag })},
		"a silent leader is reported":              {during(sec, "reason=leader_unreachable", func(r *Readings) { r.LeaderSilent = true })},
		"a full disk is reported":                  {during(sec, "reason=storage_full", func(r *Readings) { r.StorageFull = true })},
	})
}

func TestVerdictsOnTheLeader(t *testing.T) {
	stalled := Silence{Unanswered: true, Pinged: true, Synced: true}
	unreachable := Silence{Unanswered: true, Committed: true, Synced: true}
	check := func(want string, changes ...change) phase { return during(Interval, want, changes...) }
	replaced := func(after time.Duration) phase {
		return check(fmt.Sprint("take-over vote-out=", after), silent(stalled, stalled))
	}
	checkCases(t, map[string][]phase{
		"a leader that commits nothing is replaced":   {replaced(3 * sec)},
		"a follower without pings only votes":         {check("vote-out=3s", silent(unreachable, unreachable))},
		"a follower with an old tree only votes":      {check("vote-out=3s", silent(stalled, Silence{Unanswered: true, Pinged: true}))},
		"a leader that answers late stays":            {check("", silent(stalled, Silence{}))},
		"an overloaded leader stays":                  {check("", silent(stalled, Silence{Unanswered: true, Committed: true, Pinged: true}))},
		"a busy follower replaces no leader":          {check("", silent(stalled, Silence{Unanswered: true, Busy: true}))},
		"a check of the former leader does not count": {check("", silent(stalled, stalled), newLeader)},
		"a leader that loses large packets is voted out once for each probe": {
			check("vote-out=3s", losesPackets(other, 1)),
			during(time.Minute, "", losesPackets(other, 1)),
			check("vote-out=3s", losesPackets(other, 2)),
		},
		"a probe of the former leader does not count": {check("", losesPackets(other, 1), newLeader), check("", losesPackets(other, 1))},
		"a probe during a replacement begins no other": {
			replaced(3 * sec), check("", losesPackets(other, 1), replacing), check("", losesPackets(other, 1)),
		},
		"replacements do not overlap":                  {replaced(3 * sec), check("", silent(stalled, stalled), replacing)},
		"a failed replacement leaves the limit":        {replaced(3 * sec), check(""), replaced(3 * sec)},
		"a replacement doubles the limit":              {replaced(3 * sec), during(9*sec, "", newLeader), replaced(6 * sec)},
		"ten seconds without a stall reset that limit": {replaced(3 * sec), during(11*sec, "", newLeader), replaced(3 * sec)},
	})
}

func TestMemberIsLateFromAMissingSyncUntilTheNext(t *testing.T) {
	var s State
	var v Verdict
	r := Readings{Leader: other, QuorumAnswers: true, Loaded: true, SyncedAt: 1}
	for since := time.Duration(0); since < 2*sec; since += Tick {
		s, v = Decide(defaults(self), s, r)
		if words := describe(v); v.Late != (since >= sec) || len(words) > 0 {
			t.Fatalf("%v after a Sync, Late is %v, with %v; want it from a second on, and nothing else", since, v.Late, words)
		}
	}
	only, synced := r, r
	alone(&only)
	synced.SyncedAt++
	if s.Status(only).Late || s.Status(synced).Late {
		t.Errorf("the only member has %+v, and one that has just synced has %+v; want neither late", s.Status(only), s.Status(synced))
	}
}
