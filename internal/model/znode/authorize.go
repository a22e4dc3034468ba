package znode

import (
	"slices"
	"strings"
)

// The schemes of the credentials that limit a client's rights. A member adds such credentials to the requests from a
// listener that requires accounts. The rights of several credentials add up. A request without such credentials is
// limited only by ACLs, with one exception: only admins and ZooKeeper's super user may access the znodes of accounts.
const (
	AccountScheme = "account" // ID is the name of an [Account]
	RoleScheme    = "role"    // ID is the name of a [Role]; unlike an account's role, it applies to all names
)

// SocketAccount is the Account of the sessions that were opened through a member's admin socket, whose clients have it
// as a credential with [AccountScheme]. It is not a valid name for an [Account], so it gives no rights, and other clients
// need the role [Operator] for these sessions.
const SocketAccount = "(admin.sock)"

// superScheme is the scheme of ZooKeeper's super user, who has every right.
const superScheme = "super"

// isLimited reports whether the credentials limit the client's rights.
func isLimited(auth []Credential) bool {
	return slices.ContainsFunc(auth, func(c Credential) bool { return c.Scheme == AccountScheme || c.Scheme == RoleScheme })
}

// highestRole returns the highest role that the credentials give. It ignores accounts for which accepts returns false.
func (t *Tree) highestRole(auth []Credential, accepts func(*Account) bool) Role {
	highest := NoRole
	for _, c := range auth {
		switch c.Scheme {
		case superScheme:
			return Admin
		case RoleScheme:
			var role Role
			if role.UnmarshalText([]byte(c.ID)) == nil {
				highest = max(highest, role)
			}
		case AccountScheme:
			if a := t.accounts[c.ID]; a != nil && accepts(a) {
				highest = max(highest, a.Role)
			}
		}
	}
	return highest
}

// AnyRole returns the highest role that a client has for any name.
func (t *Tree) AnyRole(auth []Credential) Role {
	if !isLimited(auth) {
		return Admin
	}
	return t.highestRole(auth, func(*Account) bool { return true })
}

// RoleFor returns a client's role for the znode at path and those below it. For the znodes of accounts, it is
// NoRole unless the client is an admin. The path "/" stands for all znodes.
func (t *Tree) RoleFor(auth []Credential, path string) Role {
	if isAccountPath(path) {
		if t.highestRole(auth, (*Account).isAdmin) == Admin {
			return Admin
		}
		return NoRole
	}
	if !isLimited(auth) {
		return Admin
	}
	return t.highestRole(auth, func(a *Account) bool { return a.covers(path) })
}

// roleBelow returns a client's highest role, counting only the accounts that list a name at or below path, or that cover
// all names. An account with the name "a/b" counts for "/a" and "/a/b", but not for "/a/b/c": use RoleFor for that.
func (t *Tree) roleBelow(auth []Credential, path string) Role {
	return t.highestRole(auth, func(a *Account) bool { return a.coversBelow(path) })
}

// MaySee reports whether a client may know whether the znode at path exists. This includes the parents of the znodes
// for which it has rights, because ZooKeeper's recipes check them.
func (t *Tree) MaySee(auth []Credential, path string) bool {
	return t.RoleFor(auth, path) >= Viewer || !isAccountPath(path) && t.roleBelow(auth, path) >= Viewer
}

