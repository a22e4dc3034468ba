//go:build linux

package runner

import (
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestCheckGrace(t *testing.T) {
	for _, tc := range []struct {
		grace, ttl, ttlMax time.Duration
		problem            string
	}{
		{5 * time.Second, 15 * time.Second, 0, ""},
		{5 * time.Second, 11 * time.Second, 0, ""},
		{5 * time.Second, 10 * time.Second, 0, "give at most 4.5s, or a --ttl of at least 11s"},
		{time.Second, 2 * time.Second, 0, "give at most 900ms, or a --ttl of at least 3s"},
		{time.Hour, time.Minute, 0, "a --ttl of at least 2h0m1s"},
		{3 * time.Second, 15 * time.Second, time.Minute, ""},
		{5 * time.Second, 15 * time.Second, time.Minute, "give at most 3.25s, or a --ttl of at least 22s"},
	} {
		err := (&Config{TTLMax: tc.ttlMax}).CheckGrace(tc.grace, tc.ttl)
		if tc.problem == "" && err != nil {
			t.Errorf("grace %v, TTL %v: %v", tc.grace, tc.ttl, err)
		}
		if tc.problem != "" && (err == nil || !strings.Contains(err.Error(), tc.problem)) {
			t.Errorf("grace %v, TTL %v: %v; want %q", tc.grace, tc.ttl, err, tc.problem)
		}
	}
	for ttl := 2 * time.Second; ttl < 2*time.Hour; ttl += 1777 * time.Millisecond {
		for _, ttlMax := range []time.Duration{0, 2 * time.Hour} {
			grace, margin, err := (&Config{TTLMax: ttlMax}).killTimes(ttl)
			if err != nil || grace <= 0 || margin < 100*time.Millisecond {
				t.Errorf("the grace for a TTL of %v is %v, with a margin of %v: %v", ttl, grace, margin, err)
			}
			if ttlMax > 0 && grace+margin >= ttl/3 {
				t.Errorf("with a TTL of %v, the command ends before the TTL can grow", ttl)
			}
		}
	}
}

func TestWaitText(t *testing.T) {
	now := time.Now()
	for want, w := range map[string]sdk.Wait{
		"waiting for a/b, next in line": {Name: "a/b", Position: 1},
		"waiting for a/b, 3 ahead besides the holder, held by host-7 for 2m0s (nightly)": {
			Name: "a/b", Position: 4, Holder: sdk.Contender{Owner: "host-7", Since: now.Add(-2 * time.Minute), Reason: "nightly"},
		},
		"waiting for a/b, one ahead besides the holder, held by ?[31mx": {Name: "a/b", Position: 2, Holder: sdk.Contender{Owner: "\x1b[31mx"}},
	} {
		if got := waitText(w, now); got != want {
			t.Errorf("waitText(%+v) = %q; want %q", w, got, want)
		}
	}
}

func TestMessagesShortenLongNames(t *testing.T) {
	c := Config{Name: strings.Repeat("é", 1100)}
	if want := `lock "` + strings.Repeat("é", 79) + `…"`; c.subject() != want {
		t.Errorf("subject of a long name = %s; want %s", c.subject(), want)
	}
	if c.Name = "orders/42"; c.subject() != `lock "orders/42"` {
		t.Errorf("subject = %s; want the whole name", c.subject())
	}
}
