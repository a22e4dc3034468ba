package suggest

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	names := []string{"try", "ttl", "ttl-max", "endpoints", "acquire", "wait"}
	for typed, want := range map[string]string{
		"tll": "ttl", "wiat": "wait", "endpoint": "endpoints", "aquier": "acquire", "ttlmax": "ttl-max",
		"url": "", "version": "", "": "", strings.Repeat("ttl", 1<<20): "",
	} {
		if got := Nearest(typed, names); got != want {
			t.Errorf("Nearest(%.20q) = %q; want %q", typed, got, want)
		}
	}
}
