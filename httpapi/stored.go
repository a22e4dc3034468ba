package httpapi

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/stored"
)

// storedParams returns the parameters of a list of stored names. Their length has no limit of its own here, because
// ZooKeeper clients can create names above MaxNameBytes.
func (c *call) storedParams(own ...string) (q url.Values, query stored.Query, consistency lock.Read, err error) {
	if c.api.cfg.Stored == nil {
		return nil, query, consistency, errUnknownRoute
	}
	q, consistency, query.Limit, err = c.pageParams(append(own, "prefix", "after")...)
	query.Prefix, query.After = q.Get("prefix"), q.Get("after")
	if err == nil && query.Prefix != "" && query.Prefix[0] == '/' {
		_, err = c.prefix(q, "prefix")
	}
	return q, query, consistency, err
}

func (c *call) listStored() error {
	_, query, consistency, err := c.storedParams()
	if err != nil {
		return err
	}
	ctx, err := c.longReadContext(scanSize, &consistency)
	if err != nil {
		return err
	}
	page, err := c.api.cfg.Stored.List(ctx, query, consistency)
	if err != nil {
		return err
	}
	return c.sendJSON(struct {
		Stored []storedBody `json:"stored"`
		pageEnd
	}{bodiesOf(page.Entries, newStoredBody), pageEnd{Next: page.Next, Revision: page.Revision}}, page.Revision)
}

func (c *call) deleteStored() error {
	if c.api.cfg.Stored == nil {
		return errUnknownRoute
	}
	if err := c.readInput(0); err != nil {
		return err
	}
	ctx := c.requestContext()
	if err := c.api.cfg.Accounts.Check(access.ClientOf(ctx), znode.Operator, c.param); err != nil {
		return err
	}
	revision, err := c.api.cfg.Stored.Delete(ctx, c.param)
	if err != nil {
		return err
	}
	return c.sendDeleted(revision)
}

// prune sends a page of the jobs and semaphores that are old enough. A POST also deletes them.
func (c *call) prune() error {
	q, query, _, err := c.storedParams("unchanged_for")
	switch {
	case err != nil:
		return err
	case !isEmptyBody(c.body): // a prefix in there must not be ignored
		return badInput("body", "is not read by this request", "send query parameters")
	}
	age, err := parseDuration("unchanged_for", q.Get("unchanged_for"))
	if err != nil {
		return err
	}
	run := c.api.cfg.Stored.Prunable
	if c.r.Method == http.MethodPost {
		run = c.api.cfg.Stored.Prune
	}
	c.param = cmp.Or(query.Prefix, "/") // the name in the audit log
	page, err := run(c.requestContext(), query, age)
	if err != nil {
		return err
	}
	return c.sendJSON(struct {
		Prune []storedBody `json:"prune"`
		pageEnd
	}{bodiesOf(page.Entries, newStoredBody), pageEnd{Next: page.Next, Revision: page.Revision}}, page.Revision)
}

type storedBody struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"`
	Bytes    int    `json:"bytes,omitempty"`
	Children int    `json:"children,omitempty"`
	Modified string `json:"modified,omitempty"`
	InUse    bool   `json:"in_use,omitempty"`
}

func newStoredBody(e *stored.Entry) storedBody {
	return storedBody{Name: e.Name, Kind: e.Kind, Bytes: e.Bytes, Children: e.Children, Modified: timeText(e.Modified), InUse: e.InUse}
}
