//go:build linux

package robustness

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// A kind is the kind of a fault.
type kind string

const (
	killMember    kind = "kill"          // SIGKILL, and a restart at the end of the fault
	pauseMember   kind = "pause"         // SIGSTOP until the end
	cutOff        kind = "cut"           // the member can neither send nor receive
	cutSending    kind = "cut sending"   // it only receives
	cutReceiving  kind = "cut receiving" // it only sends
	slowNetwork   kind = "slow network"  // packets wait for up to 400 ms, or are dropped
	slowDisk      kind = "slow disk"     // each fsync takes up to 300 ms
	fullDisk      kind = "full disk"     // less space than --min-free-disk
	noFreeByte    kind = "no free byte"  // the disk is completely full, so the member may end
	restartMember kind = "restart"       // SIGTERM and a new start
	killAll       kind = "kill all"      // SIGKILL to all members
	moveLeader    kind = "move leader"   // "lockkeeper member move-leader"
	clockJump     kind = "clock jump"    // the wall clock of the leader jumps, and back at the end
	replaceMember kind = "replace"       // the member loses its data, is removed and joins again
	saveSnapshot  kind = "snapshot"      // "lockkeeper snapshot save"; the next round begins with its restore
	upgradeMember kind = "upgrade"       // from the release to this version
	pauseClient   kind = "pause client"  // SIGSTOP to a process of workers until the end
	killClient    kind = "kill client"   // SIGKILL, and a new process at once
)

// basicKinds need nothing but network namespaces, and work with members of the release.
var basicKinds = []kind{killMember, pauseMember, cutOff, cutSending, cutReceiving, restartMember, moveLeader, killAll}

// longKinds are the kinds that only long runs have.
var longKinds = []kind{slowNetwork, slowDisk, fullDisk, noFreeByte, replaceMember}

// otherKinds are the kinds that only long runs of the workload "protocols" have. Certificates need a correct clock.
var otherKinds = append([]kind{clockJump, saveSnapshot}, longKinds...)

// combinableKinds can affect one member while another one has a fault, too.
var combinableKinds = []kind{killMember, pauseMember, cutOff, cutSending, cutReceiving, slowNetwork, slowDisk, fullDisk}

// A fault is one fault of one member.
type fault struct {
	Kind   kind
	Target int           // 0: the leader at the beginning of the fault; 1, 2: the other members
	Jump   time.Duration // of the clock
}

func (f fault) String() string {
	switch f.Kind {
	case killAll, saveSnapshot, upgradeMember, pauseClient, killClient:
		return string(f.Kind)
	case clockJump:
		return fmt.Sprintf("%s by %v", f.Kind, f.Jump)
	case moveLeader:
		return "move the leadership to " + targetNames[f.Target]
	}
	return string(f.Kind) + " " + targetNames[f.Target]
}

// targetNames are the members by [fault.Target].
var targetNames = [...]string{"the leader", "a follower", "the other follower"}

// A step has one or two faults that begin together and last for the same time. Then the cluster gets Rest.
type step struct {
	Faults    []fault
	For, Rest time.Duration
}

func (s step) String() string {
	var texts []string
	for _, f := range s.Faults {
		texts = append(texts, f.String())
	}
	return fmt.Sprintf("%s, for %v", strings.Join(texts, " and "), s.For)
}

// A round is a part of a run. It begins with new clients, and ends with the checks.
type round struct {
	Upgrade bool // begins with members of the release
	Steps   []step
}

// planRound derives a round from the seed of the run. A round has each kind of fault at least once. Every third
// round of a full run of the workload "protocols" begins with members of the release.
func planRound(w workload, seed uint64, number int, full bool) round {
	random := rand.New(rand.NewPCG(seed, uint64(number)))
	kinds := slices.Clone(basicKinds)
	var later []kind
	r := round{Upgrade: w == allProtocols && full && number%3 == 1}
	switch {
	case w == allRecipes:
		// A follower that lags decides about late attempts from an old tree. Even the shortest run has that.
		for _, k := range []kind{cutOff, pauseMember} {
			r.Steps = append(r.Steps, step{Faults: []fault{{Kind: k, Target: 1 + random.IntN(2)}}, For: 3 * time.Second, Rest: time.Second})
		}
		if kinds = append(kinds, pauseClient, killClient); full {
			kinds = append(kinds, longKinds...)
		}
	case r.Upgrade:
		kinds = append(kinds, upgradeMember, upgradeMember, upgradeMember)
		later = slices.Clone(otherKinds)
	case full:
		kinds = append(kinds, otherKinds...)
	}
	for _, part := range [][]kind{kinds, later} {
		random.Shuffle(len(part), func(i, j int) { part[i], part[j] = part[j], part[i] })
		for _, k := range part {
			r.Steps = append(r.Steps, planStep(random, k, full))
		}
	}
	return r
}

func planStep(random *rand.Rand, k kind, full bool) step {
	length := random.Float64()
	s := step{
		Faults: []fault{{Kind: k, Target: random.IntN(3)}},
		For:    300*time.Millisecond + time.Duration(length*length*9000)*time.Millisecond, // mostly short
		Rest:   time.Duration(random.IntN(2000)) * time.Millisecond,
	}
	switch k {
	case clockJump:
		s.Faults[0].Jump = time.Duration(random.IntN(48*3600)-24*3600) * time.Second
	case moveLeader:
		s.Faults[0].Target, s.For = 1+random.IntN(2), 0
	case saveSnapshot, killClient:
		s.For = 0
	case pauseClient:
		s.For = time.Duration(length*9000) * time.Millisecond // often longer than the TTL
	}
	if second := combinableKinds[random.IntN(len(combinableKinds))]; slices.Contains(combinableKinds, k) && random.IntN(4) == 0 {
		if full || slices.Contains(basicKinds, second) {
			s.Faults = append(s.Faults, fault{Kind: second, Target: (s.Faults[0].Target + 1 + random.IntN(2)) % 3})
		}
	}
	return s
}

func TestPlanRound(t *testing.T) {
	for seed := range uint64(50) {
		for number := range 4 {
			r := planRound(allProtocols, seed, number, true)
			if again := planRound(allProtocols, seed, number, true); !reflect.DeepEqual(r, again) {
				t.Fatalf("seed %d gives the rounds %v and %v", seed, r, again)
			}
			seen := map[kind]int{}
			for _, s := range r.Steps {
				seen[s.Faults[0].Kind]++
				if r.Upgrade && slices.Contains(otherKinds, s.Faults[0].Kind) && seen[upgradeMember] != 3 {
					t.Errorf("seed %d, round %d: %v before all members are upgraded", seed, number, s)
				}
				if len(s.Faults) == 2 && s.Faults[0].Target == s.Faults[1].Target {
					t.Errorf("seed %d, round %d: one member has two faults: %v", seed, number, s)
				}
			}
			for _, k := range append(slices.Clone(basicKinds), otherKinds...) {
				if seen[k] == 0 {
					t.Errorf("seed %d, round %d has no fault of the kind %q", seed, number, k)
				}
			}
		}
	}
}
