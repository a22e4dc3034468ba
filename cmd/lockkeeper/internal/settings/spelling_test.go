package settings

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestADayIs24Hours(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1d": 24 * time.Hour, "1d12h": 36 * time.Hour, "0.3d": 432 * time.Minute, "-2d": -48 * time.Hour, "90s": 90 * time.Second,
		"d": 0, "1dd": 0, "1ds": 0, "1d2": 0, "1.2.3d": 0, "213504d": 0, // invalid
	} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		gap := fs.Duration("gap", 0, "")
		AcceptSpellings(fs)
		if help := fs.FlagUsages(); strings.Contains(help, "default") {
			t.Fatalf("the help shows zero as a default: %s", help)
		}
		if err := set(fs, "gap", text); *gap != want || (err != nil) != (want == 0) {
			t.Errorf("--gap %s = %v, error %v; want %v", text, *gap, err, want)
		}
	}
}
