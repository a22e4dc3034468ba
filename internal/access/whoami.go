package access

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Description says who a client is, and what it may do.
type Description struct {
	Accounts []Rights   `json:"accounts"`        // its accounts; empty: none
	Proof    Proof      `json:"proof"`           // how it has proven them
	Role     znode.Role `json:"role"`            // its highest role for any name of a lock or other object; for other names it can be lower
	Open     bool       `json:"open,omitempty"`  // the listener requires no account, and serves every client
	Names    []string   `json:"names,omitempty"` // the names for which Role applies; only set for a client without an account
}

// Rights are the role of one account, and the names to which that role applies.
type Rights struct {
	Account string     `json:"account"`
	Role    znode.Role `json:"role"`
	Names   []string   `json:"names,omitempty"`
}

// Describe returns the description of the client that sends a request.
func (a *Accounts) Describe(ctx context.Context) Description {
	c := ClientOf(ctx)
	if c == nil {
		return Description{Accounts: []Rights{}, Proof: Nothing, Role: znode.Admin, Open: true, Names: []string{AllNames}}
	}
	d := Description{Accounts: []Rights{}, Proof: c.Proof}
	a.view(func(t *znode.Tree, _ int64) {
		d.Role = t.AnyRole(c.Credentials)
		for _, name := range c.Accounts {
			if account := t.Accounts()[name]; account != nil {
				d.Accounts = append(d.Accounts, Rights{name, account.Role, account.Names})
			}
		}
	})
	if len(c.Accounts) == 0 {
		d.Names = []string{AllNames}
	}
	return d
}
