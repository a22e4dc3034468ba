// Package clock reads a clock that also runs while the machine is suspended, and sleeps until a context ends.
package clock

import (
	"context"
	"time"
)

// Sleep waits for d, and reports whether it did. It returns false as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
