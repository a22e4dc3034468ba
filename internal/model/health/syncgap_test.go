package health

import (
	"testing"
	"time"
)

func TestSyncGap(t *testing.T) {
	const nothing, grows, syncs, stalls = 0, 1, 2, 3
	type phase struct {
		ticks    int
		leader   uint64
		progress int
		want     logState // at each tick
	}
	for name, phases := range map[string][]phase{
		"a follower gets no log":        {{5, 1, nothing, following}, {3, 1, nothing, cutOff}, {9, 1, nothing, behind}, {1, 1, syncs, following}},
		"a follower has a slow link":    {{17, 1, grows, following}, {3, 1, grows, behind}},
		"all disks are slow":            {{9, 1, grows, following}, {1, 1, syncs, following}, {9, 1, grows, following}},
		"a member has no leader":        {{3, 1, nothing, following}, {6, 0, nothing, following}, {20, 0, nothing, cutOff}},
		"the leader has lost a quorum":  {{5, 1, nothing, following}, {3, 1, nothing, cutOff}, {6, 0, nothing, following}, {9, 0, nothing, cutOff}},
		"the leader comes and goes":     {{5, 1, nothing, following}, {6, 0, nothing, following}, {6, 1, nothing, following}, {3, 0, nothing, cutOff}},
		"an election needs another try": {{4, 1, nothing, following}, {6, 0, nothing, following}, {2, 2, nothing, following}},
		"a stalled leader is voted out": {{1, 1, stalls, following}, {1, 0, syncs, cutOff}, {3, 2, nothing, behind}, {1, 2, syncs, following}},
	} {
		t.Run(name, func(t *testing.T) {
			var gap syncGap
			var at logPosition
			for i, p := range append([]phase{{1, 1, syncs, following}}, phases...) {
				for tick := range p.ticks {
					at.leader, at.stalled = p.leader, p.progress == stalls
					switch p.progress {
					case grows:
						at.revision++
					case syncs:
						at.syncedAt++
					}
					if got := gap.tick(at, 3*time.Second, time.Second); got != p.want {
						t.Fatalf("phase %d, tick %d: state = %d; want %d", i, tick+1, got, p.want)
					}
				}
			}
		})
	}
}
