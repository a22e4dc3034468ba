package httpapi

import (
	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/lock"
)

func (c *call) listFences() error {
	if c.api.cfg.Fences == nil {
		return errUnknownRoute
	}
	q, consistency, limit, err := c.pageParams("prefix", "after")
	if err != nil {
		return err
	}
	prefix, err := c.prefix(q, "prefix")
	if err != nil {
		return err
	}
	after, err := c.prefix(q, "after")
	if err != nil {
		return err
	}
	mayRead, fencesToRead := c.mayRead, max(limit, scanSize)
	if mayRead(access.AllNames) {
		mayRead, fencesToRead = func(string) bool { return true }, limit
	}
	ctx, err := c.longReadContext(fencesToRead, &consistency)
	if err != nil {
		return err
	}
	page, err := c.api.cfg.Fences.ListFences(ctx, prefix, after, limit, mayRead, consistency)
	if err != nil {
		return err
	}
	o := c.beginObject()
	o.objects("fences", len(page.Fences), func(i int) { o.fenceFields(&page.Fences[i]) })
	o.optStr("next", page.Next)
	return c.ok(page.Revision)
}

func (c *call) sendFence(f lock.Fence) error {
	c.sentToken = f.Token
	c.beginObject().fenceFields(&f)
	return c.ok(f.Revision)
}

func (o *jsonWriter) fenceFields(f *lock.Fence) {
	o.str("name", f.Name)
	o.num("highest", int64(f.Token))
}
