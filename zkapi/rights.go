package zkapi

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// On a listener that asks for accounts, a client logs in with a certificate, or with the scheme digest and the name and
// a secret of its account. The leader checks the right to write, and this member checks the right to read. If an
// account changes, its connections are drained (closed after the last reply): the clients connect again, and get back
// only the watches that they may still have.

// identify sets the credentials of a new connection, when its certificate is known.
func (c *conn) identify() {
	p := &c.server.cfg.Policy
	if !p.RequireAccount {
		return
	}
	c.addCredential(access.Anonymous(p.Anonymous).Credentials[0])
	if c.peer != nil {
		if subject := access.SubjectOf(c.peer); subject != "" {
			c.addCredential(znode.Credential{Scheme: "x509", ID: subject})
		}
		c.server.mu.Lock()
		c.identities = access.Identities(c.peer)
		c.server.mu.Unlock()
		c.useAccounts(c.server.cfg.Accounts.ByCertificate(c.peer))
	}
	c.updateRole()
}

// logIn gives the connection the account of a secret, if the client has sent one as the password of the scheme digest
// and the listener asks for accounts. It refuses a secret that was sent in plain text, unless this member has no
// certificate.
func (c *conn) logIn(payload string) error {
	name, secret, _ := strings.Cut(payload, ":")
	secret = strings.TrimSpace(secret) // a secret's file ends with a line break
	if !c.server.cfg.Policy.RequireAccount || !access.IsSecret(secret) {
		return nil
	}
	if c.tls == nil && c.server.cfg.TLS != nil {
		return errors.New("the secret was sent without TLS")
	}
	client, err := c.server.cfg.Accounts.BySecret(secret)
	if err != nil {
		// Most clients never try again after a refusal. So first make sure that this member knows all accounts.
		if err := c.catchUp(); err != nil {
			c.disconnect(err) // the client tries another member
			return err
		}
		client, err = c.server.cfg.Accounts.BySecret(secret)
	}
	switch {
	case err != nil:
		return err
	case !slices.Contains(client.Accounts, name):
		return errors.New("the secret belongs to another account")
	}
	if c.secrets == nil {
		c.secrets = make(map[string]*access.Client)
	}
	c.secrets[name] = client
	c.useAccounts(client)
	return nil
}

// catchUp waits until this member's tree shows all earlier changes.
func (c *conn) catchUp() error {
	ctx, cancel := context.WithTimeout(c.ctx, min(c.server.cfg.ConnectTimeout, c.timeout/3))
	defer cancel()
	return c.server.cfg.Store.Sync(ctx)
}

func (c *conn) useAccounts(client *access.Client) {
	if client == nil {
		return
	}
	for _, who := range client.Credentials {
		c.addCredential(who)
	}
	c.client.CompareAndSwap(nil, client)
	c.report(access.Entry{Action: access.Login, Names: client.Accounts})
	if c.server.cfg.Accounts.HasChanged(client) { // accountChanged may have looked before the credentials were added
		c.drain()
	}
}

// updateRole sets c.role after a login.
func (c *conn) updateRole() {
	if c.server.cfg.Policy.RequireAccount {
		c.role.Store(uint32(c.server.cfg.Accounts.AnyRole(*c.auth.Load())))
	}
}

// mustLogIn reports whether the client has no rights at all, and requests of this type need some. See
// deletesOwnEphemerals for the exception.
func (c *conn) mustLogIn(op jute.Op) bool {
	switch op {
	case jute.OpAuth, jute.OpSASL, jute.OpPing, jute.OpCloseSession:
		return false
	}
	return c.server.cfg.Policy.RequireAccount && znode.Role(c.role.Load()) < znode.Viewer
}

// deletesOwnEphemerals reports whether a request does nothing but delete ephemeral znodes of the client's session. A
// client without rights may send it, because its pings would otherwise keep the locks that it took before it needed an account.
//
// The leader decides, and rejects the delete of any other path with NoAuth too. This check keeps all other requests of
// such clients out of the replicated log. An old tree misses no znode that the client has created: the handshake has
// waited until the tree shows this connection as the session's owner, and earlier connections cannot write after that.
func (c *conn) deletesOwnEphemerals(q *jute.Request) (ok bool) {
	ops := q.Ops
	if q.Op == jute.OpDelete {
		ops = []jute.Operation{q.Operation}
	}
	if len(ops) == 0 {
		return false
	}
	c.server.cfg.Store.View(func(t *znode.Tree, _ int64) {
		ok = !slices.ContainsFunc(ops, func(o jute.Operation) bool {
			n, exists := t.Get(o.Path)
			return o.Op != jute.OpDelete || !exists || n.Owner() != c.session
		})
	})
	return ok
}

