package httpapi

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/notice"
)

// listNotices sends the cluster's reports of trouble, except those about locks that the client may not read.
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
	o := c.beginObject()
	o.objects("notices", len(list), func(i int) { o.noticeFields(&list[i]) })
	o.optNum("omitted", int64(omitted))
	return c.ok(c.api.cfg.Revision())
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

func (o *jsonWriter) noticeFields(n *notice.Notice) {
	o.str("kind", string(n.Kind))
	o.str("member", n.Member)
	o.optTime("since", n.Since)
	o.optTime("ended", n.Ended)
	o.optStr("session", n.Session)
	o.optStr("owner", n.Owner)
	o.optStr("account", n.Account)
	if n.Kind != notice.AccountShare { // its name is no lock's, and only decides who may read it
		o.optStrings("names", n.Names)
	}
	o.optStr("cause", string(n.Cause))
	o.str("text", n.Text)
	o.str("fix", n.Fix)
}
