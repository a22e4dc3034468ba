package httpapi

import "github.com/lockkeeper/lockkeeper/lock"

// A Fence is the response of GET /v1/fences/{name}, or an entry of a [FencePage].
type Fence struct {
	Name     string     `json:"name"`
	Highest  lock.Token `json:"highest"`            // the highest token that the fence has seen; 0: there is no such fence
	Revision *int64     `json:"revision,omitempty"` // nil in a list
}

// A FencePage is the response of GET /v1/fences.
type FencePage struct {
	Fences   []Fence `json:"fences"`
	Next     string  `json:"next,omitempty"` // the next page begins after this name; empty: this is the last page
	Revision int64   `json:"revision"`
}

func (c *call) listFences() error {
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
	fences := bodiesOf(page.Fences, func(f *lock.Fence) Fence { return Fence{Name: f.Name, Highest: f.Token} })
	return c.sendJSON(FencePage{Fences: fences, Next: page.Next, Revision: page.Revision}, page.Revision)
}

func (c *call) sendFence(f lock.Fence) error {
	c.sentToken = f.Token
	return c.sendJSON(Fence{Name: f.Name, Highest: f.Token, Revision: &f.Revision}, f.Revision)
}
