package httpapi

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
)

// A listBody is a page of a list of names. Only one of its slices is not nil.
type listBody[T any] struct {
	Names          []T `json:"names,omitzero"`
	Locks          []T `json:"locks,omitzero"`
	Elections      []T `json:"elections,omitzero"`
	Semaphores     []T `json:"semaphores,omitzero"`
	Barriers       []T `json:"barriers,omitzero"`
	DoubleBarriers []T `json:"double_barriers,omitzero"`
	pageEnd
}

// listParams returns the parameters of a list of names. own are those that the route accepts in addition to prefix,
// after, contains and the parameters of all lists.
func (c *call) listParams(own ...string) (q url.Values, query lock.Query, consistency lock.Read, err error) {
	q, consistency, query.Limit, err = c.pageParams(append(own, "prefix", "after", "contains")...)
	if err != nil {
		return q, query, consistency, err
	}
	if query.Prefix, err = c.prefix(q, "prefix"); err != nil {
		return q, query, consistency, err
	}
	if query.After, err = c.prefix(q, "after"); err != nil {
		return q, query, consistency, err
	}
	query.Name, query.Contains, query.Owner = q.Get("name"), q.Get("contains"), q.Get("owner")
	for _, key := range []string{"name", "contains", "owner"} {
		if err := service.CheckLength(key, len(q.Get(key)), c.api.limits.MaxNameBytes); err != nil {
			return q, query, consistency, err
		}
	}
	if !c.mayRead(access.AllNames) {
		query.MayRead = c.mayRead
	}
	if client := access.ClientOf(c.r.Context()); client != nil && query.Owner != "" && c.api.cfg.Accounts.CheckAny(client, znode.Operator) != nil {
		query.MayReadSession = func(s *znode.Session) bool { return client.MayUse(s.Account) && !s.FromZooKeeper() }
	}
	return q, query, consistency, nil
}

// nameFilter returns a function that reports whether a name belongs in the list. It returns nil if all names do.
func nameFilter(query *lock.Query) func(name string) bool {
	if query.Contains == "" {
		return query.MayRead
	}
	return func(name string) bool {
		return query.MatchesName(name) && (query.MayRead == nil || query.MayRead(name))
	}
}

// listKind returns the handler that lists the names of one kind.
func listKind(kind lock.Kind) func(*call) error {
	return func(c *call) error {
		_, query, consistency, err := c.listParams("owner")
		if err != nil {
			return err
		}
		query.Kinds = []lock.Kind{kind}
		return c.listUses(&query, consistency)
	}
}

// listSemaphores lists the semaphores by name, or those with the longest waits.
func (c *call) listSemaphores() error {
	q, query, consistency, err := c.listParams("owner", "order")
	if err != nil {
		return err
	}
	query.Kinds, query.LongestWaits = []lock.Kind{lock.KindSemaphore}, q.Get("order") != ""
	switch {
	case !query.LongestWaits:
		return c.listUses(&query, consistency)
	case lock.Order(q.Get("order")) != lock.LongestWait:
		return badInput("order", fmt.Sprintf("%q is unknown", shorten(q.Get("order"))), "use waiting, or leave it out to sort by name")
	case query.Owner != "":
		return badInput("owner", "cannot be combined with order", "leave out one of them")
	case query.After != "":
		return badInput("after", "cannot be combined with order", "leave it out, and raise limit to get more semaphores")
	}
	_, page, err := c.searchUses(&query, consistency)
	if err != nil {
		return err
	}
	type entry struct {
		semaphoreFields
		FirstWaiter *contenderBody `json:"first_waiter,omitempty"`
	}
	list := bodiesOf(page.Uses, func(u *lock.Use) entry {
		return entry{newSemaphoreFields(&u.Semaphore), optionalContender(&u.Match, nil)}
	})
	return c.sendJSON(listBody[entry]{Semaphores: list, pageEnd: pageEnd{More: page.Next != "", Revision: page.Revision}}, page.Revision)
}

