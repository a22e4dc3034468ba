//go:build linux

package robustness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// restClient returns a REST client that retries at all members.
func (c *clients) restClient() *clustertest.Client {
	return c.suite.cluster.Client(clustertest.ClientOptions{AttemptTimeout: 2 * time.Second})
}

// runHistory uses a lock over REST without retries, so that it often does not learn the outcome. It records its calls
// in the history, which must be linearizable.
func (c *clients) runHistory(x *client) {
	retrying := c.restClient()
	defer retrying.Close()
	var direct []*clustertest.Client // one for each member
	for _, m := range c.suite.cluster.Members {
		d := c.suite.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}, NoRetry: true, AttemptTimeout: 2 * time.Second})
		defer d.Close()
		direct = append(direct, d)
	}
	for i := 0; !c.stopped(); i++ {
		if err := c.recordUse(fmt.Sprint(x.name, "-", i), retrying, direct[rand.IntN(len(direct))]); err != nil {
			sleep(c.ctx, pauseAfterError)
			continue
		}
		x.cycles.Add(1)
		sleep(c.ctx, time.Duration(rand.IntN(50))*time.Millisecond)
	}
}

// recordUse acquires the lock with a new session, reads the holders, and releases the lock. At the end it closes the
// session, which also releases a lock that was acquired without an answer.
func (c *clients) recordUse(owner string, retrying, direct *clustertest.Client) error {
	// The session must not expire before it is closed, because the history would lack that release.
	session, err := retrying.OpenSession(c.ctx, 30*time.Minute)
	if err != nil {
		return err
	}
	wait := time.Duration(rand.IntN(3)) * 200 * time.Millisecond
	acquire := c.history.Acquire(history.Claim{Owner: owner})
	hold, err := direct.Acquire(c.ctx, c.history.Name(), clustertest.Acquire{Session: session.Session, Owner: owner, Wait: wait})
	switch {
	case clustertest.ErrorCode(err) == "lock_held" && wait == 0:
		acquire.Rejected()
		return c.closeSession(retrying, session.Session)
	case clustertest.ErrorCode(err) == "lock_held":
		acquire.TimedOut()
		return c.closeSession(retrying, session.Session)
	case err == nil:
		acquire.Granted(hold.Token)
		c.readHolders(direct)
	}
	end := c.history.Release(owner)
	if err == nil && rand.IntN(2) == 0 {
		_, _ = direct.Release(c.ctx, c.history.Name(), session.Session, hold.Token) // the close releases it at the latest
	}
	if err := c.closeSession(retrying, session.Session); err != nil {
		return err
	}
	end.Done()
	return nil
}

// readHolders records a linearizable read of the queue.
func (c *clients) readHolders(direct *clustertest.Client) {
	read := c.history.ReadHolders()
	q, err := direct.Queue(c.ctx, c.history.Name())
	if err != nil {
		return
	}
	var holders []history.Holder
	if q.Holder != nil {
		holders = append(holders, history.Holder{Owner: q.Holder.Owner, Token: q.Holder.Token})
	}
	read.Holders(holders...)
}

// closeSession closes a session. It retries until that succeeds.
func (c *clients) closeSession(retrying *clustertest.Client, session string) error {
	for {
		err := retrying.CloseSession(c.ctx, session)
		if err == nil || clustertest.ErrorCode(err) == "session_lost" || c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		sleep(c.ctx, pauseAfterError)
	}
}

// silentTTL is the TTL of the sessions that stop their keepalives.
const silentTTL = 3 * time.Second

// latestExpiry is how long after its TTL a silent session ends at the latest. See docs/concepts/guarantees.md.
const latestExpiry = 1500 * time.Millisecond

// runSilent acquires a lock, sends no more keepalives, and waits for the lock in another session. It must get the
// lock after the TTL, and not before.
func (c *clients) runSilent(x *client) {
	rest := c.restClient()
	defer rest.Close()
	for !c.stopped() {
		if err := c.expire(x.name, rest); err != nil {
			sleep(c.ctx, pauseAfterError)
			continue
		}
		x.cycles.Add(1)
	}
}

func (c *clients) expire(name string, rest *clustertest.Client) error {
	ctx, cancel := context.WithTimeout(c.ctx, clustertest.WaitTimeout)
	defer cancel()
	lock := c.prefix + name
	session, err := rest.OpenSession(ctx, silentTTL)
	if err != nil {
		return err
	}
	first, err := rest.Acquire(ctx, lock, clustertest.Acquire{Session: session.Session, Wait: silentTTL})
	if err != nil {
		return err
	}
	kept, err := rest.KeepSessionAlive(ctx, session.Session)
	if err != nil {
		return err
	}
	next, err := rest.Acquire(ctx, lock, clustertest.Acquire{TTL: ttl, Wait: time.Minute})
	if err != nil {
		return err
	}
	late := time.Since(kept.Sent) - silentTTL
	switch quiet := c.suite.report.quietSince(kept.Sent); {
	case late < 0:
		c.suite.report.violation(nil, "%s: a session ended %v before its TTL of %v", lock, -late, silentTTL)
	case next.Token <= first.Token:
		c.suite.report.violation(nil, "%s: token %d was given after %d", lock, next.Token, first.Token)
	case quiet && c.suite.full && late > latestExpiry:
		c.suite.report.violation(nil, "%s: a session ended %v after its TTL; want at most %v", lock, late, latestExpiry)
	case quiet:
		c.suite.report.late(late)
	}
	return c.closeSession(rest, next.Session)
}
