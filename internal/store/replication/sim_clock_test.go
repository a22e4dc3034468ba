package replication

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// simClocks are the times that a member's wall clock can show at the start of a run.
var simClocks = []int64{
	inYear(2027),
	inYear(2027) + millisInEpoch - 100,            // the first epoch has few zxids left
	clockOrigin + maxClockEpoch*millisInEpoch - 1, // a wrong clock, which leaves the range during the run
	inYear(2060),
	inYear(9999),
	inYear(1970), // a clock that was never set
	inYear(2025),
}

func inYear(year int) int64 { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() }

// wall returns the time of a member's wall clock, in milliseconds since 1970.
func (w *world) wall(n *simMember) int64 { return n.clock + (w.now - time.Hour).Milliseconds() }

// checkTakeover checks the guard that a takeover has written. before is the previous position of the log.
func (w *world) checkTakeover(before Position) {
	switch at := w.reference.pos; {
	case at.Guard.Zxid <= w.lastZxid || uint64(at.Guard.Zxid/ZxidsPerEpoch) != at.Epoch.Number:
		w.failf("epoch %d begins with zxid %#x, after %#x", at.Epoch.Number, at.Guard.Zxid, w.lastZxid)
	case before.Epoch.Number == 0 && MaxEpoch-at.Epoch.Number <= MaxEpoch/8:
		w.failf("the first epoch is %d, which leaves less than an eighth", at.Epoch.Number)
	case before.Epoch.Number != 0 && at.Epoch.Number != before.Epoch.Number+1:
		w.failf("epoch %d follows %d in a running cluster", at.Epoch.Number, before.Epoch.Number)
	default:
		w.lastZxid = at.Guard.Zxid
	}
}

// The other runs begin with a leader, and their members' clocks agree. Here members with different clocks compete for the
// first takeover, also for one that migrates older data.
func TestNoRaceSimulationOfANewCluster(t *testing.T) {
	p, n := evenProfile.with(map[int]int{stepClient: 0, stepLead: 10, stepLose: 4, stepDrop: 2, stepCrash: 2}), uint64(len(simClocks))
	for run := range 3 * n * n * n {
		i := run / 3
		w := newWorld(rule.All, p, record.Format1+record.Format(run%3))
		w.members[0].clock, w.members[1].clock, w.members[2].clock = simClocks[i%n], simClocks[i/n%n], simClocks[i/n/n]
		for _, seed := range seedsOf(*simSeed+i, simSteps/2) {
			w.rng = rand.New(rand.NewPCG(seed, 1))
			w.step()
		}
		w.submit(w.members[1])
		w.drain()
		w.stop()
		if w.accident != "" {
			t.Fatalf("run %d: %s", run, w.accident)
		}
	}
}

func TestTakeoverZxid(t *testing.T) {
	const day, today = 24 * 6, 365 * 24 * 6 // in epochs
	now := inYear(2027)
	restored := func(epoch uint64, times int64) Position {
		return Position{Epoch: record.Epoch{Number: epoch}, Revision: times*quorum.RevisionBump + 9}
	}
	for _, tc := range []struct {
		name              string
		at                Position
		wall, above, want int64
	}{
		{"a new cluster begins at the clock", Position{}, now, 0, today << 32},
		{"a millisecond counts", Position{}, now + 1, 0, today<<32 + 7154},
		{"a running cluster keeps its numbers", Position{Epoch: record.Epoch{Number: 7, Member: 1}}, now, 0, 8 << 32},
		{"a restored cluster begins ahead of the clock", restored(today-day+1024, 1), now, 0, (today + 2048) << 32},
		{"and further after each restore", restored(today+2048+1024, 2), now, 0, (today + 4096) << 32},
		{"the clock does not lower a restore's epoch", restored(900_000, 1), now, 0, 900_001 << 32},
		{"nor a given token", Position{}, now, today<<32 + 5, (today + 1) << 32},
		{"a lower given token does not hide the clock", Position{}, now, 5, today << 32},
		{"a clock in the past is ignored", restored(1025, 1), inYear(2025), 0, 1026 << 32},
		{"a clock in the far future is ignored", Position{}, inYear(2061), 0, 1 << 32},
		{"many restores do not use up the epochs", restored(1001*1024, 1001), now, 0, (1001*1024 + 1) << 32},
	} {
		w := Writer{tokensAbove: tc.above, wallClock: func() int64 { return tc.wall }}
		if got := w.takeoverZxid(&tc.at); got != tc.want {
			t.Errorf("%s: the zxid is %#x; want %#x", tc.name, got, tc.want)
		}
	}
}