// listNames lists the names of all kinds. It includes jobs only on request, because a client may not know that kind.
func (c *call) listNames() error {
	q, query, consistency, err := c.listParams("owner", "name", "include")
	if err != nil {
		return err
	}
	include := q.Get("include")
	if include != "" && include != "jobs" {
		return badInput("include", fmt.Sprintf("%q is unknown", shorten(include)), "use jobs, or leave it out")
	}
	ctx, page, err := c.searchUses(&query, consistency)
	if err != nil {
		return err
	}
	var jobs map[string]*jobindex.Job
	if include != "" && c.api.cfg.Jobs != nil {
		if jobs, err = c.addJobs(ctx, &query, &page); err != nil {
			return err
		}
	}
	now, ends := time.Now(), c.findReservationEndsOfUses(page.Uses)
	names := bodiesOf(page.Uses, func(u *lock.Use) any {
		found := searchFields{Kind: u.Kind, Match: optionalContender(&u.Match, ends)}
		if u.Kind == kindJob {
			return struct {
				jobFields
				searchFields
			}{newJobFields(jobs[u.Name], now), found}
		}
		return newUseBody(u, u.Kind, found, ends)
	})
	return c.sendJSON(listBody[any]{Names: names, pageEnd: pageEnd{Next: page.Next, Revision: page.Revision}}, page.Revision)
}

// searchContext checks the parameter name, and returns the context for a search; see longReadContext.
func (c *call) searchContext(query *lock.Query, consistency *lock.Read) (context.Context, error) {
	if query.Name == "" {
		return c.longReadContext(scanSize, consistency) // a search may examine all names, however few it returns
	}
	if query.Prefix != "" {
		return nil, badInput("prefix", "cannot be combined with name", "leave out one of them")
	}
	if _, err := lock.Path(query.Name); err != nil {
		return nil, err
	}
	return c.longReadContext(1, consistency)
}

// searchUses returns the result of a search, and the context in which it ran.
func (c *call) searchUses(query *lock.Query, consistency lock.Read) (ctx context.Context, page lock.SearchPage, err error) {
	if ctx, err = c.searchContext(query, &consistency); err != nil {
		return nil, page, err
	}
	page, err = c.api.cfg.Names.Search(ctx, *query, consistency)
	return ctx, page, err
}

// listUses searches, and sends the result as a list of the kind query.Kinds[0]. So a list of locks shows elections as locks.
func (c *call) listUses(query *lock.Query, consistency lock.Read) error {
	_, page, err := c.searchUses(query, consistency)
	if err != nil {
		return err
	}
	kind, ends := query.Kinds[0], c.findReservationEndsOfUses(page.Uses)
	list := bodiesOf(page.Uses, func(u *lock.Use) any {
		return newUseBody(u, kind, searchFields{Match: optionalContender(&u.Match, ends)}, ends)
	})
	body := listBody[any]{pageEnd: pageEnd{Next: page.Next, Revision: page.Revision}}
	switch kind {
	case lock.KindLock:
		body.Locks = list
	case lock.KindElection:
		body.Elections = list
	case lock.KindSemaphore:
		body.Semaphores = list
	case lock.KindBarrier:
		body.Barriers = list
	case lock.KindDoubleBarrier:
		body.DoubleBarriers = list
	default:
		body.Names = list
	}
	return c.sendJSON(body, page.Revision)
}

func (c *call) findReservationEndsOfUses(uses []lock.Use) reservationEnds {
	return c.findReservationEnds(len(uses), func(i int) *lock.Queue { return &uses[i].Queue })
}

// A searchFields has the fields that end each entry in the result of a search.
type searchFields struct {
	Kind  lock.Kind      `json:"kind,omitempty"`  // only in the list of all names
	Match *contenderBody `json:"match,omitempty"` // the first holder or waiter that matches the parameter owner
}

// newUseBody returns the entry of a list, with the fields of the given kind.
func newUseBody(u *lock.Use, kind lock.Kind, found searchFields, ends reservationEnds) any {
	switch kind {
	case lock.KindLock:
		return struct {
			lockFields
			searchFields
		}{newLockFields(&u.Queue, ends), found}
	case lock.KindElection:
		return struct {
			electionFields
			searchFields
		}{newElectionFields(&u.Queue, ends), found}
	case lock.KindSemaphore:
		return struct {
			semaphoreFields
			searchFields
		}{newSemaphoreFields(&u.Semaphore), found}
	case lock.KindBarrier:
		return struct {
			barrierFields
			searchFields
		}{barrierFields{Name: u.Name, State: barrierState(false), Owner: u.Owner, Since: timeText(u.Since)}, found}
	case lock.KindDoubleBarrier:
		return struct {
			doubleBarrierFields
			searchFields
		}{doubleBarrierFields{Name: u.Name, State: barrierState(u.Open), Count: u.Count, Total: u.Participants}, found}
	case lock.KindFence:
		return struct {
			Fence
			searchFields
		}{Fence{Name: u.Name, Highest: u.Highest}, found}
	}
	return found
}
