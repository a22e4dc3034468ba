package main

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// A report collects the results of a run. The run prints it at the end.
type report struct {
	machine string
	text    strings.Builder
	ratios  []string // rows of the last table
}

func newReport(machine string, scale float64) *report {
	r := &report{machine: machine}
	fmt.Fprintf(&r.text, "%s\n", machine)
	if scale != 1 {
		fmt.Fprintf(&r.text, "-scale %g: these figures are not comparable with those of the full size\n", scale)
	}
	return r
}

// section starts a new part of the report.
func (r *report) section(title string) { fmt.Fprintf(&r.text, "\n%s\n", title) }

// note adds an indented line.
func (r *report) note(format string, args ...any) { fmt.Fprintf(&r.text, "  "+format+"\n", args...) }

// table adds a table. Tabs separate the cells of a row.
func (r *report) table(header string, rows ...string) {
	w := tabwriter.NewWriter(&r.text, 0, 0, 3, ' ', tabwriter.AlignRight)
	for _, row := range append([]string{header}, rows...) {
		fmt.Fprintln(w, row+"\t")
	}
	_ = w.Flush() // cannot fail: it writes to memory
}

// addResults adds a table with a row for each series: median rate, median CPU time and latency percentiles.
func (r *report) addResults(list ...*series) {
	var rows []string
	for _, s := range list {
		all := s.latency()
		rows = append(rows, fmt.Sprintf("  %s\t%s\t%s\t%s\t%s\t%s\t%s", s.name,
			formatNumber(s.median(perSecond)), formatDuration(time.Duration(s.median(cpuNsPerOp))),
			formatDuration(all.percentile(50)), formatDuration(all.percentile(99)), formatDuration(all.percentile(99.9)), formatDuration(all.percentile(100))))
	}
	r.table("  \tper second\tCPU each\tp50\tp99\tp99.9\tmax", rows...)
}

// addRatio compares a figure of ours with that of the baseline, in a note and in the last table. The ratio is the median
// of the rounds' ratios.
func (r *report) addRatio(name string, ours, baseline *series, figure func(*result) float64, format func(float64) string) {
	ratios := ratiosOf(ours, baseline, figure)
	our, their := format(ours.median(figure)), format(baseline.median(figure))+" by "+baseline.name
	r.note("%s: %s, %s; ratio %v", name, our, their, ratios)
	r.addRatioRow(name, our, their, ratios.median())
}

// addPairs adds the medians of two lists of figures to the last table, with the median of the ratios of ours[i] to theirs[i].
func (r *report) addPairs(name string, ours, theirs []float64, baseline string, format func(float64) string) {
	each := make([]float64, len(ours))
	for i := range each {
		each[i] = ours[i] / theirs[i]
	}
	r.addRatioRow(name, format(median(ours)), format(median(theirs))+" "+baseline, median(each))
}

// addRatioRow adds a row to the last table.
func (r *report) addRatioRow(name, our, their string, ratio float64) {
	r.ratios = append(r.ratios, fmt.Sprintf("| %s | %s | %s | %.4g |\n", name, our, their, ratio))
}

// write prints the report, followed by the ratios of addRatio as a Markdown table. drawChart reads that table.
func (r *report) write(w io.Writer) error {
	var b strings.Builder
	b.WriteString(r.text.String())
	if len(r.ratios) > 0 {
		b.WriteString("\n| comparison | Lockkeeper | baseline | ratio |\n| --- | --- | --- | --- |\n")
		b.WriteString(strings.Join(r.ratios, ""))
	}
	fmt.Fprintf(&b, "\nMeasured on %s.\n", r.machine)
	_, err := io.WriteString(w, b.String())
	return err
}

// formatDuration formats a duration with three digits, for example "1.25ms".
func formatDuration(d time.Duration) string {
	for _, unit := range []struct {
		size time.Duration
		name string
	}{{time.Second, "s"}, {time.Millisecond, "ms"}, {time.Microsecond, "µs"}} {
		if d >= unit.size {
			v := float64(d) / float64(unit.size)
			switch {
			case v >= 100:
				return fmt.Sprintf("%.0f%s", v, unit.name)
			case v >= 10:
				return fmt.Sprintf("%.1f%s", v, unit.name)
			}
			return fmt.Sprintf("%.2f%s", v, unit.name)
		}
	}
	return fmt.Sprintf("%dns", d.Nanoseconds())
}

// formatNs formats a number of nanoseconds as a duration.
func formatNs(ns float64) string { return formatDuration(toDuration(ns)) }

// formatRate formats operations per second, for example "12,345/s".
func formatRate(v float64) string { return formatNumber(v) + "/s" }

// formatNumber rounds a number and separates its thousands, for example "12,345".
func formatNumber(v float64) string {
	digits := fmt.Sprintf("%.0f", v)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// formatMiB formats a number of bytes, for example "25 MiB".
func formatMiB(n int64) string { return fmt.Sprintf("%.0f MiB", float64(n)/(1<<20)) }
