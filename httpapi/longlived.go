package httpapi

import (
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
)

// Waits and streams occupy their connections for a long time. They leave a tenth of the connections to short requests.
// Otherwise a crowd of waiters would keep out the keepalives and releases of all holders.

// A crowdError rejects a wait or a stream because too few connections would remain for short requests. The connection
// closes after the response, so that it does not take their place either.
type crowdError struct {
	kind  error  // the error of the request's own limit, whose code the client gets
	limit string // the limit that is reached
}

func (e *crowdError) Error() string {
	return "waiting requests and streams use too many connections at this member: use another member, or raise " + e.limit
}

func (e *crowdError) Unwrap() error { return e.kind }

// listener returns the call's listener, or nil if the call has no connection of its own at a [Server].
func (c *call) listener() *limitedListener {
	if c.carrier != nil {
		return nil
	}
	l, _ := c.r.Context().Value(listenerKey{}).(*limitedListener)
	return l
}

// takeLongLived counts the call's connection as long-lived in [Config.Connections], until freeLongLived. Its error matches
// errFull.
func (c *call) takeLongLived(errFull error) error {
	l := c.listener()
	if l == nil {
		return nil
	}
	release, ok := l.gate.TakeLongLived()
	if !ok {
		return &crowdError{errFull, "its limit of open files"}
	}
	c.releaseLongLived = release
	return nil
}

// takeWaitingConn is takeLongLived for a connection that still counts in [Limits.MaxConns].
func (c *call) takeWaitingConn(errFull error) error {
	if l := c.listener(); l != nil {
		pool := share.Pool{Count: &l.waiting, Max: int64(openfiles.LongLivedPart(c.api.limits.MaxConns)), ErrFull: errFull}
		if c.waitingConn.MoveTo(pool, "") != nil {
			return &crowdError{errFull, "--max-conns"}
		}
	}
	return c.takeLongLived(errFull)
}

// freeLongLived undoes takeLongLived and takeWaitingConn, also after an error.
func (c *call) freeLongLived() {
	c.waitingConn.Release()
	if c.releaseLongLived != nil {
		c.releaseLongLived()
		c.releaseLongLived = nil
	}
}
