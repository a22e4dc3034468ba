//go:build linux

package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// table returns the rows that have run, as Markdown. Expected problems are in parentheses.
func table(rows []*row) string {
	var text strings.Builder
	line := func(cells ...string) { fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | ")) }
	header := []string{"fault", "member", "pause"}
	for _, w := range ways() {
		header = append(header, w.text)
	}
	line(header...)
	line(slices.Repeat([]string{"---"}, len(header))...)
	for _, r := range rows {
		if r.t == nil { // -run has not selected it
			continue
		}
		cells := []string{r.text, "follower", fmt.Sprintf("%.1f s", r.pause().Seconds())}
		if r.atLeader {
			cells[1] = "leader"
		}
		for _, w := range ways() {
			cells = append(cells, r.cell(w))
		}
		line(cells...)
	}
	return "\n" + text.String() + "\n"
}

func (r *row) cell(w way) string {
	if !r.complete {
		return "no result"
	}
	clients := map[string][]string{} // by the format of their problem
	for _, f := range r.findings {
		format := "**" + string(f.problem) + ": %s**"
		if f.expected() {
			format = "(" + string(f.problem) + ": %s)"
		}
		if f.way.name == w.name && !slices.Contains(clients[format], f.client.name) {
			clients[format] = append(clients[format], f.client.name)
		}
	}
	var parts []string
	for _, format := range slices.Sorted(maps.Keys(clients)) {
		parts = append(parts, fmt.Sprintf(format, strings.Join(clients[format], ", ")))
	}
	if len(parts) == 0 {
		return "ok"
	}
	return strings.Join(parts, " ")
}
