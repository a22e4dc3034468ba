// Package suggest finds the name that a mistyped one was meant to be.
package suggest

// Nearest returns the name that is most like typed, or "" if none is near. A name is near if one edit, or two for
// names of more than five bytes, turn typed into it. An edit adds, removes, replaces or swaps bytes. Of equally
// near names, the first wins.
func Nearest(typed string, names []string) string {
	nearest, least := "", 3
	for _, name := range names {
		if max(len(name)-len(typed), len(typed)-len(name)) >= least {
			continue // also bounds the work for a long input
		}
		if d := distance(typed, name); d < least && (d <= 1 || len(name) > 5) {
			nearest, least = name, d
		}
	}
	return nearest
}

// distance returns the number of edits that turn a into b.
func distance(a, b string) int {
	d := make([][]int, len(a)+1) // d[i][j] is the distance of a[:i] and b[:j]
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
				if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
					d[i][j] = min(d[i][j], 1+d[i-2][j-2])
				}
			}
		}
	}
	return d[len(a)][len(b)]
}
