package main

import (
	"errors"
	"fmt"
	"html"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// rateRow matches a line of a report's last table that compares Lockkeeper's rate with a baseline's.
var rateRow = regexp.MustCompile(`(?m)^\| ([^|]+) \| ([\d,]+)/s \| ([\d,]+)/s by ([^|]+) \|`)

// The layout of a chart, in pixels.
const (
	chartWidth  = 720
	chartMargin = 12
	longestBar  = 330
	pairHeight  = 62
)

// drawChart reads one or more reports, and writes an SVG picture with a pair of bars for each comparison of rates. Each
// pair has its own scale.
func drawChart(w io.Writer, reports io.Reader) error {
	text, err := io.ReadAll(reports)
	if err != nil {
		return fmt.Errorf("read the report: %w", err)
	}
	var pairs strings.Builder
	y := chartMargin
	for _, row := range rateRow.FindAllStringSubmatch(string(text), -1) {
		title, ours, theirs, baseline := row[1], row[2], row[3], row[4]
		if strings.HasPrefix(title, "overload") { // its baseline is Lockkeeper itself
			continue
		}
		fmt.Fprintf(&pairs, `<text x="%d" y="%d" font-weight="600">%s</text>`+"\n", chartMargin, y+12, html.EscapeString(title))
		higher := max(parseRate(ours), parseRate(theirs), 1)
		drawBar(&pairs, y+18, parseRate(ours)/higher, "#2b6cc4", ours+"/s Lockkeeper")
		drawBar(&pairs, y+36, parseRate(theirs)/higher, "#a3a9b1", theirs+"/s "+baseline)
		y += pairHeight
	}
	if pairs.Len() == 0 {
		return errors.New("-chart: standard input has no comparison of rates; pass the output of a run, such as that of -run locks")
	}
	_, err = fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" font-family="system-ui, sans-serif" font-size="12" fill="#222">
<rect width="%[1]d" height="%[2]d" rx="8" fill="#fff"/>
%[3]s</svg>
`, chartWidth, y+chartMargin, pairs.String())
	return err
}

// drawBar draws a bar with a label after it. length is from 0 to 1.
func drawBar(svg *strings.Builder, y int, length float64, color, label string) {
	width := max(1, int(length*longestBar))
	fmt.Fprintf(svg, `<rect x="%d" y="%d" width="%d" height="15" fill="%s"/><text x="%d" y="%d">%s</text>`+"\n",
		chartMargin, y, width, color, chartMargin+width+6, y+12, html.EscapeString(label))
}

func parseRate(digits string) float64 {
	rate, _ := strconv.ParseFloat(strings.ReplaceAll(digits, ",", ""), 64) // 0 for only commas
	return rate
}
