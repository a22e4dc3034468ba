package notice

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// There is a notice if the leader has changed at least maxLeaderChanges times within leaderWindow.
const (
	maxLeaderChanges = 3
	leaderWindow     = 10 * time.Minute
)

// Leaders remembers the latest changes of the leader. The zero value knows none.
type Leaders struct {
	current string
	changes []leaderChange // oldest first
}

type leaderChange struct {
	at time.Duration
	to string
}

// Record records the name of the leader. now is the time since the machine started. An empty name means that there
// is no leader. That alone is no change: a change is counted when a different member leads next.
func (l *Leaders) Record(now time.Duration, leader string) {
	if leader == "" || leader == l.current {
		return
	}
	if l.current != "" {
		l.changes = append(l.changes, leaderChange{now, leader})
	}
	l.current = leader
}

// Recent returns the members that became the leader within the last ten minutes, one for each change.
func (l *Leaders) Recent(now time.Duration) (names []string) {
	l.changes = slices.DeleteFunc(l.changes, func(c leaderChange) bool { return now-c.at > leaderWindow })
	for _, c := range l.changes {
		names = append(names, c.to)
	}
	return names
}

// leaderChanges returns a notice only on the leader, because all members see the same changes.
func leaderChanges(m *Measurements) []Notice {
	if !m.Leads || len(m.Leaders) < maxLeaderChanges {
		return nil
	}
	members := slices.Compact(slices.Sorted(slices.Values(m.Leaders)))
	text := fmt.Sprintf("The leader has changed %d times within 10 minutes, among %s.", len(m.Leaders), strings.Join(members, ", "))
	if name, fsync := slowest(m.Fsync); name != "" {
		text += fmt.Sprintf(" The slowest disk is that of %s, with a median of up to %s for an fsync.", name, readable(fsync))
	}
	if name, trip := slowest(m.RoundTrips); name != "" {
		text += fmt.Sprintf(" The slowest connection is that to %s, with a round trip of %s.", name, readable(trip))
	}
	return []Notice{{
		Kind: LeaderChanges, Text: text,
		Fix: "Check disk and CPU load of these members, and 'lockkeeper doctor'. Each change delays requests.",
	}}
}

// slowest returns the member with the longest time. The name is empty if there are no times.
func slowest(times map[string]time.Duration) (name string, longest time.Duration) {
	for member, t := range times {
		if t > longest || t == longest && member < name {
			name, longest = member, t
		}
	}
	return name, longest
}
