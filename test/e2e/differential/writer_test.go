package differential

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	writerPaths = 200                  // a writer changes its latest paths, and leaves older ones as they are
	writerPace  = 4 * time.Millisecond // the shortest time between two requests of a writer
	sharedDir   = "/shared"            // all writers create znodes in it
	keptChild   = "/kept"              // of each container; it is never deleted, so no server reaps the container
)

// writerACLs returns the ACLs that writers use. Each also belongs to a znode that never changes, because ZooKeeper
// itself can lose an ACL that gets its first znode while a snapshot is written.
func writerACLs() [][]znode.ACL {
	return [][]znode.ACL{
		znode.OpenACL,
		{{Perms: znode.PermRead, Scheme: "world", ID: "anyone"}},
		{{Perms: znode.PermAll, Scheme: "ip", ID: "192.0.2.1"}},
		{{Perms: znode.PermAll, Scheme: "digest", ID: digestOf("ann:one")}, {Perms: znode.PermRead, Scheme: "world", ID: "anyone"}},
	}
}

// A written has the parts of a znode that follow from the acknowledged writes to it.
type written struct {
	Data              string
	ACL               []znode.ACL
	Version, Aversion int32
	Owner             int64
}

// A writer sends random writes, one at a time, and records those that ZooKeeper acknowledges. No other writer changes
// its znodes. If a write gets no reply, the writer forgets the znodes that it may change, and never uses them again.
type writer struct {
	generator
	ensemble *busyEnsemble
	name     string
	names    int                 // how many it has made
	paths    []string            // that it may change, the oldest first
	znodes   map[string]*written // nil: deleted
	session  jute.ConnectResponse
	seen     int64 // zxid
}

func newWriter(e *busyEnsemble, seed uint64, id int) *writer {
	r := rand.New(rand.NewPCG(seed, uint64(id)))
	return &writer{generator: generator{r: r}, ensemble: e, name: fmt.Sprint("w", id), znodes: map[string]*written{}}
}

// run writes until ctx ends. After a lost connection, it usually continues its session, and otherwise leaves it open.
func (w *writer) run(ctx context.Context) {
	pace := time.NewTicker(writerPace)
	defer pace.Stop()
	for ctx.Err() == nil {
		<-pace.C
		c, err := w.ensemble.dial(w.r.IntN(len(w.ensemble.servers)), w.session, w.seen)
		if err != nil {
			continue
		}
		w.session = c.Session
		if _, err := c.Call(superLogin()); err == nil {
			for w.send(c, w.request()) {
				<-pace.C
			}
		}
		w.seen = c.LastZxid
		_ = c.Close()
		if w.r.IntN(4) == 0 {
			w.session = jute.ConnectResponse{}
		}
	}
}

// send sends a request, and records its outcome. It reports whether the connection is still usable.
func (w *writer) send(c *zktest.Conn, q jute.Request) bool {
	r, err := c.Call(q)
	ops, results := []jute.Operation{q.Operation}, []jute.Reply{r}
	if q.Op == jute.OpMulti {
		ops, results = q.Ops, r.Results
	}
	rejections := []znode.Code{znode.ErrNoNode, znode.ErrNodeExists, znode.ErrNotEmpty, znode.ErrBadVersion, znode.ErrNoChildrenForEphemerals}
	isRejection := func(r jute.Reply) bool { return slices.Contains(rejections, r.Code) }
	switch {
	case err == nil && (isRejection(r) || slices.ContainsFunc(results, isRejection)):
		w.ensemble.rejected.Add(1)
		return true
	case err == nil && r.Code == znode.OK:
		for i := range ops {
			w.record(&ops[i], results[i].Path)
		}
		w.ensemble.acknowledged.Add(1)
	default:
		for i := range ops {
			w.forget(&ops[i])
		}
	}
	if q.Op == jute.OpCloseSession {
		w.session = jute.ConnectResponse{}
		return false
	}
	return err == nil && r.Code == znode.OK
}

// record applies an acknowledged operation. created is the path in its reply.
func (w *writer) record(o *jute.Operation, created string) {
	n := w.znodes[o.Path]
	switch o.Op {
	case jute.OpCheck:
	case jute.OpSetData:
		n.Data = string(o.Data)
		n.Version++
	case jute.OpSetACL:
		n.ACL = o.ACL
		n.Aversion++
	case jute.OpDelete:
		w.znodes[o.Path] = nil
	case jute.OpCloseSession:
		for _, path := range w.ephemerals() {
			w.znodes[path] = nil
		}
	default:
		if _, known := w.znodes[created]; !known && !strings.HasSuffix(created, keptChild) {
			w.paths = append(w.paths, created)
		}
		n = &written{Data: string(o.Data), ACL: o.ACL}
		if o.Flags == jute.FlagEphemeral || o.Flags == jute.FlagEphemeralSequential {
			n.Owner = w.session.SessionID
		}
		w.znodes[created] = n
	}
}

