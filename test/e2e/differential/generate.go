package differential

import (
	"crypto/sha1"
	"encoding/base64"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A generator generates a script from a seed. Scripts avoid these peculiarities of ZooKeeper 3.8.0:
//   - It never answers a successful check outside a multi, reports invalid flags in a multi differently, and
//     accepts createSession from clients. Scripts contain none of these.
//   - It requires no READ permission for exists, and sends events regardless of ACLs. Scripts neither watch
//     znodes below /acl nor call exists on them.
//   - Watches of one session on one path replace each other if their modes differ, and a recursive watch combined
//     with a children watch gets wrong events. So only the last client calls addWatch, with one mode
//     (persistent or recursive) throughout a script, and it sets no one-shot watches.
//   - Its checkWatches finds the watches of other sessions, and it does not know the watch types 4 (persistent)
//     and 5 (recursive). Generated scripts use neither checkWatches nor these types.
type generator struct {
	r            *rand.Rand
	recursive    bool // the mode of the last client's watches: recursive if true, else persistent
	disconnected [numClients]bool
}

// generate returns a script of n steps, plus a reconnect step for each client that is then disconnected.
func generate(seed uint64, n int) script {
	g := &generator{r: rand.New(rand.NewPCG(seed, 38))} // 38 is arbitrary
	g.recursive = g.r.IntN(2) == 0
	var s script
	for len(s) < n {
		s = append(s, g.step())
	}
	for i := range numClients {
		if g.disconnected[i] {
			s = append(s, step{client: i, action: reconnect})
		}
	}
	return s
}

func (g *generator) step() step {
	s := step{client: g.r.IntN(numClients)}
	switch {
	case g.disconnected[s.client]:
		// Usually choose a connected client, if there is one, so that the disconnected one misses some changes.
		if g.r.IntN(3) > 0 && slices.Contains(g.disconnected[:], false) {
			for g.disconnected[s.client] {
				s.client = (s.client + 1) % numClients
			}
		}
		if g.disconnected[s.client] {
			g.disconnected[s.client] = false
			s.action = reconnect
			g.setWatches(&s)
			return s
		}
	case g.r.IntN(60) == 0:
		s.action = closeSession
		return s
	case g.r.IntN(50) == 0:
		s.action = disconnect
		g.disconnected[s.client] = true
		return s
	}
	s.request = g.request(s.client)
	return s
}

// setWatches chooses the watches that a reconnecting client sets again. They may include watches that it never had.
func (g *generator) setWatches(s *step) {
	w := &s.request.Watches
	for range g.r.IntN(3) {
		switch {
		case s.client != numClients-1:
			w.Data = append(w.Data, g.openPath())
			w.Exist = append(w.Exist, g.openPath())
			w.Children = append(w.Children, g.openPath())
		case g.recursive:
			w.Recursive = append(w.Recursive, g.openPath())
		default:
			w.Persistent = append(w.Persistent, g.openPath())
		}
	}
}

func pick[T any](g *generator, list ...T) T { return list[g.r.IntN(len(list))] }

var names = []string{"a", "b", "c"}

// openPath returns the path of a missing znode, or of one with the open ACL.
func (g *generator) openPath() string {
	path := "/" + pick(g, names...)
	for g.r.IntN(2) == 0 && len(path) < 8 {
		path += "/" + pick(g, names...)
	}
	switch g.r.IntN(12) {
	case 0:
		return "/"
	case 1:
		return path + "/s" + pick(g, "0000000000", "0000000001", "0000000002", "0000000003")
	case 2:
		return "/" + pick(g, "e1", "e2", "t1", "box")
	}
	return path
}

// anyPath returns any path: possibly of a znode with a restrictive ACL, or an invalid one. It never returns
// the empty path, which means the root.
func (g *generator) anyPath() string {
	switch g.r.IntN(14) {
	case 0, 1, 2:
		return pick(g, "/acl", "/acl/x", "/acl/y")
	case 3:
		return pick(g, "a", "/a/", "/a//b", "/a/./b", "/a/../b", "/a\x00", "/a\x1f", "/a\uf8ff")
	}
	return g.openPath()
}

func (g *generator) data() []byte {
	return pick(g, nil, []byte{}, []byte("one"), []byte("two"), make([]byte, 300))
}

func (g *generator) version() int32 { return pick[int32](g, -1, -1, -1, 0, 1, 2, 7, -2) }

// acl returns an ACL: an open, a restrictive or an invalid one.
func (g *generator) acl() []znode.ACL {
	const read = znode.PermRead
	switch g.r.IntN(9) {
	case 0:
		return []znode.ACL{{Perms: read, Scheme: "world", ID: "anyone"}}
	case 1:
		return []znode.ACL{{Perms: znode.PermAll, Scheme: "auth"}}
	case 2:
		return []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: digestOf("ann:one")}, {Perms: read, Scheme: "world", ID: "anyone"}}
	case 3:
		return []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: digestOf("bob:two")}}
	case 4:
		return []znode.ACL{{Perms: znode.PermAll, Scheme: "ip", ID: pick(g, "127.0.0.1", "127.0.0.0/8", "10.0.0.1")}}
	case 5:
		return pick(g, []znode.ACL{}, []znode.ACL{{Perms: znode.PermAll, Scheme: pick(g, "none", "sasl", "x509"), ID: pick(g, "CN=x", "x")}}, []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: "x"}}, []znode.ACL{{Perms: znode.PermAll, Scheme: "world", ID: "x"}})
	}
	return znode.OpenACL
}

