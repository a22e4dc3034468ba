package main

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"
)

func TestChartDrawsTheRatesOfAReport(t *testing.T) {
	const report = `| goal | Lockkeeper | baseline | result | wanted | |
| locks: cycles | 12,000/s | 4,000/s by <etcd> & friends | 3× | at least 4× | MISSED |
| single: time of a cycle | 1.32ms | 797µs by two bare etcd transactions | 1.658× | at most 1.7× | MET |
| overload, rest-1: cycles | 2,417/s | 5,089/s by the peak load | 0.4842× | at least 0.8× | MISSED |
`
	var out strings.Builder
	if err := run(t.Context(), []string{"-chart"}, strings.NewReader(report), &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	var svg struct {
		Texts []string `xml:"text"`
		Rects []struct {
			Width int `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(out.String()), &svg); err != nil {
		t.Fatalf("%v in %s", err, &out)
	}
	if want := []string{"locks: cycles", "12,000/s Lockkeeper", "4,000/s <etcd> & friends"}; !slices.Equal(svg.Texts, want) {
		t.Errorf("the texts are %q; want %q", svg.Texts, want)
	}
	if len(svg.Rects) != 3 || svg.Rects[1].Width != 3*svg.Rects[2].Width {
		t.Errorf("the rectangles are %v; want the background, and two bars in the ratio 3 to 1", svg.Rects)
	}
	if err := drawChart(&out, strings.NewReader("nothing")); err == nil {
		t.Error("an input without rates gives no error")
	}
}
