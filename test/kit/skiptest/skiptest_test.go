package skiptest_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A recorder records whether a test was skipped or failed.
type recorder struct {
	testing.TB
	skipped, failed bool
}

func (r *recorder) Fatalf(string, ...any) { r.failed = true }
func (r *recorder) Skipf(string, ...any)  { r.skipped = true }

func TestMissingProgramsSkipATestAndFailItInCI(t *testing.T) {
	for _, test := range []struct {
		name, program, ci, onlyGo string
		skipped, failed           bool
	}{
		{"installed", "go", "true", "", false, false},
		{"missing", "no-such-program", "", "", true, false},
		{"selected by make test", "go", "", "1", false, true},
		{"missing in CI", "no-such-program", "true", "", false, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Setenv("CI", test.ci)
			t.Setenv("LK_TEST_ONLY_GO", test.onlyGo)
			r := &recorder{TB: t}
			skiptest.RequirePrograms(r, test.program)
			if r.skipped != test.skipped || r.failed != test.failed {
				t.Errorf("skipped: %v, failed: %v; want %v and %v", r.skipped, r.failed, test.skipped, test.failed)
			}
		})
	}
}
