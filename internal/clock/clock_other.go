//go:build !linux

package clock

import "time"

// Boot returns the wall clock's time since 1970, because systems other than Linux have no common clock that
// counts suspended time. It jumps when the wall clock is set. Boot is safe for concurrent use.
func Boot() time.Duration { return time.Duration(time.Now().UnixNano()) }
