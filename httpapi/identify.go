package httpapi

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/znode"
)

// identifyClient finds out which account the client has, and returns an error if the client may not use the route. The
// client's right to the names in the request, such as a lock's, is checked later, by [api.Do] or by the handler.
func (c *call) identifyClient() error {
	if c.route.public {
		return nil
	}
	ctx, accounts := c.r.Context(), c.api.cfg.Accounts
	authorization, login := c.authorization(), c.loginFromCookie()
	identify := func() (*access.Client, error) {
		if login != "" {
			return accounts.ByLogin(login)
		}
		return accounts.Identify(ctx, access.PolicyOf(ctx), c.r.TLS, authorization)
	}
	client, err := identify()
	if errors.Is(err, access.ErrUnauthenticated) && (authorization != "" || login != "") && c.sync(ctx) == nil {
		client, err = identify() // the secret may be new, and this member may have been behind
		if err != nil && login != "" {
			c.setLogin("", -1) // remove the cookie, or the browser would not even get anonymous rights
		}
	}
	if err != nil || client == nil {
		return err
	}
	c.r = c.r.WithContext(access.WithClient(ctx, client))
	return accounts.CheckAny(client, access.RequiredRole(c.route.needs))
}

// authorization returns the header Authorization, or "" if that is meant for a proxy: browsers send the proxy's password
// with a scheme such as Basic, and proxies pass it on. A secret without Bearer is returned, so that it gets an error.
func (c *call) authorization() string {
	header := c.r.Header.Get("Authorization")
	scheme, rest, found := strings.Cut(header, " ")
	if found && !strings.EqualFold(scheme, "Bearer") && !access.IsSecret(rest) {
		return ""
	}
	return header
}

// syncTimeout limits how long a member waits for newer accounts from the quorum after an unknown secret.
const syncTimeout = time.Second

// sync waits until this member has applied all changes that were committed before the call.
func (c *call) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	return c.api.cfg.AccountManager.Store.Sync(ctx)
}

// mayRead reports whether the client may read the object called name.
func (c *call) mayRead(name string) bool {
	return c.api.cfg.Accounts.Allows(access.ClientOf(c.r.Context()), znode.Viewer, name)
}
