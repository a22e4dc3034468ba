package sdk_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestOrphanedSessionKeepsItsLocksUntilItExpires(t *testing.T) {
	for name, closes := range map[string]bool{"the client continues": false, "the client is closed": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, c, other := testContext(t), client("first"), client("second")
			defer c.Close(ctx)
			defer other.Close(ctx)
			lock := func(ttl time.Duration) *sdk.Hold {
				s, err := c.OpenSession(ctx, sdk.WithSessionTTL(ttl))
				if err != nil {
					t.Fatal(err)
				}
				h, err := s.Mutex(newJobName()).Lock(ctx)
				if err != nil {
					t.Fatal(err)
				}
				return h
			}
			kept, orphan := lock(time.Minute), lock(4*time.Second)
			safe := orphan.Deadline()
			orphan.Session().Orphan(ctx)
			if err := orphan.Err(); !errors.Is(err, sdk.ErrReleased) {
				t.Errorf("the hold has ended with %v; want ErrReleased", err)
			}
			if closes {
				_ = c.Close(ctx)
			}
			if _, err := other.Mutex(orphan.Name()).Lock(ctx); err != nil || time.Now().Before(safe) {
				t.Errorf("the next Lock = %v, %v after the deadline", err, time.Since(safe))
			}
			if err := kept.Unlock(ctx); err != nil && !closes {
				t.Errorf("Unlock in another session = %v", err)
			}
		})
	}
}
