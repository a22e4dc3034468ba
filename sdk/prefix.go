package sdk

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// WithPrefix puts prefix and a slash before each name that the program passes: with the prefix "prod", the lock "orders/42" is
// "prod/orders/42" in the cluster. That applies to every kind of lock, to jobs, barriers, fences and data, to [IfToken], and to
// the filter of [Client.Events]. [Client.Deadlocks] still lists the deadlocks of all names.
//
// Results, events and errors show full names. Do not pass one back: a call fails with an [*InputError] if its name equals the
// prefix, or begins with the prefix and a slash. Dial fails if the prefix is empty or not a valid name.
//
// A new prefix renames all locks, so programs with and without it do not exclude each other.
func WithPrefix(prefix string) Option { return func(c *config) { c.prefix = namePrefix(prefix + "/") } }

// A namePrefix is the prefix of [WithPrefix] with its slash, or empty if the client has none. Only exported calls apply it. All
// other code has full names, because jobs derive the names of their data from those of their locks.
type namePrefix string

// fullName returns the cluster's name for a name that the program has passed.
func (p namePrefix) fullName(name string) string { return string(p) + name }

// String returns the prefix as the program has passed it.
func (p namePrefix) String() string { return strings.TrimSuffix(string(p), "/") }

// validate applies the members' rules for names, and also rejects spaces around a part.
func (p namePrefix) validate() error {
	var problem string
	parts := strings.Split(p.String(), "/")
	switch {
	case p == "":
		return nil
	case p == "/":
		problem = "is empty"
	case slices.Contains(parts, ""):
		problem = "has a slash at its start or end, or two in a row"
	case slices.Contains(parts, "."), slices.Contains(parts, ".."):
		problem = `has the part "." or ".."`
	case parts[0] == "zookeeper":
		problem = "begins with the part zookeeper, which is reserved"
	case slices.ContainsFunc(parts, func(part string) bool { return part != strings.TrimSpace(part) }):
		problem = "has a part that begins or ends with a space"
	case strings.ContainsFunc(p.String(), isForbiddenInNames):
		problem = "has a character that is not allowed in names"
	default:
		return nil
	}
	return &InputError{Field: "Prefix", Problem: quoteName(p.String()) + " " + problem, Fix: "pass a name such as prod, or leave the option out"}
}

func isForbiddenInNames(r rune) bool {
	return r < 0x20 || r >= 0x7f && r < 0xa0 || r >= 0xd800 && r <= 0xf8ff || r >= 0xfff0
}

// checkName returns an error if the program has passed a name that had the prefix already. Removing the second prefix instead
// would be unsafe: for the same call, Curator locks the name with both.
func (p namePrefix) checkName(fullName string) error {
	name, ok := strings.CutPrefix(fullName, string(p))
	if p == "" || !ok || name != p.String() && !strings.HasPrefix(name, string(p)) {
		return nil
	}
	return &InputError{
		Field: "name", Problem: fmt.Sprintf("%s begins with the client's prefix %s", quoteName(name), quoteName(p.String())),
		Fix: "pass the name without the prefix",
	}
}

// checkRequest is checkName for the names of a request. Calls such as [Client.Mutex] cannot return that error themselves.
func (p namePrefix) checkRequest(f *wire.Frame) error {
	for _, name := range f.Names {
		if err := p.checkName(name); err != nil {
			return err
		}
	}
	return p.checkName(f.Name)
}
