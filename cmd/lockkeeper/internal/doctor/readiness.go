package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi"
)

// checkReadiness reports the members that are not ready, and the links between running members that fail raft.
func checkReadiness(all []*diagnosis) (found []Finding) {
	for _, d := range all {
		for _, p := range d.Peers {
			if p.Answers && p.LinkProblem != "" && !p.OtherCluster { // checkQuorum reports the others
				found = append(found, Finding{
					Check: "link", Member: d.Member, Level: LevelProblem, Text: fmt.Sprintf("%s runs, but %s", peerName(p), p.LinkProblem),
					Do: "check the firewall and the MTU between the two members, and that member's --advertise-peer",
				})
			}
		}
		if d.slowDisk {
			found = append(found, Finding{"ready", d.Member, LevelNote, "has handed over, and delays new streams: slow_disk", "see the check disk"})
		}
		if d.unready != "" {
			found = append(found, Finding{"ready", d.Member, LevelProblem, "is not ready: " + d.unready, d.unreadyRemedy()})
		}
	}
	return found
}

func (d *diagnosis) unreadyRemedy() string {
	if d.unready == "no_quorum" && d.Leader != "" && d.Leader != d.Member {
		return fmt.Sprintf("it hears %s, but does not get its log: check the network for a slow link or lost large packets", d.Leader)
	}
	return cmp.Or(map[string]string{
		"no_quorum":          "see the checks quorum and link",
		"leader_unreachable": "check the leader's --advertise-client, and the firewall before its --client-listen",
		"old_cluster":        "see 'lockkeeper manual runbook#old_member'",
		"not_caught_up":      "wait; if this lasts, see the checks disk, lag and link",
		"shutting_down":      "wait until it has stopped, and start it again",
	}[d.unready], "see its log")
}

// otherClusterRemedy suits the members of both clusters, because neither can know which one is meant to run.
const otherClusterRemedy = "after a restore, stop each member that has the old data, and follow \"A machine that returns late\" in " +
	"'lockkeeper manual backup'; otherwise see \"A data directory belongs to another cluster\" in 'lockkeeper manual runbook'"

// unlistedRemedy is for a member that the serving cluster does not list. It cannot learn of its removal while it is cut off.
const unlistedRemedy = "if this member was removed, stop it, and take it out of --endpoints; " + otherClusterRemedy

// describeOtherCluster returns the evidence that d and other members belong to different clusters, or "", and the remedy.
// The ids that members report do not show that: a restore keeps the id, so that clients can continue.
func (d *diagnosis) describeOtherCluster(all []*diagnosis) (evidence, remedy string) {
	var names []string
	for _, p := range d.Peers {
		if p.OtherCluster {
			names = append(names, peerName(p))
		}
	}
	if len(names) > 0 {
		return "another cluster answers in place of " + strings.Join(names, ", "), otherClusterRemedy
	}
	// The restored members may have new addresses.
	isThis := func(p httpapi.Peer) bool { return p.ID == d.MemberID }
	for _, other := range all {
		if !d.isServing() && other.isServing() && other.MemberID != d.MemberID && !slices.ContainsFunc(other.Peers, isThis) {
			return other.Member + " serves in a cluster that does not list this member", unlistedRemedy
		}
	}
	return "", ""
}

func (d *diagnosis) isServing() bool { return d.Leader != "" && d.unready == "" }

// noQuorumRemedy returns the remedy for a member that reaches fewer voters than quorum. A restore loses data, so it is no
// remedy while a majority runs.
func noQuorumRemedy(all []*diagnosis, stalled []string, quorum int) string {
	const repair = "a majority runs, so restore nothing: repair this member's network, or its lookups of the other members' names"
	running := map[string]bool{}
	for _, name := range stalled {
		running[name] = true
	}
	for _, d := range all {
		if d.isServing() {
			return repair
		}
		if !d.learner {
			running[d.Member] = true
		}
		for _, p := range d.Peers {
			if p.Answers && !p.Learner {
				running[peerName(p)] = true
			}
		}
	}
	if len(running) >= quorum {
		return repair
	}
	return "start those members, or repair the network; only if their data is lost for good, restore a snapshot"
}
