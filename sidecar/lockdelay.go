package sidecar

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A member refuses a lock-delay above its limit. The sidecar never gets that claim, so it fails /readyz, which stops a
// rollout. See docs/adr/0057.

// A delayRefusal records whether a member has refused the lock-delay of a claim's last acquire.
type delayRefusal struct {
	last atomic.Pointer[sdk.InputError] // nil: it has not
}

// noteAcquire records the result of an acquire. err is nil if the acquire holds or waits.
func (d *delayRefusal) noteAcquire(err error) {
	refusal, ok := errors.AsType[*sdk.InputError](err)
	if !ok || refusal.Field != "lock_delay" {
		refusal = nil
	}
	d.last.Store(refusal)
}

// checkLockDelays returns an error if the member refuses a claim's lock-delay.
//
// It cannot rely on the claims' acquires alone: in a pod, the application starts only after /readyz has succeeded, and the
// acquires only after the application. So it also compares each delay with the limit in the member's handshake. A
// handshake without a limit refuses nothing.
func (s *sidecar) checkLockDelays() error {
	limit := time.Duration(s.upstream.maxLockDelay.Load())
	for _, c := range s.claims {
		if limit > 0 && c.LockDelay > limit {
			return c.delayRefusedError(fmt.Sprintf("is %v; this server takes up to %v", c.LockDelay, limit))
		}
		if refusal := c.delay.last.Load(); refusal != nil {
			return c.delayRefusedError(refusal.Problem)
		}
	}
	return nil
}

func (c *claim) delayRefusedError(problem string) error {
	return fmt.Errorf("the member refuses the lock-delay of %q: lock_delay %s; raise the members' --max-lock-delay", c.Name, problem)
}
