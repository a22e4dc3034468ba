package httpapi

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// listNotices sends the cluster's reports of trouble, except those about locks that the client may not read. Only
// operators get the clients' hosts, as in the list of sessions.
func (c *call) listNotices() error {
	if err := c.noFields(); err != nil {
		return err
	}
	if c.api.cfg.Notices == nil {
		return errUnknownRoute
	}
	list, omitted := c.api.cfg.Notices()
	if !c.mayRead(access.AllNames) {
		list, omitted = slices.DeleteFunc(list, func(n notice.Notice) bool { return !c.mayReadNotice(&n) }), 0
	}
	if c.api.cfg.Accounts.CheckAny(access.ClientOf(c.r.Context()), znode.Operator) != nil {
		for i := range list {
			list[i].Redact()
		}
	}
	revision := c.api.cfg.Revision()
	return c.sendJSON(struct {
		Notices  []notice.Notice `json:"notices"`
		Omitted  int             `json:"omitted,omitempty"`
		Revision int64           `json:"revision"`
	}{bodiesOf(list, noticeForClients), omitted, revision}, revision)
}

// mayReadNotice reports whether a client that may not read all names may read a notice: one about a member or about its
// own account, or one that mentions only locks that the client may read.
func (c *call) mayReadNotice(n *notice.Notice) bool {
	if n.Account != "" {
		return access.ClientOf(c.r.Context()).MayUse(n.Account)
	}
	if len(n.Names) == 0 {
		return n.Session == "" && n.Kind != notice.JobFailed && n.Kind != notice.JobOverdue
	}
	return !slices.ContainsFunc(n.Names, func(name string) bool { return !c.mayRead(name) })
}

// noticeForClients returns a copy of n as clients see it.
func noticeForClients(n *notice.Notice) notice.Notice {
	shown := *n
	shown.Since, shown.Ended, shown.Redactions = n.Since.UTC(), n.Ended.UTC(), nil
	if n.Kind == notice.AccountShare { // its name is no lock's, and only decides who may read it
		shown.Names = nil
	}
	return shown
}
