//go:build !linux

package clock

import "time"

// readBootClock fails, because systems other than Linux have no common clock that counts suspended time.
func readBootClock() (d time.Duration, ok bool) { return 0, false }
