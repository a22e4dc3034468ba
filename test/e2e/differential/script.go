package differential

import (
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// numClients is the number of clients in a script. All use the same server.
const numClients = 3

// An action is the type of a step.
type action int

const (
	sendRequest  action = iota // send the step's request
	closeSession               // close the session and open another one
	disconnect                 // close the connection, but not the session
	reconnect                  // connect to the session again, and set the request's watches
)

// A step is an action of one client.
type step struct {
	client  int
	action  action
	request jute.Request // for sendRequest; reconnect uses only its Watches
}

// String describes the step in the messages of failed tests.
func (s step) String() string {
	switch s.action {
	case closeSession:
		return fmt.Sprintf("client %d closes its session", s.client)
	case disconnect:
		return fmt.Sprintf("client %d disconnects", s.client)
	case reconnect:
		return fmt.Sprintf("client %d reconnects with the watches %v", s.client, s.request.Watches)
	}
	q := &s.request
	text := fmt.Sprintf("client %d: %v %s", s.client, q.Op, describe(&q.Operation))
	switch q.Op {
	case jute.OpMulti, jute.OpMultiRead:
		for i := range q.Ops {
			text += fmt.Sprintf("\n      %v %s", q.Ops[i].Op, describe(&q.Ops[i]))
		}
	case jute.OpAuth:
		text += " scheme " + q.Scheme
	case jute.OpAddWatch, jute.OpRemoveWatches, jute.OpCheckWatches:
		text += fmt.Sprintf(" mode %d", q.Mode)
	}
	return text
}

func describe(o *jute.Operation) string {
	text := fmt.Sprintf("%q data %.8q version %d flags %d", o.Path, o.Data, o.Version, o.Flags)
	if o.ACL != nil {
		text += fmt.Sprintf(" acl %v", o.ACL)
	}
	if o.TTL != 0 {
		text += fmt.Sprintf(" ttl %d", o.TTL)
	}
	if o.Watch {
		text += " watch"
	}
	return text
}

// quotas is the znode below which ZooKeeper keeps all quotas.
const quotas = "/zookeeper/quota"

// A script is a list of steps to play on both servers. Each run moves the paths below a root znode of its own:
// see [step.below].
type script []step

func (s script) String() string {
	var b strings.Builder
	for i := range s {
		fmt.Fprintf(&b, "%4d %v\n", i, s[i])
	}
	return b.String()
}

// below returns the step with its paths moved below root. The path of a quota becomes that of the quota for
// the moved path. An invalid path without a leading slash stays as it is.
func (s step) below(root string) step {
	path := func(p string) string {
		switch {
		case p == "/":
			return root
		case p == quotas || strings.HasPrefix(p, quotas+"/"):
			return quotas + root + p[len(quotas):]
		case strings.HasPrefix(p, "/"):
			return root + p
		}
		return p
	}
	paths := func(list []string) []string {
		all := []string{} // not nil: ZooKeeper 3.8 crashes on null
		for _, p := range list {
			all = append(all, path(p))
		}
		return all
	}
	q := &s.request
	q.Path = path(q.Path)
	ops := make([]jute.Operation, len(q.Ops))
	for i, o := range q.Ops {
		o.Path = path(o.Path)
		ops[i] = o
	}
	q.Ops = ops
	w := &q.Watches
	w.Data, w.Exist, w.Children = paths(w.Data), paths(w.Exist), paths(w.Children)
	w.Persistent, w.Recursive = paths(w.Persistent), paths(w.Recursive)
	return s
}