// rejectUnauthenticated answers a request of a client that must log in.
func (c *conn) rejectUnauthenticated(p *call) error {
	if kindOf(p.request.Op) == writeCall { // queueReply reports the others
		c.auditRefusal(&p.request.Operation)
	}
	return c.reject(p, znode.ErrNoAuth)
}

// secretCheckInterval is how often a busy connection checks whether its secrets have expired.
const secretCheckInterval = time.Second

// checkSecrets drains the connection if the client has logged in with a secret that has since expired. Only the reader
// calls it.
func (c *conn) checkSecrets(now time.Time) {
	if len(c.secrets) == 0 || now.Sub(c.secretsChecked) < secretCheckInterval {
		return
	}
	c.secretsChecked = now
	for _, client := range c.secrets {
		if !c.server.cfg.Accounts.IsValid(client) {
			c.drain()
		}
	}
}

// account returns the first account that the client has proven, or "".
func (c *conn) account() string {
	if client := c.client.Load(); client != nil && len(client.Accounts) > 0 {
		return client.Accounts[0]
	}
	return ""
}

// accountChanged drains the connections whose rights may have changed, if path is that of an account. It is called
// inside the store's apply loop, after the znode at path has changed.
func (srv *Server) accountChanged(t *znode.Tree, path string) {
	name, ok := strings.CutPrefix(path, znode.AccountsPath+"/")
	if !ok || !srv.cfg.Policy.RequireAccount {
		return
	}
	var certificates []string
	account := t.Accounts()[name]
	if account != nil {
		certificates = account.Certificates
	}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for c := range srv.conns {
		isListed := func(id string) bool { return slices.Contains(c.identities, id) }
		if slices.Contains(*c.auth.Load(), znode.Credential{Scheme: znode.AccountScheme, ID: name}) || slices.ContainsFunc(certificates, isListed) {
			c.drain()
		}
		if s, ok := t.Session(c.session); ok && account == nil && s.Account == name { // the client may have reconnected without a login
			c.drain()
		}
	}
}

// errAccountRemoved rejects a client that asks for a session whose account was removed.
var errAccountRemoved = errors.New("the session's account was removed")

// checkSessionAccount returns errAccountRemoved if the account of a session no longer exists. The session's password
// must then not keep it alive, or the client could keep its locks for ever.
func (srv *Server) checkSessionAccount(id znode.SessionID) (err error) {
	if srv.cfg.Policy.RequireAccount {
		srv.cfg.Store.View(func(t *znode.Tree, _ int64) {
			if s, ok := t.Session(id); ok && s.Account != "" && t.Accounts()[s.Account] == nil {
				err = errAccountRemoved
			}
		})
	}
	return err
}

// permits is like [znode.Permits], but an admin passes every ACL, as at the leader.
func (c *conn) permits(acl []znode.ACL, auth []znode.Credential, p znode.Perm) bool {
	return znode.Role(c.role.Load()) == znode.Admin || znode.Permits(acl, auth, p)
}

// forbids reports whether the client's role does not allow a read of q.Path. Only admins may read accounts, on every
// listener.
func (c *conn) forbids(q *jute.Operation, auth []znode.Credential, t *znode.Tree) bool {
	switch q.Op {
	case jute.OpMultiRead, jute.OpGetEphemerals, jute.OpSetWatches, jute.OpSetWatches2: // each of their paths is checked
		return false
	case jute.OpCheckWatches, jute.OpRemoveWatches: // about the client's own watches only
		return false
	case jute.OpExists:
		return !t.MaySee(auth, q.Path)
	}
	return t.RoleFor(auth, q.Path) < znode.Viewer
}

// removeForbidden removes the watches that the client may not have. Watches in lists.Data need only the right for
// exists, which is weaker than that for getData, because some of them were set by exists.
func removeForbidden(lists *watch.Lists, auth []znode.Credential, t *znode.Tree) {
	for _, list := range []*[]string{&lists.Data, &lists.Exist} {
		*list = slices.DeleteFunc(*list, func(path string) bool { return !t.MaySee(auth, path) })
	}
	for _, list := range []*[]string{&lists.Children, &lists.Persistent, &lists.Recursive} {
		*list = slices.DeleteFunc(*list, func(path string) bool { return t.RoleFor(auth, path) < znode.Viewer })
	}
}

// mayReadAll reports whether the client may read all names.
func (c *conn) mayReadAll() (ok bool) {
	if !c.server.cfg.Policy.RequireAccount {
		return true
	}
	c.server.cfg.Store.View(func(t *znode.Tree, _ int64) { ok = t.RoleFor(*c.auth.Load(), "/") >= znode.Viewer })
	return ok
}
