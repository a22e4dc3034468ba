package sdk

import (
	"context"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// Locker returns the lock called name as a [sync.Locker], for code that requires one. Prefer a [Mutex]: a
// Locker cannot report that the lock was lost. If you use a Locker, add [OnState].
//
// Lock blocks until the lock is held. It retries after errors, but panics if the lock can never be
// acquired, for example because the client is closed or the name is invalid. Unlock waits up to 5 seconds for
// the service, and passes errors only to the logger of [WithLogger]. Goroutines can share a Locker: call Unlock
// exactly once for each Lock, also after a loss. It chooses the hold as [Mutex.Unlock] does.
func (c *Client) Locker(name string, opts ...LockOption) sync.Locker {
	return &locker{mutex: c.Mutex(name, opts...)}
}

type locker struct{ mutex *Mutex }

func (l *locker) Lock() {
	for {
		_, err := l.mutex.Lock(context.Background())
		switch {
		case err == nil:
			return
		case isFinal(err) || !clock.Sleep(l.mutex.client.ctx, lockerRetryDelay):
			panic(err) //nolint:forbidigo // see Locker
		}
	}
}

const lockerRetryDelay = 500 * time.Millisecond

// isFinal reports whether the same request would always fail.
func isFinal(err error) bool {
	return matchesAny(err, ErrClosed, ErrInput, ErrNotALock, ErrNotPermitted, ErrTooLarge, ErrUnsupported)
}

func (l *locker) Unlock() {
	ctx, cancel := context.WithTimeout(context.Background(), unlockTimeout)
	defer cancel()
	if err := l.mutex.unlock(ctx); err != nil {
		l.mutex.client.cfg.log.Warn("unlock failed", "lock", l.mutex.name, "err", err)
	}
}