// digestOf returns the id for a digest ACL from "user:password".
func digestOf(login string) string {
	sum := sha1.Sum([]byte(login))
	user, _, _ := strings.Cut(login, ":")
	return user + ":" + base64.StdEncoding.EncodeToString(sum[:])
}

// create returns a create of any kind. In a multi, its flags are always valid.
func (g *generator) create(inMulti bool) jute.Operation {
	o := jute.Operation{Op: pick(g, jute.OpCreate, jute.OpCreate, jute.OpCreate2), Path: g.anyPath(), Data: g.data(), ACL: znode.OpenACL}
	o.Flags = pick[int32](g, 0, 0, 0, 0, 1, 2, 3)
	// "/" stands for the script's own root znode. A sequential create of it would add a sibling, whose number
	// depends on other scripts.
	if o.Path == "/" {
		o.Path = "/a"
	}
	switch g.r.IntN(16) {
	case 0, 1:
		o.Path, o.ACL = pick(g, "/acl", "/acl/x", "/acl/y"), g.acl()
	case 2:
		o.Path, o.Flags = pick(g, "/a/s", "/b/s", "/a/b/s", "/c/"), pick[int32](g, 2, 3)
	case 3:
		o.Path, o.Flags = pick(g, "/e1", "/e2"), 1
	case 4:
		// The container never gets a child, so it is never removed for being empty.
		o.Op, o.Path, o.Flags = jute.OpCreateContainer, "/box", 4
	case 5:
		o.Op, o.Path, o.Flags, o.TTL = jute.OpCreateTTL, pick(g, "/t1", "/a/t"), pick[int32](g, 5, 6), 3_600_000
		if g.r.IntN(3) == 0 {
			o.TTL = pick[int64](g, 0, -1, 1<<50)
		}
	case 6:
		if !inMulti {
			o.Flags = pick[int32](g, -1, 7, 99, 5)
		}
	}
	return o
}

// write returns an operation for a multi.
func (g *generator) write() jute.Operation {
	switch g.r.IntN(8) {
	case 0, 1:
		return jute.Operation{Op: jute.OpDelete, Path: g.anyPath(), Version: g.version()}
	case 2:
		return jute.Operation{Op: jute.OpSetData, Path: g.anyPath(), Data: g.data(), Version: g.version()}
	case 3:
		return jute.Operation{Op: jute.OpCheck, Path: g.anyPath(), Version: g.version()}
	}
	return g.create(true)
}

func (g *generator) request(client int) (q jute.Request) {
	plain := client != numClients-1 // plain clients set only one-shot watches, which end with their first event
	watch := func() bool { return plain && g.r.IntN(2) == 0 }
	switch g.r.IntN(30) {
	case 0, 1, 2, 3, 4, 5, 6:
		q.Operation = g.create(false)
	case 7, 8, 9, 10:
		q.Operation = jute.Operation{Op: jute.OpDelete, Path: g.anyPath(), Version: g.version()}
	case 11, 12, 13:
		q.Operation = jute.Operation{Op: jute.OpSetData, Path: g.anyPath(), Data: g.data(), Version: g.version()}
	case 14, 15:
		q.Operation = jute.Operation{Op: jute.OpGetData, Path: g.openPath(), Watch: watch()}
	case 16, 17:
		q.Operation = jute.Operation{Op: jute.OpExists, Path: g.openPath(), Watch: watch()}
	case 18, 19:
		q.Operation = jute.Operation{Op: pick(g, jute.OpGetChildren, jute.OpGetChildren2), Path: g.openPath(), Watch: watch()}
	case 20:
		q.Operation = jute.Operation{Op: pick(g, jute.OpGetData, jute.OpGetChildren, jute.OpGetChildren2), Path: g.anyPath()}
	case 21:
		q.Operation = jute.Operation{Op: pick(g, jute.OpGetEphemerals, jute.OpGetAllChildrenNumber), Path: "/"}
	case 22:
		q.Operation = jute.Operation{Op: jute.OpGetACL, Path: g.anyPath()}
	case 23:
		q.Operation = jute.Operation{Op: jute.OpSetACL, Path: pick(g, "/acl", "/acl/x", "/acl/y", "a", "/none"), ACL: g.acl(), Version: g.version()}
	case 24:
		q.Operation = jute.Operation{Op: jute.OpAuth, Data: []byte(pick(g, "ann:one", "bob:two", "super:test", "cid:three"))}
		q.Xid, q.Scheme = jute.XidAuth, pick(g, "digest", "digest", "digest", "digest", "digest", "none")
	case 25:
		q.Operation = jute.Operation{Op: pick(g, jute.OpWhoAmI, jute.OpSync), Path: g.openPath()}
	case 26:
		if plain {
			q.Operation = jute.Operation{Op: jute.OpRemoveWatches, Path: g.openPath()}
			q.Mode = pick[int32](g, 1, 2, 3)
			break
		}
		q.Operation = jute.Operation{Op: jute.OpAddWatch, Path: g.openPath()}
		if g.recursive {
			q.Mode = 1
		}
	case 27:
		q.Op = jute.OpMultiRead
		for range 1 + g.r.IntN(4) {
			q.Ops = append(q.Ops, jute.Operation{Op: pick(g, jute.OpGetData, jute.OpGetChildren), Path: g.anyPath()})
		}
	default:
		q.Op = jute.OpMulti
		for range 1 + g.r.IntN(5) {
			q.Ops = append(q.Ops, g.write())
		}
	}
	return q
}
