package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// longestRows is the number of waits that each list of an overview has at most. Beyond it, a merged list would have gaps.
const longestRows = 20

// print prints all tables.
func (o *overview) print(w io.Writer) error {
	var text strings.Builder
	fmt.Fprintln(&text, o.summary())
	for _, s := range o.tables() {
		fmt.Fprintln(&text)
		for _, l := range s.Lines(math.MaxInt) {
			fmt.Fprintln(&text, l.Text)
		}
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// screenLines returns the text for a terminal of the given size. lastErr is why the last update failed, or nil.
func (o *overview) screenLines(columns, height int, now time.Time, lastErr error) []terminal.Line {
	top := []terminal.Line{{Text: fmt.Sprintf("updated %s (q quits), %s", agoText(now, o.time), o.summary())}}
	if o.status.Leader == "" {
		top[0].Style = terminal.StyleRed
	}
	if lastErr != nil {
		top = append(top, terminal.Line{Text: "the last update failed, so this is old:", Style: terminal.StyleRed})
		for text := range strings.SplitSeq(lastErr.Error(), "\n") {
			top = append(top, terminal.Line{Text: terminal.Escaped(text), Style: terminal.StyleRed})
		}
	}
	for i := range top {
		top[i].Text = terminal.Cut(top[i].Text, columns)
	}
	top = top[:min(len(top), height)]
	tables := o.tables()
	parts := make([][]terminal.Line, len(tables))
	for i := range tables {
		parts[i] = tables[i].Lines(columns)
		if height >= 8*len(tables) { // else there are no lines to spare
			parts[i] = slices.Insert(parts[i], 0, terminal.Line{})
		}
	}
	return append(top, terminal.FitHeight(parts, height-len(top))...)
}

// agoText is [terminal.Ago] for sentences: "3s ago".
func agoText(now, t time.Time) string {
	if text := terminal.Ago(now, t); text != "now" {
		return text + " ago"
	}
	return "now"
}

func (o *overview) summary() string {
	s := &o.status
	leader := "leader " + terminal.Printable(s.Leader)
	if s.Leader == "" {
		leader = "NO LEADER (locks cannot be acquired or released)"
	}
	return fmt.Sprintf("%s, answered by %s, sessions: %d, locks held: %d", leader, terminal.Printable(s.Member), s.Sessions, s.Locks)
}

// tables returns all tables. Their durations are counted up to the time of the member's answer, not up to now.
func (o *overview) tables() []terminal.TitledTable {
	list := []terminal.TitledTable{o.noticeTable(), o.waitTable(), o.holdTable(), o.deadlockTable(), o.memberTable()}
	for i, part := range []string{partNotices, partWaits, partHolds, partDeadlocks, partStatus} {
		if reason, ok := o.missing[part]; ok {
			list[i].Empty = "not available: " + terminal.Escaped(reason)
		}
	}
	return list
}

func (o *overview) noticeTable() terminal.TitledTable {
	s := terminal.TitledTable{Title: "NOTICES", Empty: "none", Head: []string{"NOTICED", "KIND", "NOTICE"}, Wrap: true}
	active := o.activeNotices()
	s.Count(len(active))
	for _, n := range active {
		cells := []string{agoText(o.time, n.Since), terminal.Printable(string(n.Kind)), terminal.Escaped(n.Text)}
		s.Rows = append(s.Rows, terminal.Row{Cells: cells, Style: terminal.StyleYellow})
		if n.Fix != "" {
			s.Rows = append(s.Rows, terminal.Row{Cells: []string{"", "", terminal.Escaped(n.Fix)}})
		}
	}
	if len(active) > 0 {
		s.Rows = append(s.Rows, terminal.Row{Cells: []string{"", "", readMore + "KIND"}})
	}
	return s
}

func (o *overview) waitTable() terminal.TitledTable {
	s := terminal.TitledTable{Title: "LONGEST WAITS", Empty: "none", Head: []string{"FOR", "LOCK", "FIRST WAITER", "WAITING", "HOLDER", "HELD FOR", "REASON"}}
	type wait struct {
		since time.Time
		cells []string
	}
	var waits []wait
	for i := range o.permits.Semaphores {
		p := &o.permits.Semaphores[i]
		holders := fmt.Sprintf("%d of %d permits", p.InUse, p.Limit)
		waits = append(waits, wait{p.FirstWaiter.Enqueued, []string{
			terminal.Ago(o.time, p.FirstWaiter.Enqueued), terminal.Printable(p.Name), p.FirstWaiter.who(),
			fmt.Sprint(p.Waiting), holders, "-", "-",
		}})
	}
	for i := range o.waits.Locks {
		l := &o.waits.Locks[i]
		if l.FirstWaiter == nil {
			continue
		}
		cells := []string{
			terminal.Ago(o.time, l.FirstWaiter.Enqueued), terminal.Printable(l.Name), l.FirstWaiter.who(), fmt.Sprint(l.Waiting), "-", "-", "-",
		}
		if h := l.Holder; h != nil {
			cells[4], cells[5], cells[6] = l.holdersText(o.time), h.heldForCell(o.time), terminal.Printable(h.Reason)
		}
		waits = append(waits, wait{l.FirstWaiter.Enqueued, cells})
	}
	slices.SortStableFunc(waits, func(a, b wait) int { return a.since.Compare(b.since) })
	for _, w := range waits[:min(len(waits), longestRows)] {
		s.Rows = append(s.Rows, terminal.Row{Cells: w.cells})
	}
	return s
}

func (o *overview) holdTable() terminal.TitledTable {
	s := terminal.TitledTable{Title: "LONGEST HOLDS", Empty: "none", Head: []string{"FOR", "LOCK", "HOLDER", "WAITING", "REASON"}}
	for i := range o.holds.Locks {
		l := &o.holds.Locks[i]
		if h := l.Holder; h != nil {
			s.Rows = append(s.Rows, terminal.Row{Cells: []string{
				h.heldForCell(o.time), terminal.Printable(l.Name), l.holdersText(o.time),
				fmt.Sprint(l.Waiting), terminal.Printable(h.Reason),
			}})
		}
	}
	return s
}

func (o *overview) deadlockTable() terminal.TitledTable {
	s := terminal.TitledTable{Title: "DEADLOCKS", Empty: "none", Head: []string{"FOR", "ACTORS", "CYCLE"}, Wrap: true}
	s.Count(o.deadlocks.Total)
	for i := range o.deadlocks.Deadlocks {
		d := &o.deadlocks.Deadlocks[i]
		waits := make([]string, len(d.Cycle))
		for i := range d.Cycle {
			waits[i] = d.Cycle[i].waitText()
		}
		s.Rows = append(s.Rows, terminal.Row{Cells: []string{terminal.Ago(o.time, d.Since), fmt.Sprint(d.Actors), strings.Join(waits, ", ")}, Style: terminal.StyleRed})
	}
	if o.deadlocks.SearchLimit > 0 {
		s.Empty = "unknown: the search was incomplete"
	}
	return s
}

// waitText describes a wait of a deadlock in a few words.
func (a *blockedActor) waitText() string {
	lock := "-"
	if a.Waits != nil {
		lock = terminal.Printable(a.Waits.Name)
	}
	return whoText(a.Owner, a.Session) + " waits for " + lock
}

func (o *overview) memberTable() terminal.TitledTable {
	s := terminal.TitledTable{Title: "MEMBERS", Empty: "none", Head: []string{"MEMBER", "ROLE", "STATE", "VERSION", "REST"}}
	s.Count(len(o.status.Members))
	for _, m := range o.status.sortedMembers() {
		role, state := memberState(&m, o.status.onlyKnown())
		r := terminal.Row{Cells: []string{terminal.Printable(m.Name), role, state, terminal.Printable(m.Version), terminal.Printable(m.Addresses["http"])}}
		if state == "offline" {
			r.Style = terminal.StyleRed
		}
		s.Rows = append(s.Rows, r)
	}
	return s
}
