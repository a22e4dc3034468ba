package main

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strings"
	"testing"
)

func TestChartDrawsTheRatesOfAReport(t *testing.T) {
	r := newReport("a machine", 1)
	r.addRatio("locks: cycles", rounds("ours", 12_000), rounds("<etcd> & friends", 4000), perSecond, formatRate)
	r.addRatio("single: time of a cycle", rounds("ours", 500), rounds("etcd", 1000), nsPerOp, formatNs)
	r.addRatio("overload, rest-1: cycles", rounds("the flood", 2417), rounds("the peak load", 5089), perSecond, formatRate)
	var report bytes.Buffer
	if err := r.write(&report); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(t.Context(), []string{"-chart"}, &report, &out, t.Output()); err != nil {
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
