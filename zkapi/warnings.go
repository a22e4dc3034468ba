package zkapi

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

const (
	warnInterval = time.Minute // between two warnings about the same subject
	maxWarnKeys  = 1000        // subjects to remember; a warnLimiter that has this many forgets them all
)

// A warnLimiter limits repeated warnings about one subject, such as a quota or a client's address. It maps
// subjects to the time of their last warning. It is not safe for concurrent use.
type warnLimiter map[string]time.Time

// allow reports whether a warning about key may be logged now, and records that it is.
func (w warnLimiter) allow(key string) bool {
	now := time.Now()
	if last, ok := w[key]; ok && now.Sub(last) < warnInterval {
		return false
	}
	if len(w) >= maxWarnKeys {
		clear(w)
	}
	w[key] = now
	return true
}

// mayWarn reports whether a warning about a subject is due.
func (srv *Server) mayWarn(subject string) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.limitWarnings.allow(subject)
}

// warnNoAccounts logs, at most once a minute, that no client can take a lock because each needs an account
// and there is none. That is the state after an import, for a member with a certificate.
func (srv *Server) warnNoAccounts() {
	if p := &srv.cfg.Policy; !p.RequireAccount || p.Anonymous >= znode.User || !srv.mayWarn("accounts") {
		return
	}
	var accounts int
	srv.cfg.Store.View(func(t *znode.Tree, _ int64) { accounts = len(t.Accounts()) })
	if accounts == 0 {
		srv.log.Warn("ZooKeeper clients get NoAuth, because they need an account and there is none; after a move from ZooKeeper, start the members with --anonymous user")
	}
}

// warnSASL logs that a client has asked for SASL, at most once a minute for all clients together.
func (c *conn) warnSASL() {
	if c.server.mayWarn("sasl") {
		c.server.log.Warn("a ZooKeeper client asks for SASL, which is not supported; in Java, set -Dzookeeper.sasl.client=false, "+
			"or remove the section Client from the JAAS file; in Flink, set zookeeper.sasl.disable to true; in kazoo, remove sasl_options",
			"address", c.ip)
	}
}
