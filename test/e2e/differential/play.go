package differential

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// timeout is the timeout of all sessions. It is longer than any script, because the clients send no pings.
const timeout = 30 * time.Second

// An observation is the result of a step. The text must be the same on both servers, and the zxids must
// have the same order.
type observation struct {
	text  string
	zxids []int64
}

// A player plays one script on one server.
type player struct {
	address      string
	root         string
	conns        [numClients]*zktest.Conn
	sessionNames map[int64]string // by session id; the names are the same on both servers
}

// play plays a script below the znode root. It returns an observation for each step, and one for events that
// arrive later. It returns an error only if the server does not answer properly.
func play(address, root string, s script) (list []observation, err error) {
	p := &player{address: address, root: root, sessionNames: map[int64]string{}}
	defer p.close()
	for i := range p.conns {
		if err := p.openSession(i); err != nil {
			return nil, err
		}
	}
	createRoot := jute.Request{Operation: jute.Operation{Op: jute.OpCreate, Path: root, ACL: znode.OpenACL}}
	if r, err := p.conns[0].Call(createRoot); err != nil || r.Code != znode.OK {
		return nil, fmt.Errorf("create %s: %w", root, cmp.Or(err, error(r.Code)))
	}
	for i := range s {
		o, err := p.step(s[i].below(root))
		if err != nil {
			return list, fmt.Errorf("step %d: %v: %w", i, s[i], err)
		}
		list = append(list, o)
	}
	last, err := p.lateEvents()
	return append(list, last), err
}

// close closes the sessions, which deletes their ephemerals.
func (p *player) close() {
	for _, c := range p.conns {
		if c != nil {
			_, _ = c.Call(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}})
			_ = c.Close()
		}
	}
}

// openSession opens a new session for client i.
func (p *player) openSession(i int) error {
	c, err := zktest.Dial(p.address, timeout, jute.ConnectResponse{}, 0)
	if err != nil {
		return err
	}
	p.conns[i] = c
	p.sessionNames[c.Session.SessionID] = fmt.Sprintf("session %d of client %d", len(p.sessionNames), i)
	return nil
}

// step plays a step, and collects the events that it triggers for all clients.
func (p *player) step(s step) (o observation, err error) {
	c := p.conns[s.client]
	switch s.action {
	case disconnect:
		if err := c.Close(); err != nil {
			return o, err
		}
		return o, nil
	case reconnect:
		fresh, err := zktest.Dial(p.address, timeout, c.Session, c.LastZxid)
		if err != nil {
			return o, err
		}
		p.conns[s.client] = fresh
		s.request.Op, s.request.Xid, s.request.Since = jute.OpSetWatches2, jute.XidSetWatches, c.LastZxid
		return p.send(s)
	case closeSession:
		s.request = jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}}
		if o, err = p.send(s); err != nil || p.conns[s.client] != c { // send may have opened the next session
			return o, err
		}
		return o, errors.Join(c.Close(), p.openSession(s.client))
	}
	return p.send(s)
}

// send sends the request of a step. If the server closes the connection instead of answering, that is the
// observation.
func (p *player) send(s step) (o observation, err error) {
	c := p.conns[s.client]
	r, err := c.Call(s.request)
	switch {
	case errors.Is(err, zktest.ErrClosed):
		o.text = "connection closed"
		return o, errors.Join(c.Close(), p.openSession(s.client))
	case err != nil:
		return o, err
	}
	o.addReply(p, &r)
	wrote := succeededWrite(&r)
	for i, other := range p.conns {
		if wrote && (s.action != closeSession || i != s.client) { // a closed session receives no events
			if err := receiveEvents(other); err != nil {
				return o, err
			}
		}
		o.addEvents(p, i, other, s.action != sendRequest)
	}
	return o, nil
}

// succeededWrite reports whether r is the reply to a successful write. Only such writes trigger events for other
// clients. If a server sends other events, a later step observes them.
func succeededWrite(r *jute.Reply) bool {
	switch r.Op {
	case jute.OpCreate, jute.OpCreate2, jute.OpCreateContainer, jute.OpCreateTTL, jute.OpDelete, jute.OpSetData,
		jute.OpMulti, jute.OpCloseSession:
		return r.Code == znode.OK
	}
	return false
}

