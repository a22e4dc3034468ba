//go:build linux

package clienttest

import "testing"

func TestJournalCheckFindsErrors(t *testing.T) {
	for _, c := range []struct {
		name, lines string
		valid       bool
	}{
		{"in order", "enter a\nholds a 0000000008 5\nleave a\nenter b\nholds b 10 6\nkilled b\n", true},
		{"without queue numbers", "enter a\nholds a 5\nleave a\nenter b\nholds b 6\nleave b\n", true},
		{"a lower token without queue numbers", "enter a\nholds a 5\nleave a\nenter b\nholds b 4\nleave b\n", false},
		{"a hold without a token", "enter a\nholds a\nleave a\n", false},
		{"two holders", "enter a\nholds a 1 5\nenter b\n", false},
		{"a holder with a lower queue number", "enter a\nholds a 2 5\nleave a\nenter b\nholds b 1 6\nleave b\n", false},
		{"the same token twice", "enter a\nholds a 1 5\nleave a\nenter b\nholds b 2 5\nleave b\n", false},
		{"a release by another client", "enter a\nholds a 1 5\nleave b\n", false},
		{"a holder that never releases", "enter a\nholds a 1 5\n", false},
		{"a lost session", "lost a\n", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := NewJournal(t)
			if _, err := j.file.WriteString(c.lines); err != nil {
				t.Fatal(err)
			}
			if _, err := j.Check(); (err == nil) != c.valid {
				t.Errorf("Check = %v; want valid = %v", err, c.valid)
			}
		})
	}
}
