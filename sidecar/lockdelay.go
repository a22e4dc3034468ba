package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// A member refuses a lock-delay above its limit. The sidecar never gets that claim, so it fails /readyz, which stops a
// rollout. See docs/adr/0057.

const lockDelayField = "lock_delay"

var errDelayRefused = errors.New("the member refuses the lock-delay")

// A delaySupport records whether members accept a claim's lock-delay.
type delaySupport struct {
	checked atomic.Bool                    // a member has accepted it in checkLockDelay
	refusal atomic.Pointer[sdk.InputError] // of the claim's last acquire; nil: none
}

// noteAcquire records the result of an acquire. err is nil if the acquire holds or waits.
func (d *delaySupport) noteAcquire(err error) {
	refusal, ok := errors.AsType[*sdk.InputError](err)
	if !ok || refusal.Field != lockDelayField {
		d.refusal.Store(nil)
		return
	}
	d.refusal.Store(refusal)
	d.checked.Store(false)
}

// checkLockDelays returns errDelayRefused if a member refuses a claim's lock-delay, and another error if none responds.
func (s *sidecar) checkLockDelays(ctx context.Context) error {
	for _, c := range s.claims {
		if err := c.checkLockDelay(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkLockDelay cannot rely on the claim's acquire alone: in a pod, the application starts only after /readyz has
// succeeded, and the acquire only after the application. So it sends a request with an invalid deadlock mode. That request
// never acquires anything, and members check its lock-delay first.
func (c *claim) checkLockDelay(ctx context.Context) error {
	if refusal := c.delay.refusal.Load(); refusal != nil {
		return c.delayRefusedError(refusal.Field + " " + refusal.Problem)
	}
	if c.LockDelay == 0 || c.delay.checked.Load() {
		return nil
	}
	path := "/v1/locks/" + c.Name + "/acquire"
	if c.Kind == Election {
		path = "/v1/elections/" + c.Name + "/campaign"
	}
	p := newRequest(post, &url.URL{Path: path})
	p.parse(url.Values{lockDelayField: {c.LockDelay.String()}, "deadlock": {"invalid"}}.Encode(), nil)
	result := c.sidecar.upstream.exchange(ctx, p)
	if result.isIncomplete() {
		return result.failure()
	}
	var problem struct{ Field, Detail string }
	if json.Unmarshal(result.resp.body, &problem) == nil && problem.Field == lockDelayField {
		return c.delayRefusedError(problem.Detail)
	}
	c.delay.checked.Store(problem.Field == "deadlock") // another refusal, such as that of the account, shows nothing
	return nil
}

func (c *claim) delayRefusedError(detail string) error {
	return fmt.Errorf("%w of %q: %s; raise the members' --max-lock-delay", errDelayRefused, c.Name, detail)
}
