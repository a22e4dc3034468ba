package store

import "testing"

func TestWindowDependsOnTheGoroutinesOfEachProcessor(t *testing.T) {
	for _, c := range []struct {
		name                               string
		size, goroutines, processors, want int
	}{
		{"a process at the limit has the whole window", 1000, 5000, 2, 1000},
		{"a process with many goroutines has a fifth", 1000, 5001, 2, 200},
		{"more processors raise the limit", 1000, 5001, 3, 1000},
		{"a small window shrinks to the minimum", 100, 5001, 2, minWindow},
		{"a window below the minimum does not grow", 2, 5001, 2, 2},
	} {
		if got := windowFor(c.size, c.goroutines, c.processors); got != c.want {
			t.Errorf("%s: the window of %d becomes %d; want %d", c.name, c.size, got, c.want)
		}
	}
}
