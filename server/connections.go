package server

import (
	"github.com/lockkeeper/lockkeeper/internal/openfiles"
)

// connectionBudget returns the budget that all clients' listeners share. It warns if the limit of open files allows fewer
// connections than the flags do.
func (c *Config) connectionBudget() *openfiles.Budget {
	limit, ok := openfiles.Limit()
	if !ok {
		return openfiles.Unlimited()
	}
	size := openfiles.ForClients(limit)
	if wanted := uint64(c.Limits.MaxConns) + uint64(c.Limits.MaxStreams); uint64(size) < wanted { //nolint:gosec // none is negative
		c.Logger.Warn("the limit of open files allows fewer connections than --max-conns and --max-streams; raise 'ulimit -n' or LimitNOFILE",
			"limit", limit, "needed", wanted+openfiles.Reserve, "connections", size)
	}
	return openfiles.NewBudget(size)
}