// forget removes the znodes that an operation with an unknown outcome may change.
func (w *writer) forget(o *jute.Operation) {
	paths := []string{o.Path}
	if o.Op == jute.OpCloseSession {
		paths = w.ephemerals()
	}
	for _, path := range paths {
		delete(w.znodes, path)
	}
	w.paths = slices.DeleteFunc(w.paths, func(path string) bool { return slices.Contains(paths, path) })
}

func (w *writer) ephemerals() (paths []string) {
	for path, n := range w.znodes {
		if n != nil && n.Owner == w.session.SessionID {
			paths = append(paths, path)
		}
	}
	return paths
}

func (w *writer) request() (q jute.Request) {
	switch n := w.r.IntN(100); {
	case n == 0:
		q.Op = jute.OpCloseSession
	case n < 3 && !w.ensemble.is34():
		container := jute.Operation{Op: jute.OpCreateContainer, Path: w.newPath(), ACL: znode.OpenACL, Flags: jute.FlagContainer}
		q.Op, q.Ops = jute.OpMulti, []jute.Operation{container, {Op: jute.OpCreate, Path: container.Path + keptChild, ACL: znode.OpenACL}}
	case n < 12 && len(w.paths) > 0:
		q.Operation = jute.Operation{Op: jute.OpSetACL, Path: w.oldPath(), ACL: pick(&w.generator, writerACLs()...), Version: -1}
	case n < 35 && len(w.paths) > 0:
		q.Op = jute.OpMulti
		q.Ops = []jute.Operation{{Op: jute.OpCheck, Path: sharedDir, Version: pick[int32](&w.generator, 0, 0, 0, 7)}}
		for range 1 + w.r.IntN(3) {
			q.Ops = slices.Insert(q.Ops, w.r.IntN(len(q.Ops)+1), w.operation())
		}
	default:
		q.Operation = w.operation()
	}
	return q
}

// operation returns a write that may also be part of a multi.
func (w *writer) operation() jute.Operation {
	g := &w.generator
	if len(w.paths) == 0 || w.r.IntN(6) == 0 {
		return w.newZnode()
	}
	switch path := w.oldPath(); {
	case w.znodes[path] == nil:
		flags := pick(g, jute.FlagPersistent, jute.FlagEphemeral)
		return jute.Operation{Op: jute.OpCreate, Path: path, Data: w.newData(), ACL: pick(g, writerACLs()...), Flags: flags}
	case w.r.IntN(3) > 0:
		return jute.Operation{Op: jute.OpDelete, Path: path, Version: pick[int32](g, -1, -1, -1, 0)}
	default:
		return jute.Operation{Op: jute.OpSetData, Path: path, Data: w.newData(), Version: pick[int32](g, -1, -1, 0)}
	}
}

// newZnode returns a create of any kind that the servers have.
func (w *writer) newZnode() jute.Operation {
	g := &w.generator
	o := jute.Operation{Op: jute.OpCreate, Path: w.newPath(), Data: w.newData(), ACL: pick(g, writerACLs()...)}
	o.Flags = pick(g, jute.FlagPersistent, jute.FlagSequential, jute.FlagEphemeral, jute.FlagEphemeralSequential)
	if !w.ensemble.is34() {
		o.Op = pick(g, jute.OpCreate, jute.OpCreate2, jute.OpCreateTTL)
	}
	if o.Op == jute.OpCreateTTL {
		o.Flags, o.TTL = pick(g, jute.FlagTTL, jute.FlagSequentialWithTTL), (24 * time.Hour).Milliseconds()
	}
	return o
}

func (w *writer) newData() []byte { return pick(&w.generator, w.data(), fmt.Append(nil, w.r.Uint64())) }

// newPath returns a path that has never been used. Its parent may have been deleted.
func (w *writer) newPath() string {
	parent := sharedDir
	if len(w.paths) > 0 && w.r.IntN(2) == 0 {
		parent = w.oldPath()
	}
	w.names++
	return fmt.Sprintf("%s/%s-%d-", parent, w.name, w.names)
}

func (w *writer) oldPath() string {
	return pick(&w.generator, w.paths[max(0, len(w.paths)-writerPaths):]...)
}
