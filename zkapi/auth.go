package zkapi

import (
	"crypto/sha1"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// authenticate handles an auth request, which adds to the connection's credentials. Requests that were read
// earlier keep the credentials they had.
func (c *conn) authenticate(q *jute.Request) znode.Code {
	switch q.Scheme {
	case "ip": // every connection has this credential
	case "x509": // a connection has this credential if its client has sent a certificate
		if c.peer == nil {
			return znode.ErrAuthFailed
		}
	case "digest":
		id := digest(string(q.Data))
		if !c.hasRoomFor(znode.Credential{Scheme: "digest", ID: id}) {
			c.server.reportLimited(c.ip, &limitError{limitAuth, c.server.cfg.MaxAuth})
			return znode.ErrAuthFailed
		}
		if err := c.logIn(string(q.Data)); err != nil {
			c.server.log.Debug("login refused", "remote", c.nc.RemoteAddr(), "reason", err)
			c.report(access.Entry{Action: access.Login, Result: "unauthenticated", Refused: true})
			return znode.ErrAuthFailed
		}
		c.addCredential(znode.Credential{Scheme: "digest", ID: id})
		if super := c.server.cfg.SuperDigest; super != "" && id == super {
			c.addCredential(znode.Credential{Scheme: "super"})
			c.report(access.Entry{Action: access.Login, Names: []string{"super"}})
		}
		c.updateRole()
	default:
		return znode.ErrAuthFailed
	}
	return znode.OK
}

// credentialOverhead is the size, in bytes, that a credential counts for besides its id.
const credentialOverhead = 64

// hasRoomFor reports whether the connection's credentials stay within Config.MaxAuth with this one. Each write carries
// all of them to the leader.
func (c *conn) hasRoomFor(who znode.Credential) bool {
	size := credentialOverhead + len(who.ID)
	for _, other := range *c.auth.Load() {
		if other == who {
			return true
		}
		size += credentialOverhead + len(other.ID)
	}
	return size <= c.server.cfg.MaxAuth
}

// addCredential adds a credential if the connection does not have it yet. It replaces the list instead of
// changing it, because earlier requests refer to the old one.
func (c *conn) addCredential(who znode.Credential) {
	list := *c.auth.Load()
	if slices.Contains(list, who) {
		return
	}
	list = append(slices.Clip(list), who)
	c.auth.Store(&list)
}

// digest returns the id that a payload "user:password" proves in ZooKeeper's digest scheme: the user's name
// and the base64 of the payload's SHA-1. ZooKeeper's clients compute it, too, so it cannot be a stronger hash.
func digest(payload string) string {
	user, _, _ := strings.Cut(payload, ":")
	sum := sha1.Sum([]byte(payload))
	return user + ":" + base64.StdEncoding.EncodeToString(sum[:])
}
