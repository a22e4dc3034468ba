package terminal

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTitledTableLines(t *testing.T) {
	s := TitledTable{Title: "NOTICES", Head: []string{"FOR", "NOTICE"}, Wrap: true, Rows: []Row{{Cells: []string{"1m", "the disk of 日本 is slow"}}, {Cells: []string{"2m", "x"}}}}
	for columns, want := range map[int]string{
		math.MaxInt: "NOTICES\nFOR  NOTICE\n1m   the disk of 日本 is slow\n2m   x\n",
		20:          "NOTICES\nFOR  NOTICE\n1m   the disk of\n     日本 is slow\n2m   x\n",
		8:           "NOTICES\nFOR  NO…\n1m   the\n     di…\n     of\n     日…\n     is\n     sl…\n2m   x\n",
	} {
		if diff := cmp.Diff(want, textOf(s.Lines(columns))); diff != "" {
			t.Errorf("%d columns (-want +got):\n%s", columns, diff)
		}
	}
	s.Wrap = false
	if diff := cmp.Diff("NOTICES\nFOR  NOTICE\n1m   the disk of 日…\n2m   x\n", textOf(s.Lines(20))); diff != "" {
		t.Errorf("without wrap (-want +got):\n%s", diff)
	}
}

func TestFitHeight(t *testing.T) {
	parts := [][]Line{{{Text: "a1"}, {Text: "a2"}, {Text: "a3"}}, {{Text: "b1"}}, {{Text: "c1"}, {Text: "c2"}}}
	for height, want := range map[int]string{0: "", 2: "a1\nb1\n", 5: "a1\na2\nb1\nc1\nc2\n", 9: "a1\na2\na3\nb1\nc1\nc2\n"} {
		if got := textOf(FitHeight(parts, height)); got != want {
			t.Errorf("height %d: %q; want %q", height, got, want)
		}
	}
}

// textOf returns lines without their styles.
func textOf(lines []Line) string {
	var all strings.Builder
	for _, l := range lines {
		all.WriteString(l.Text + "\n")
	}
	return all.String()
}
