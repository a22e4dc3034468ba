package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/store"
)

func (c *call) listLocks() error {
	q, query, consistency, err := c.listParams("owner", "order", "include")
	switch {
	case err != nil:
		return err
	case q.Get("include") != "" && q.Get("include") != "all":
		return badInput("include", fmt.Sprintf("%q is unknown", shorten(q.Get("include"))), "use all, or leave it out")
	case q.Get("order") != "":
		return c.listLongest(lock.Order(q.Get("order")), q.Get("include") == "all", &query, consistency)
	case query.Contains != "" || query.Owner != "":
		query.Kinds = []lock.Kind{lock.KindLock, lock.KindElection}
		return c.listUses("locks", &query, consistency, func(o *jsonWriter, u *lock.Use) { o.lockFields(&u.Queue) })
	}
	list, locksToRead := c.api.cfg.Locks.List, query.Limit
	if query.MayRead != nil {
		list, locksToRead = c.listReadable, max(query.Limit, scanSize)
	}
	ctx, err := c.longReadContext(locksToRead, &consistency)
	if err != nil {
		return err
	}
	page, err := list(ctx, query.Prefix, query.After, query.Limit, consistency)
	if err != nil {
		return err
	}
	o := c.beginLocks(len(page.Locks), func(i int) *lock.Queue { return &page.Locks[i] })
	o.objects("locks", len(page.Locks), func(i int) {
		o.lockFields(&page.Locks[i])
	})
	o.optStr("next", page.Next)
	return c.ok(page.Revision)
}

// listLongest sends the locks with the longest waits, holds or queues. all includes elections and applications' holds.
func (c *call) listLongest(order lock.Order, all bool, query *lock.Query, consistency lock.Read) error {
	switch {
	case all && order == lock.LongestWait:
		order = lock.LongestWaitOfAll
	case all && order == lock.LongestHold:
		order = lock.LongestHoldOfAll
	case order == lock.LongestWait, order == lock.LongestHold, order == lock.LongestQueue:
	default:
		return badInput("order", fmt.Sprintf("%q is unknown", shorten(string(order))), "use waiting, held or queue, or leave it out to sort by name")
	}
	if query.Owner != "" {
		return badInput("owner", "cannot be combined with order", "leave out one of them")
	}
	if query.After != "" {
		return badInput("after", "cannot be combined with order", "leave it out, and raise limit to get more locks")
	}
	// Longest examines all locks, however few it returns. So it always counts as a long read: maxShortPage+1 is the
	// smallest length that does.
	ctx, err := c.longReadContext(maxShortPage+1, &consistency)
	if err != nil {
		return err
	}
	list, revision, err := c.api.cfg.Locks.Longest(ctx, order, query.Prefix, query.Limit+1, nameFilter(query), consistency)
	if err != nil {
		return err
	}
	o := c.beginLocks(len(list), func(i int) *lock.Queue { return &list[i].Queue })
	o.objects("locks", min(len(list), query.Limit), func(i int) {
		o.lockFields(&list[i].Queue)
		o.optContender("first_waiter", &list[i].FirstWaiter)
	})
	o.optFlag("more", len(list) > query.Limit)
	return c.ok(revision)
}

// scanSize is the number of locks that listReadable reads at a time.
const scanSize = 1000

// listReadable is [lock.Locker.List] for a client that may read only some names. The result contains no other name, not
// even in Page.Next.
func (c *call) listReadable(ctx context.Context, prefix, after string, limit int, consistency lock.Read) (result lock.Page, err error) {
	for {
		page, err := c.api.cfg.Locks.List(ctx, prefix, after, scanSize, consistency)
		if err != nil {
			return lock.Page{}, err
		}
		result.Revision = cmp.Or(result.Revision, page.Revision)
		for _, q := range page.Locks {
			if !c.mayRead(q.Name) {
				continue
			}
			if len(result.Locks) == limit {
				result.Next = result.Locks[limit-1].Name
				return result, nil
			}
			result.Locks = append(result.Locks, q)
		}
		switch {
		case page.Next == "":
			return result, nil
		case ctx.Err() != nil:
			return lock.Page{}, store.ErrBusy
		}
		after = page.Next
	}
}

// sendHold sends the state of a holder (status 200) or a waiter (status 202).
func (c *call) sendHold(h lock.Hold) error {
	c.sentToken = h.Token
	c.beginObject().holdFields(&h)
	return c.reply(holdStatus(h.State), h.Revision)
}

func holdStatus(s lock.State) int {
	if s == lock.Waiting {
		return http.StatusAccepted
	}
	return http.StatusOK
}

func (c *call) sendReleased(d lock.ReleaseResult) error {
	c.sentToken = d.Token
	c.beginObject().releaseFields(&d)
	return c.ok(d.Revision)
}

func (c *call) sendHolds(holds []lock.Hold) error {
	o, revision := c.beginObject(), int64(0)
	o.objects("holds", len(holds), func(i int) {
		h := &holds[i]
		o.holdFields(h)
		o.num("revision", h.Revision)
		revision = max(revision, h.Revision)
	})
	return c.ok(revision)
}

func (c *call) sendAllReleased(results []lock.ReleaseResult) error {
	o, revision := c.beginObject(), int64(0)
	o.objects("released", len(results), func(i int) {
		result := &results[i]
		o.releaseFields(result)
		o.num("revision", result.Revision)
		revision = max(revision, result.Revision)
	})
	return c.ok(revision)
}

func (c *call) sendSemaphore(s lock.Semaphore) error {
	o := c.beginObject()
	o.semaphoreFields(&s)
	o.contenders("holders", s.Holders)
	o.contenders("waiters", s.Waiters)
	return c.ok(s.Revision)
}

func (o *jsonWriter) semaphoreFields(s *lock.Semaphore) {
	o.str("name", s.Name)
	o.num("limit", int64(s.Limit))
	o.num("in_use", int64(s.InUse))
	o.num("holding", int64(s.Holding))
	o.num("waiting", int64(s.Waiting))
}

func (c *call) sendLimit(set lock.LimitSet) error {
	o := c.beginObject()
	o.str("name", set.Name)
	o.num("limit", int64(set.Limit))
	return c.ok(set.Revision)
}

// await waits until the ticket's waiter holds the lock, for at most the request's wait. If the waiter does not
// hold the lock then, the status is 202, and the waiter keeps its place in the queue.
func (c *call) await() error {
	q, err := c.query("wait")
	if err != nil {
		return err
	}
	if text := q.Get("wait"); text != "" {
		if c.in.Wait, err = parseWait(&c.api.limits, "wait", text); err != nil {
			return err
		}
	}
	ctx, err := c.waitContext(c.in.Wait)
	if err != nil {
		return err
	}
	return respond(ctx, c, (*api.Service).Await, (*call).sendHold)
}
