package sdk_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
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

func TestOnlyAFailedStreamIsAWarning(t *testing.T) {
	t.Parallel()
	var connects, warnings atomic.Int32
	logger := slog.New(slog.NewTextHandler(writerFunc(func(line []byte) (int, error) {
		switch text := string(line); {
		case strings.Contains(text, "msg=connected"):
			connects.Add(1)
		case strings.Contains(text, `level=WARN msg="stream failed`):
			warnings.Add(1)
		}
		return len(line), nil
	}), nil))
	ctx, links := testContext(t), make(chan net.Conn, 16)
	relay := relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		link, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(endpoints[0], "http://"))
		if err == nil {
			links <- link
		}
		return link, err
	})
	c, err := sdk.Dial(ctx, []string{"http://" + relay.Address}, sdk.WithLogger(logger), sdk.WithTTL(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(ctx)
	session, err := c.OpenSession(ctx)
	if err != nil {
		t.Fatal(err)
	}

	session.Orphan(ctx)
	poll.Require(t, time.Millisecond, poll.Timeout, "the client connects again", func() bool { return connects.Load() > 1 })
	if n := warnings.Load(); n != 0 {
		t.Fatalf("Orphan has caused %d warnings", n)
	}
	for range len(links) {
		_ = (<-links).Close()
	}
	poll.Require(t, time.Millisecond, poll.Timeout, "the client warns of the broken stream", func() bool { return warnings.Load() > 0 })
}
