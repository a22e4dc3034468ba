package znode

import "fmt"

// A Role says what a client may do with the locks and other objects in its [Account]. Each role includes the lower ones.
type Role uint8

// The roles.
const (
	NoRole   Role = iota // nothing
	Viewer               // read queues, values and events
	User                 // also acquire, keep alive and release its own locks, and write values
	Operator             // also end other clients' holds and sessions, and set the limits of semaphores
	Admin                // also manage members, snapshots and accounts; always applies to all objects
)

var roleNames = [...]string{NoRole: "none", Viewer: "viewer", User: "user", Operator: "operator", Admin: "admin"}

// String returns the role's name, such as "viewer".
func (r Role) String() string { return roleNames[min(int(r), len(roleNames)-1)] }

// MarshalText returns the role's name.
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText sets the role by its name.
func (r *Role) UnmarshalText(name []byte) error {
	for role, known := range roleNames {
		if known == string(name) {
			*r = Role(role)
			return nil
		}
	}
	return fmt.Errorf("%q is not a role; use viewer, user, operator or admin", name)
}
