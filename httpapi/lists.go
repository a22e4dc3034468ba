package httpapi

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/internal/job/jobindex"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/znode"
)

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
		if err := api.CheckLength(key, len(q.Get(key)), c.api.limits.MaxNameBytes); err != nil {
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

// listKind returns the handler that lists the names of one kind, in the field key.
func listKind(key string, kind lock.Kind) func(*call) error {
	return func(c *call) error {
		_, query, consistency, err := c.listParams("owner")
		if err != nil {
			return err
		}
		query.Kinds = []lock.Kind{kind}
		return c.listUses(key, &query, consistency, (*jsonWriter).useFields)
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
		return c.listUses("semaphores", &query, consistency, (*jsonWriter).useFields)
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
	o := c.beginObject()
	o.objects("semaphores", len(page.Uses), func(i int) {
		o.semaphoreFields(&page.Uses[i].Semaphore)
		o.optContender("first_waiter", &page.Uses[i].Match)
	})
	o.optFlag("more", page.Next != "")
	return c.ok(page.Revision)
}

// listNames lists the names of all kinds. It includes jobs only on request, because older clients do not know that kind.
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
	now := time.Now()
	return c.sendUses("names", &page, func(o *jsonWriter, u *lock.Use) {
		if u.Kind == kindJob {
			o.jobFields(jobs[u.Name], now)
		}
		o.useFields(u)
		o.str("kind", string(u.Kind))
	})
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
	if c.api.cfg.Names == nil {
		return nil, page, errUnknownRoute
	}
	if ctx, err = c.searchContext(query, &consistency); err != nil {
		return nil, page, err
	}
	page, err = c.api.cfg.Names.Search(ctx, *query, consistency)
	return ctx, page, err
}

// listUses searches, and sends the result in the field key.
func (c *call) listUses(key string, query *lock.Query, consistency lock.Read, fields func(*jsonWriter, *lock.Use)) error {
	_, page, err := c.searchUses(query, consistency)
	if err != nil {
		return err
	}
	return c.sendUses(key, &page, fields)
}

// sendUses sends the result of a search in the field key.
func (c *call) sendUses(key string, page *lock.SearchPage, fields func(*jsonWriter, *lock.Use)) error {
	o := c.beginLocks(len(page.Uses), func(i int) *lock.Queue { return &page.Uses[i].Queue })
	o.objects(key, len(page.Uses), func(i int) {
		fields(o, &page.Uses[i])
		o.optContender("match", &page.Uses[i].Match)
	})
	o.optStr("next", page.Next)
	return c.ok(page.Revision)
}

// useFields writes the entry of a list.
func (o *jsonWriter) useFields(u *lock.Use) {
	switch u.Kind {
	case lock.KindLock:
		o.lockFields(&u.Queue)
	case lock.KindElection:
		o.electionFields(&u.Queue)
	case lock.KindSemaphore:
		o.semaphoreFields(&u.Semaphore)
	case lock.KindBarrier:
		o.str("name", u.Name)
		o.str("state", barrierState(false))
		o.optStr("owner", u.Owner)
		o.optTime("since", u.Since)
	case lock.KindDoubleBarrier:
		o.str("name", u.Name)
		o.str("state", barrierState(u.Open))
		o.optNum("count", int64(u.Count))
		o.num("total", int64(u.Participants))
	case lock.KindFence:
		o.fenceFields(&lock.Fence{Name: u.Name, Token: u.Highest})
	}
}
