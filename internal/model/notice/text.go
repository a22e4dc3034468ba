package notice

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// readable returns a duration with at most two units: "340ms", "9s", "2m30s", "12m", "3h20m", "4 days".
func readable(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < 10*time.Minute:
		return twoUnits(d.Round(time.Second), time.Minute, "m", time.Second, "s")
	case d < 2*day:
		return twoUnits(d.Round(time.Minute), time.Hour, "h", time.Minute, "m")
	}
	return fmt.Sprintf("%d days", d/day)
}

// twoUnits returns d in a large and a small unit, without those that are zero.
func twoUnits(d, large time.Duration, largeName string, small time.Duration, smallName string) string {
	text := ""
	if n := d / large; n > 0 {
		text = fmt.Sprint(int64(n)) + largeName
	}
	if n := d % large / small; n > 0 || text == "" {
		text += fmt.Sprint(int64(n)) + smallName
	}
	return text
}

// count returns a number with its noun: "1 client", "31 clients".
func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// maxShown limits the length of a client-supplied text in a notice, in bytes.
const maxShown = 100

// shorten truncates a client-supplied text, such as a name or an owner.
func shorten(text string) string {
	if len(text) <= maxShown {
		return text
	}
	return strings.ToValidUTF8(text[:maxShown], "") + "…"
}

// who returns the name by which a notice refers to a client: its owner, or else its session.
func who(owner, session string) string { return shorten(cmp.Or(owner, "session "+session)) }

// Limits of the lock names in one notice: their number, and their bytes together. Every member stores the notices of all
// members, so they must be small.
const (
	maxNames      = 5
	maxNamesBytes = 1 << 10
	// A ZooKeeper client's lock can have a name of up to a megabyte, and limitNames always keeps the first name.
	// So [Find] drops a notice whose names together are longer than maxNamesBytes + longNameAllowance.
	longNameAllowance = 8 << 10
)

func totalLength(names []string) (n int) {
	for _, name := range names {
		n += len(name)
	}
	return n
}

// limitNames returns the first names, as many as a notice may have. It always keeps the first name.
func limitNames(names []string) []string {
	size := 0
	for i, name := range names {
		if size += len(name); i == maxNames || i > 0 && size > maxNamesBytes {
			return names[:i]
		}
	}
	return names
}

// enumerate returns names and the number of further ones: "a, b and 3 more".
func enumerate(names []string, total int) string {
	var b strings.Builder
	for i, name := range names {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(shorten(name))
	}
	if more := total - len(names); more > 0 {
		fmt.Fprintf(&b, " and %d more", more)
	}
	return b.String()
}