// authorize checks the client's rights for an operation. The right to use the request's session is checked separately,
// by checkSession.
func (b *Batch) authorize(op *Op) Code {
	isAccount := isAccountPath(op.Path)
	switch {
	case !b.limited && !isAccount:
		return OK
	}
	needs, path := User, op.Path
	switch op.Kind {
	case OpOpenSession:
		if b.tree.AnyRole(b.auth) < User {
			return ErrNoAuth
		}
		return OK
	case OpAttachSession, OpCloseSession, OpReap:
		return OK
	case OpWithdraw, OpEndRequest: // they change only the request's own session and its znodes
		return OK
	case OpCheck:
		if b.tree.MaySee(b.auth, path) {
			return OK
		}
	case OpCreate:
		isPlain := (op.Node == Persistent || op.Node == Container) && !op.Sequential && len(op.Data) == 0 && slices.Equal(op.ACL, OpenACL)
		if isPlain && !isAccount && b.tree.roleBelow(b.auth, path) >= User {
			return OK // the parent of a znode for which the client has rights
		}
		if op.Sequential && !isAccount {
			path, _ = Split(path) // check the parent: rights for the name "a" do not cover "a0000000000"
		}
	case OpFence:
		path = rootPath + op.Path
	case OpDeleteFence:
		needs, path = Operator, rootPath+op.Path
	case OpSetPermits:
		needs = Operator
	case OpReleasePermits:
		if (op.Session.ID == 0 || op.Session.ID == b.sessionID) && b.isOwn(b.sessionID) {
			return OK // a client may always release its own permits, even if its account no longer covers the name
		}
		needs = Operator
	case OpSetData:
		switch n := b.find(path); {
		case n == nil || n.Owner == 0:
		case op.Own && b.isOwn(n.Owner):
			return OK // with op.Own, a client may always change its own znode, for example to undo one acquire of a reentrant hold
		case n.inQueue && !b.mustKeepZnode(n): // its data counts the acquires of a reentrant hold
			needs = Operator
		}
	case OpDelete:
		switch n := b.find(path); {
		case n == nil:
		case n.Owner != 0 && b.isOwn(n.Owner):
			return OK
		case n.Owner != 0, n.queueName && n.Kind == TTL: // another client's znode, or an expired holder in its lock-delay
			needs = Operator
		}
	}
	if b.tree.RoleFor(b.auth, path) < needs {
		b.rejectPath = path
		return ErrNoAuth
	}
	return OK
}

// isOwn reports whether id is the request's session, and the client may use it without being an operator. A session
// that has ended counts as own, so that the operation reports its end.
func (b *Batch) isOwn(id SessionID) bool {
	s, ok := b.Session(id)
	return id == b.sessionID && (!ok || b.belongsToClient(s))
}

// belongsToClient reports whether a session has the client's account, or no account. A ZooKeeper session belongs to
// ZooKeeper clients, which prove their session with its password.
func (b *Batch) belongsToClient(s *Session) bool {
	if s.FromZooKeeper() { // only connections of ZooKeeper clients have the scheme "ip"
		return slices.ContainsFunc(b.auth, func(c Credential) bool { return c.Scheme == "ip" })
	}
	return s.Account == "" || slices.Contains(b.auth, Credential{AccountScheme, s.Account})
}

// mayUseSession reports whether the client may use a session. Operators may use every session.
func (b *Batch) mayUseSession(s *Session) bool {
	return !b.limited || b.belongsToClient(s) || b.tree.AnyRole(b.auth) >= Operator
}

// recordAccount gives the request's session the client's account, if it is a ZooKeeper session without one. ZooKeeper
// clients log in only after they have opened their session. Members need the account to refuse the session when the
// account is removed.
func (b *Batch) recordAccount() {
	account := accountOf(b.auth)
	if account == "" {
		return
	}
	if s, _ := b.Session(b.sessionID); s.Account == "" && s.FromZooKeeper() && b.belongsToClient(s) {
		record := *s
		record.Account = account
		b.moveSession(b.session(b.sessionID), record)
		b.lastChange().SideEffect = true
	}
}

// setAuth sets the credentials of the current request. For an admin, it adds the super user's credential, so that
// no ACL rejects the request.
func (b *Batch) setAuth(auth []Credential) {
	b.auth, b.limited = auth, isLimited(auth)
	if b.limited && b.tree.highestRole(auth, (*Account).isAdmin) == Admin {
		b.auth = append(slices.Clip(auth), Credential{Scheme: superScheme})
	}
}

// accountOf returns the account of a new session, or "".
func accountOf(auth []Credential) string {
	if i := slices.IndexFunc(auth, func(c Credential) bool { return c.Scheme == AccountScheme }); i >= 0 {
		return auth[i].ID
	}
	return ""
}

// isBelow reports whether path is parent or below it.
func isBelow(parent, path string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (rest == "" || rest[0] == '/' || parent == rootPath)
}
