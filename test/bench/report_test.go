package main

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// rounds returns a series with a round for each rate.
func rounds(name string, rates ...int) *series {
	s := &series{name: name}
	for _, n := range rates {
		s.rounds = append(s.rounds, result{ops: n, wall: time.Second})
	}
	return s
}

func TestRatioIsTheMedianOfTheRounds(t *testing.T) {
	r := newReport("a machine", 1)
	// The ratio of the two medians would be 3.
	r.addRatio("cycles", rounds("ours", 100, 300, 400), rounds("etcd", 100, 50, 200), perSecond, formatRate)
	var out strings.Builder
	if err := r.write(&out); err != nil {
		t.Fatal(err)
	}
	const want = `a machine
  cycles: 300/s, 100/s by etcd; ratio 2.00 (quartiles 1.50 to 4.00, all rounds 1.00 to 6.00)

| comparison | Lockkeeper | baseline | ratio |
| --- | --- | --- | --- |
| cycles | 300/s | 100/s by etcd | 2 |

Measured on a machine.
`
	if out.String() != want {
		t.Errorf("the report is\n%s\nwant\n%s", &out, want)
	}
}

// checkFigures finds a regular expression in a report. In pattern, a space stands for one or more, and # for a number
// or a duration, which must be above 0. It returns these figures, with durations in seconds.
func checkFigures(t *testing.T, report, pattern string) (figures []float64) {
	t.Helper()
	expression := strings.NewReplacer(" ", " +", "#", `([\d,.]*\d(?:[nµm]?s)?)`).Replace(pattern)
	match := regexp.MustCompile(expression).FindStringSubmatch(report)
	if match == nil {
		t.Fatalf("the report has no %q:\n%s", pattern, report)
	}
	for _, text := range match[1:] {
		figure, _ := strconv.ParseFloat(strings.ReplaceAll(text, ",", ""), 64) // 0 for a duration
		if d, err := time.ParseDuration(text); err == nil {
			figure = d.Seconds()
		}
		if figure <= 0 {
			t.Errorf("%q has the figure %s; want more than 0", match[0], text)
		}
		figures = append(figures, figure)
	}
	return figures
}

// checkRatio checks that the last table of a report of one round compares two rates, and has their ratio.
func checkRatio(t *testing.T, report, name, baseline string) {
	t.Helper()
	f := checkFigures(t, report, `\| `+regexp.QuoteMeta(name)+` \| #/s \| #/s by `+regexp.QuoteMeta(baseline)+` \| # \|`)
	ours, theirs, ratio := f[0], f[1], f[2]
	rounding := 0.01 + 1/ours + 1/theirs
	if math.Abs(ratio/(ours/theirs)-1) > rounding {
		t.Errorf("%s: the ratio of %g to %g is given as %g", name, ours, theirs, ratio)
	}
}
