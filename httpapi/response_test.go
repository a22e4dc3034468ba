package httpapi

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lock/stored"
)

func TestTimesAreInUTCAndNeverFailAResponse(t *testing.T) {
	for _, tt := range []struct {
		modified time.Time
		want     string
	}{
		{time.Time{}, `{"name":"a","kind":"value"}`},
		{time.Date(2026, 3, 4, 13, 0, 0, 5e8, time.FixedZone("", 3600)), `{"name":"a","kind":"value","modified":"2026-03-04T12:00:00.5Z"}`},
		{time.Date(12026, 3, 4, 12, 0, 0, 0, time.UTC), `{"name":"a","kind":"value","modified":"12026-03-04T12:00:00Z"}`},
	} {
		got, err := json.Marshal(newStoredBody(&stored.Entry{Name: "a", Kind: "value", Modified: tt.modified}))
		if err != nil || string(got) != tt.want {
			t.Errorf("the entry with the time %v is %s, %v; want %s", tt.modified, got, err, tt.want)
		}
	}
}
