package server

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

func TestHostOfAClient(t *testing.T) {
	for _, tt := range []struct {
		labels      map[string]string
		owner, want string
	}{
		{map[string]string{"host": "a1"}, "ann@a2", "a1"},
		{map[string]string{"door": "zookeeper", "address": "10.0.0.7:4711"}, "10.0.0.7", "10.0.0.7"},
		{nil, "ann@a2:4711", "a2"}, // the default owner of the Go SDK
		{nil, "billing@a1", "a1"},
		{nil, "billing", ""},
		{nil, "", ""},
	} {
		if got := hostOf(tt.labels, tt.owner); got != tt.want {
			t.Errorf("hostOf(%v, %q) = %q; want %q", tt.labels, tt.owner, got, tt.want)
		}
	}
}

func TestPausesAreForgotten(t *testing.T) {
	var p clientPauses
	for range maxPauses + 5 {
		p.add(7, time.Second)
	}
	now := time.Now()
	late := notice.Report{Notices: []notice.Notice{{Kind: notice.KeepAliveLate, Session: "0000000000000007", Since: now}}}
	if n, explaining := len(p.recent(now)), p.explaining(late, nil); n != maxPauses || len(explaining) != 1 {
		t.Errorf("%d pauses are left, %d of them are reported; want %d and 1", n, len(explaining), maxPauses)
	}
	if list := p.recent(now.Add(pausesKeptFor + time.Minute)); len(list) != 0 || len(p.list) != 0 {
		t.Errorf("%d pauses are left after ten minutes", len(list))
	}
}
