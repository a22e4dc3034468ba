// Package access decides which account a client has, and what it may do. All client protocols use it.
package access

import (
	"cmp"
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Policy says which clients a listener serves. The zero Policy serves every client, with every right, and ignores
// credentials.
type Policy struct {
	RequireAccount bool       // clients without an account have only the role in the field Anonymous
	Anonymous      znode.Role // role of clients without an account, if RequireAccount is set
	LocalAdmin     bool       // every client has the role admin: only root and the member's own user can open the socket
	StatusOnly     bool       // serves only probes and metrics, to every client
}

// RequiredRole returns the lowest role that may use an operation: the role that the operation declares, or admin if it
// declares none. So forgetting to declare a role opens nothing.
func RequiredRole(declared znode.Role) znode.Role { return cmp.Or(declared, znode.Admin) }

type policyKey struct{}

// WithPolicy returns a context for the requests of a listener.
func WithPolicy(ctx context.Context, p Policy) context.Context {
	return context.WithValue(ctx, policyKey{}, p)
}

// PolicyOf returns the policy of the listener from which a request came.
func PolicyOf(ctx context.Context) Policy {
	p, _ := ctx.Value(policyKey{}).(Policy)
	return p
}
