package health

import (
	"testing"
	"time"
)

// fsyncs adds fsyncs of the log to a reading.
func fsyncs(times ...time.Duration) change {
	return func(r *Readings) {
		for _, took := range times {
			r.Disk.Fsyncs = Fsyncs{r.Disk.Fsyncs.Count + 1, r.Disk.Fsyncs.Sum + took}
		}
	}
}

func TestOnlyConsecutiveSlowFsyncsCount(t *testing.T) {
	const fast, slow = 5 * ms, 3 * sec
	read := func(want string, times ...time.Duration) phase { return during(Tick, want, leads, fsyncs(times...)) }
	checkCases(t, map[string][]phase{
		"two slow fsyncs":                   {read("", fast), read("", slow), read(""), read("hand-over", slow)},
		"two slow fsyncs in one reading":    {read("", fast), read("hand-over", slow, slow)},
		"one slow fsync":                    {read("", fast), read("", slow), read("")},
		"a fast fsync in between":           {read("", fast), read("", slow), read("", fast), read("", slow)},
		"slow fsyncs before the member led": {read("", slow, slow), read("", slow)},
		"slow fsyncs of a follower":         {during(time.Minute, "", fsyncs(slow))},
		"slow fsyncs of the only member":    {during(time.Minute, "", alone, fsyncs(slow))},
	})
}