// receiveEvents receives the pending events of a client. They arrive before the reply to a new request.
func receiveEvents(c *zktest.Conn) error {
	_, err := c.Call(jute.Request{Operation: jute.Operation{Op: jute.OpExists, Path: "/zookeeper"}})
	if errors.Is(err, zktest.ErrClosed) { // the client is disconnected
		return nil
	}
	return err
}

// lateEvents collects the events that arrive after the last step.
func (p *player) lateEvents() (o observation, err error) {
	for i, c := range p.conns {
		if err := receiveEvents(c); err != nil {
			return o, err
		}
		o.addEvents(p, i, c, true)
	}
	return o, nil
}

// addEvents adds a client's events. anyOrder ignores their order: ZooKeeper deletes the ephemerals of a
// closed session in no particular order, and sends the events of watches that are set again in any order, too.
func (o *observation) addEvents(p *player, client int, c *zktest.Conn, anyOrder bool) {
	var list []string
	for _, e := range c.Events {
		list = append(list, fmt.Sprintf("%v %s", e.Type, p.relative(e.Path)))
	}
	c.Events = nil
	if anyOrder {
		slices.Sort(list)
	}
	for _, text := range list {
		o.text += fmt.Sprintf("; client %d receives %s", client, text)
	}
}

// relative replaces the script's root in a path by "~".
func (p *player) relative(path string) string {
	if rest, ok := strings.CutPrefix(path, p.root); ok {
		return "~" + rest
	}
	if rest, ok := strings.CutPrefix(path, quotas+p.root); ok {
		return quotas + "~" + rest
	}
	return path
}

func (o *observation) addReply(p *player, r *jute.Reply) {
	o.text += fmt.Sprintf("%d", r.Code)
	if r.Code != znode.OK {
		return
	}
	if r.Path != "" {
		o.text += " " + p.relative(r.Path)
	}
	switch r.Op {
	case jute.OpGetData:
		o.text += fmt.Sprintf(" %q", r.Data)
	case jute.OpGetChildren, jute.OpGetChildren2, jute.OpGetEphemerals:
		names := slices.Clone(r.Children)
		for i := range names {
			names[i] = p.relative(names[i])
		}
		slices.Sort(names)
		o.text += fmt.Sprintf(" %q", names)
	case jute.OpGetAllChildrenNumber:
		o.text += fmt.Sprint(" ", r.Count)
	case jute.OpGetACL:
		o.text += fmt.Sprintf(" %v", r.ACL)
	case jute.OpWhoAmI:
		who := slices.Clone(r.Who)
		slices.SortFunc(who, func(a, b znode.Credential) int { return strings.Compare(a.Scheme+a.ID, b.Scheme+b.ID) })
		o.text += fmt.Sprintf(" %v", who)
	}
	switch r.Op {
	case jute.OpExists, jute.OpGetData, jute.OpGetChildren2, jute.OpGetACL, jute.OpSetData, jute.OpSetACL,
		jute.OpCreate2, jute.OpCreateContainer, jute.OpCreateTTL:
		o.addStat(p, &r.Stat)
	}
	for i := range r.Results {
		part := &r.Results[i]
		// ZooKeeper 3.8 answers a create2 in a multi like a create, without the Stat.
		if part.Op == jute.OpCreate2 {
			part.Op = jute.OpCreate
		}
		o.text += fmt.Sprintf("; %d: %v ", i, part.Op)
		o.addReply(p, part)
	}
}

// addStat adds a Stat without its times.
func (o *observation) addStat(p *player, s *znode.Stat) {
	owner := p.sessionNames[s.EphemeralOwner]
	if s.EphemeralOwner != 0 && owner == "" {
		owner = fmt.Sprintf("%#x", s.EphemeralOwner) // of a container or a TTL znode
	}
	o.text += fmt.Sprintf(" {version %d cversion %d aversion %d owner %q length %d children %d}",
		s.Version, s.Cversion, s.Aversion, owner, s.DataLength, s.NumChildren)
	o.zxids = append(o.zxids, s.Czxid, s.Mzxid, s.Pzxid)
}
