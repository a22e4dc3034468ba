package httpapi

import "github.com/lockkeeper/lockkeeper/lock"

func (c *call) listFences() error {
	if c.api.cfg.Fences == nil {
		return errUnknownRoute
	}
	_, query, consistency, err := c.listParams()
	if err != nil {
		return err
	}
	listed, fencesToRead := nameFilter(&query), max(query.Limit, scanSize)
	if listed == nil {
		listed, fencesToRead = func(string) bool { return true }, query.Limit
	}
	ctx, err := c.longReadContext(fencesToRead, &consistency)
	if err != nil {
		return err
	}
	page, err := c.api.cfg.Fences.ListFences(ctx, query.Prefix, query.After, query.Limit, listed, consistency)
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
