package doctor

import (
	"cmp"
	"fmt"
)

// checkReadiness reports the members that are not ready, and the links between running members that fail raft.
func checkReadiness(all []*diagnosis) (found []Finding) {
	for _, d := range all {
		for _, p := range d.Peers {
			if p.Answers && p.LinkProblem != "" { // checkQuorum reports a member that does not answer at all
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
		"not_caught_up":      "wait; if this lasts, see the checks disk, lag and link",
		"shutting_down":      "wait until it has stopped, and start it again",
	}[d.unready], "see its log")
}

// noQuorumRemedy returns the remedy for a member that reaches fewer voters than quorum. A restore loses data, so it is no
// remedy while a majority runs.
func noQuorumRemedy(all []*diagnosis, stalled []string, quorum int) string {
	const repair = "a majority runs, so restore nothing: repair this member's network, or its lookups of the other members' names"
	running := map[string]bool{}
	for _, name := range stalled {
		running[name] = true
	}
	for _, d := range all {
		if d.Leader != "" && d.unready == "" {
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
