package notice

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestNoticesAboutJobsAreBounded(t *testing.T) {
	names := []string{strings.Repeat("a", 1<<20), "b", "c", "d", "e", "f", "g"}
	found := Find(&Measurements{FailedJobs: Jobs{Count: 100_000, First: names}, OverdueJobs: Jobs{Count: 1, First: names[:1]}})
	if len(found) != 2 || !slices.Equal(found[0].Names, names[1:6]) ||
		!strings.HasSuffix(found[0].Text, ": b, c, d, e, f and 99995 more.") ||
		found[1].Text != "1 job recorded no success within the expected time." {
		t.Errorf("notices = %.300v; want two short ones", found)
	}
}

func TestTextOfAFailedJob(t *testing.T) {
	found := Find(&Measurements{FailedJobs: Jobs{Count: 1, First: []string{"nightly"}}})
	if want := "1 job failed, and no later run has succeeded: nightly."; len(found) != 1 || found[0].Text != want {
		t.Errorf("notices = %v; want one with the text %q", found, want)
	}
}

func TestANoticeNamesAFurtherJobAtOnce(t *testing.T) {
	var s Set
	for _, names := range [][]string{{"b"}, {"a", "b"}} {
		s.Update(time.Unix(1, 0), Find(&Measurements{FailedJobs: Jobs{Count: len(names), First: names}}))
		if list := s.Notices(); len(list) != 1 || !slices.Equal(list[0].Names, names) {
			t.Errorf("notices = %v; want one about %v", list, names)
		}
	}
}

func TestFurtherFailedJobsAreLoggedOnceAMinute(t *testing.T) {
	var s Set
	var logged []int64
	for second := range int64(300) {
		failed := Jobs{Count: 1 + int(min(second, 70)), First: []string{"a"}}
		if begun, _ := s.Update(time.Unix(second, 0), Find(&Measurements{FailedJobs: failed})); len(begun) > 0 {
			logged = append(logged, second)
		}
	}
	if want := []int64{0, 60, 120}; !slices.Equal(logged, want) {
		t.Errorf("the notice is logged at the seconds %v; want %v", logged, want)
	}
}
