package main

import (
	"encoding/json"
	"testing"
	"time"
)

// TestListsCountTheReadersOfAMemberThatDoesNot reads entries without the field readers.
func TestListsCountTheReadersOfAMemberThatDoesNot(t *testing.T) {
	t.Parallel()
	const held, delayed = `{"holder":{"owner":"ann","state":"held"},`, `{"holder":{"owner":"ann","state":"resting"},`
	for entry, want := range map[string]string{
		held + `"contenders":3,"waiting":2}`:    "ann",
		held + `"contenders":4,"waiting":1}`:    "3 readers (first: ann)",
		delayed + `"contenders":2,"waiting":1}`: "ann (expired; lock-delay)",
		delayed + `"contenders":2,"waiting":0}`: "1 reader, and ann (expired; lock-delay)",
		delayed + `"contenders":3,"waiting":0}`: "2 readers, and ann (expired; lock-delay)",
	} {
		var l lockHolders
		if err := json.Unmarshal([]byte(entry), &l); err != nil {
			t.Fatal(err)
		}
		if got := l.holdersText(time.Now()); got != want {
			t.Errorf("%s is shown as %q; want %q", entry, got, want)
		}
	}
}
