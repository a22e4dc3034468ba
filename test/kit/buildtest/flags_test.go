//go:build linux

package buildtest

import (
	"os"
	"strings"
	"testing"
)

func TestFlagsAreThoseOfTheScripts(t *testing.T) {
	text, err := os.ReadFile("../../../scripts/go-flags.txt")
	if got := strings.TrimSpace(string(text)); got != releaseFlags {
		t.Errorf("scripts/go-flags.txt has %q, but releaseFlags is %q: %v", got, releaseFlags, err)
	}
}
