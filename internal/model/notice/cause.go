package notice

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A Pause is a pause of a client's process, which the client has reported afterwards.
type Pause struct {
	Session  string        `json:"session"` // id
	Duration time.Duration `json:"duration"`
	Time     time.Time     `json:"time"` // when the report arrived, by the clock of the member that got it
}

// maxSkew is the tolerance for comparing times from the clocks of two members.
const maxSkew = 5 * time.Second

// explains reports whether the pause is the cause of a notice.
func (p *Pause) explains(n *Notice) bool {
	return n.Kind == KeepAliveLate && n.Session == p.Session && p.Time.Add(maxSkew).After(n.Since)
}

// explain adds the cause to the notice if one of the pauses is its cause.
func (n *Notice) explain(pauses []Pause) {
	if n.Cause != "" {
		return
	}
	var longest time.Duration
	for i := range pauses {
		if pauses[i].explains(n) {
			longest = max(longest, pauses[i].Duration)
		}
	}
	if longest > 0 {
		n.Cause = Paused
		n.Text += fmt.Sprintf(" The client's process was paused for %s.", readable(longest))
	}
}

// markNotPaused records that the client's process was not paused (the cause [Ran]), and advises checking the network.
// Call it only if the client would have reported a pause by now.
func (n *Notice) markNotPaused() {
	n.Cause = Ran
	n.Text += " The client's process reports no pause."
	n.Fix = "Check the network between the client and the members, and the load of its host. Older SDKs report no pauses: then the process may also have been paused."
}

// Explaining returns the pauses that are the cause of a notice in one of the reports, the longest one for each session.
func Explaining(pauses []Pause, reports []Report) (list []Pause) {
	oldest := map[string]*Notice{} // notices about late keepalives, by session
	for i := range reports {
		for j := range reports[i].Notices {
			n := &reports[i].Notices[j]
			if o := oldest[n.Session]; n.Kind == KeepAliveLate && (o == nil || n.Since.Before(o.Since)) {
				oldest[n.Session] = n
			}
		}
	}
	longest := map[string]Pause{} // by session
	for _, p := range pauses {
		if n := oldest[p.Session]; n != nil && p.explains(n) && p.Duration > longest[p.Session].Duration {
			longest[p.Session] = p
		}
	}
	for _, session := range slices.Sorted(maps.Keys(longest)) {
		list = append(list, longest[session])
	}
	return list
}
