package store

import "testing"

func TestCrowdDependsOnTheGoroutinesOfEachProcessor(t *testing.T) {
	for _, c := range []struct {
		name                   string
		was                    bool
		goroutines, processors int
		want                   bool
	}{
		{"a process at the limit is not crowded", false, 5000, 2, false},
		{"a process above the limit is crowded", false, 5001, 2, true},
		{"more processors raise the limit", false, 5001, 3, false},
		{"a process stays crowded below the limit", true, 4001, 2, true},
		{"a crowd ends at the lower limit", true, 4000, 2, false},
	} {
		if got := isCrowded(c.was, c.goroutines, c.processors); got != c.want {
			t.Errorf("%s: crowded = %v; want %v", c.name, got, c.want)
		}
	}
}

func TestCrowdedWindow(t *testing.T) {
	for _, c := range []struct {
		name       string
		size, want int
	}{
		{"a large window shrinks to a fifth", 1000, 200},
		{"a small window shrinks to the minimum", 100, minWindow},
		{"a window below the minimum does not grow", 2, 2},
	} {
		if got := crowdedWindow(c.size); got != c.want {
			t.Errorf("%s: the window of %d becomes %d; want %d", c.name, c.size, got, c.want)
		}
	}
}
