package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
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
		return c.listUses(&query, consistency)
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
	ends := c.findReservationEnds(len(page.Locks), func(i int) *lock.Queue { return &page.Locks[i] })
	locks := bodiesOf(page.Locks, func(q *lock.Queue) lockFields { return newLockFields(q, ends) })
	return c.sendJSON(listBody[lockFields]{Locks: locks, pageEnd: pageEnd{Next: page.Next, Revision: page.Revision}}, page.Revision)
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
	type entry struct {
		lockFields
		FirstWaiter *contenderBody `json:"first_waiter,omitempty"`
	}
	ends := c.findReservationEnds(len(list), func(i int) *lock.Queue { return &list[i].Queue })
	locks := make([]entry, min(len(list), query.Limit))
	for i := range locks {
		locks[i] = entry{newLockFields(&list[i].Queue, ends), optionalContender(&list[i].FirstWaiter, ends)}
	}
	return c.sendJSON(listBody[entry]{Locks: locks, pageEnd: pageEnd{More: len(list) > query.Limit, Revision: revision}}, revision)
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
	return c.reply(holdStatus(h.State), c.newHoldBody(&h), h.Revision)
}

func holdStatus(s lock.State) int {
	if s == lock.Waiting {
		return http.StatusAccepted
	}
	return http.StatusOK
}

func (c *call) sendReleased(d lock.ReleaseResult) error {
	c.sentToken = d.Token
	return c.sendJSON(newReleaseBody(&d), d.Revision)
}

func (c *call) sendHolds(holds []lock.Hold) error {
	var revision int64
	for i := range holds {
		revision = max(revision, holds[i].Revision)
	}
	return c.sendJSON(struct {
		Holds    []holdBody `json:"holds"`
		Revision int64      `json:"revision"`
	}{bodiesOf(holds, c.newHoldBody), revision}, revision)
}

func (c *call) sendAllReleased(results []lock.ReleaseResult) error {
	var revision int64
	for i := range results {
		revision = max(revision, results[i].Revision)
	}
	return c.sendJSON(struct {
		Released []releaseBody `json:"released"`
		Revision int64         `json:"revision"`
	}{bodiesOf(results, newReleaseBody), revision}, revision)
}

func (c *call) sendSemaphore(s lock.Semaphore) error {
	return c.sendJSON(struct {
		semaphoreFields
		Holders  []*contenderBody `json:"holders"`
		Waiters  []*contenderBody `json:"waiters"`
		Revision int64            `json:"revision"`
	}{newSemaphoreFields(&s), newContenderBodies(s.Holders, nil), newContenderBodies(s.Waiters, nil), s.Revision}, s.Revision)
}

func (c *call) sendLimit(set lock.LimitSet) error {
	return c.sendJSON(struct {
		Name     string `json:"name"`
		Limit    int    `json:"limit"`
		Revision int64  `json:"revision"`
	}{set.Name, set.Limit, set.Revision}, set.Revision)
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
	return respond(ctx, c, (*service.Service).Await, (*call).sendHold)
}
