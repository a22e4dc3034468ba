package znode

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Perm is a set of permission bits, as in ZooKeeper.
type Perm int32

// The permissions. Creating or deleting a znode needs PermCreate or PermDelete on its parent.
const (
	PermRead   Perm = 1 << iota // get data, list children, check versions, receive events
	PermWrite                   // set data
	PermCreate                  // create children
	PermDelete                  // delete children
	PermAdmin                   // set the ACL
	PermAll    = PermRead | PermWrite | PermCreate | PermDelete | PermAdmin
)

// An ACL is one entry of a znode's access control list. It grants Perms to every connection that has
// the identity Scheme:ID.
type ACL struct {
	Perms      Perm
	Scheme, ID string
}

// A Credential is an identity or a right of the client that sends a request. ACLs grant permissions to identities.
// Only ZooKeeper clients have the schemes "ip" (their address), "digest" and "x509". If a listener of any protocol
// asks for accounts, its clients also have credentials with [AccountScheme] or [RoleScheme]. A
// credential with the scheme "super" passes every check.
type Credential struct {
	Scheme, ID string
}

// OpenACL grants everything to everyone. It is shared: do not modify it.
var OpenACL = []ACL{{PermAll, "world", "anyone"}}

// readACL lets everyone read. Only a super user may do more.
var readACL = []ACL{{PermRead, "world", "anyone"}}

// shareOpenACL returns [OpenACL] if list equals it, so that most znodes share one slice. Otherwise it
// returns list.
func shareOpenACL(list []ACL) []ACL {
	if len(list) == 1 && list[0] == OpenACL[0] {
		return OpenACL
	}
	return list
}

// expandACL returns the list as it is stored: without duplicates, and with each entry of the scheme
// "auth" replaced by the identities in auth that are not merely addresses. It returns false if the list is
// empty, if an entry is malformed, or if an "auth" entry finds no identity. The result may share memory with list.
func expandACL(list []ACL, auth []Credential) ([]ACL, bool) {
	if len(list) == 0 {
		return nil, false
	}
	if len(list) == 1 && list[0].Scheme != "auth" {
		return shareOpenACL(list), validID(list[0].Scheme, list[0].ID)
	}
	out := make([]ACL, 0, len(list))
	seen := make(map[ACL]bool, len(list))
	for _, a := range list {
		if seen[a] {
			continue
		}
		seen[a] = true
		if a.Scheme != "auth" {
			if !validID(a.Scheme, a.ID) {
				return nil, false
			}
			out = append(out, a)
			continue
		}
		known := false
		for _, c := range auth {
			if c.Scheme == "digest" || c.Scheme == "x509" || c.Scheme == AccountScheme {
				out = append(out, ACL{a.Perms, c.Scheme, c.ID})
				known = true
			}
		}
		if !known {
			return nil, false
		}
	}
	return shareOpenACL(out), true
}

// Permits reports whether the list grants at least one of the permissions in p to a connection with
// these credentials. An empty list grants everything.
func Permits(list []ACL, auth []Credential, p Perm) bool {
	if len(list) == 0 {
		return true
	}
	for _, a := range list {
		if a.Perms&p != 0 && a.Scheme == "world" && a.ID == "anyone" {
			return true
		}
	}
	var identities map[Credential]bool // for many credentials, so that the list is not read once for each
	if len(auth) > fewCredentials && len(list) > fewCredentials {
		identities = make(map[Credential]bool, len(auth))
	}
	for _, c := range auth {
		switch {
		case c.Scheme == superScheme:
			return true
		case c.Scheme == "ip":
			if permitsAddress(list, c.ID, p) {
				return true
			}
		case identities != nil:
			identities[c] = true
		case slices.ContainsFunc(list, func(a ACL) bool { return a.Perms&p != 0 && a.Scheme == c.Scheme && a.ID == c.ID }):
			return true
		}
	}
	return identities != nil && slices.ContainsFunc(list, func(a ACL) bool { return a.Perms&p != 0 && identities[Credential{a.Scheme, a.ID}] })
}

// fewCredentials is the number of credentials up to which comparing each with each ACL entry is faster than a map.
const fewCredentials = 8

// MaskACL returns the list as shown to clients that may not set the ACL: "x" replaces the password hashes. It
// does not modify list.
func MaskACL(list []ACL) []ACL {
	digest := func(a ACL) bool { return a.Scheme == "digest" }
	if !slices.ContainsFunc(list, digest) {
		return list
	}
	masked := slices.Clone(list)
	for i := range masked {
		if digest(masked[i]) {
			user, _, _ := strings.Cut(masked[i].ID, ":")
			masked[i].ID = user + ":x"
		}
	}
	return masked
}

// validID reports whether an ACL entry may name this identity. It accepts "world:anyone" and the
// schemes that a connection can prove: digest, ip, x509 and, unlike ZooKeeper, account. An entry of another
// scheme, such as "sasl", would grant nothing; ZooKeeper rejects it too, unless a provider for the scheme is
// configured. "auth" is a placeholder for other identities, and "super" needs no entry.
func validID(scheme, id string) bool {
	switch scheme {
	case "world":
		return id == "anyone"
	case "digest":
		return validDigest(id)
	case "ip":
		_, ok := parseNet(id)
		return ok
	case "x509":
		return id == "" || distinguishedName.MatchString(id)
	case AccountScheme:
		return id != ""
	}
	return false
}

// distinguishedName matches names such as "CN=billing,O=acme", with the attributes that Java knows by name, or their
// numbers. It does not check escapes. An entry matches a certificate only if it is written as ZooKeeper writes the
// certificate's name: without spaces after commas.
var distinguishedName = regexp.MustCompile(`^` + attribute + `(?:[,;+]` + attribute + `)*$`)

const attribute = `\s*(?i:CN|C|L|ST?|OU?|T|IP|STREET|DC|DNQ(?:UALIFIER)?|SURNAME|GIVENNAME|INITIALS|GENERATION|EMAIL(?:ADDRESS)?|UID|` +
	`SERIALNUMBER|(?:OID\.)?[0-2](?:\.\d+)+)\s*=(?:"(?:[^"\\]|\\.)*"|[^"\\,+;<>]|\\.)*`

// permitsAddress reports whether an entry of the scheme "ip" grants one of the permissions in p to an address.
func permitsAddress(list []ACL, address string, p Perm) bool {
	addr, err := netip.ParseAddr(address)
	addr = addr.WithZone("")
	return err == nil && slices.ContainsFunc(list, func(a ACL) bool {
		if a.Perms&p == 0 || a.Scheme != "ip" {
			return false
		}
		network, ok := parseNet(a.ID)
		return ok && network.Contains(addr)
	})
}

// validDigest reports whether id has exactly two parts with a colon between them: "user:hash". Trailing
// colons do not count, because Java's split drops them.
func validDigest(id string) bool {
	return strings.Count(strings.TrimRight(id, ":"), ":") == 1
}

// parseNet parses an IP address with an optional prefix length, such as "10.1.0.0/16". Without a
// length, the result contains only the address itself.
func parseNet(id string) (netip.Prefix, bool) {
	text, length, cut := strings.Cut(id, "/")
	addr, err := netip.ParseAddr(text)
	if err != nil || addr.Zone() != "" {
		return netip.Prefix{}, false
	}
	bits := addr.BitLen()
	if cut {
		n, err := strconv.ParseUint(length, 10, 8)
		if err != nil || int(n) > bits {
			return netip.Prefix{}, false
		}
		bits = int(n)
	}
	return netip.PrefixFrom(addr, bits), true
}
