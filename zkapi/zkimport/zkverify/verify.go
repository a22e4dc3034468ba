// Package zkverify compares a snapshot with a running server, which may be Apache ZooKeeper or Lockkeeper.
//
// Programs may not import this package, because its exported names change freely.
package zkverify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport"
	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

// A page is the znodes whose requests are sent together. Its requests fit into the socket's buffers, and its replies
// into those of a member.
const (
	pageZnodes = 256
	pageBytes  = 1 << 20
)

// A Report is the result of a comparison.
type Report struct {
	Equal       int          `json:"equal"`       // znodes with the same data, ACL and Stat
	Changed     int          `json:"changed"`     // znodes that a cluster has changed or deleted since it was restored from the snapshot
	Differences []Difference `json:"differences"` // all other znodes, in order
}

// A Difference describes a znode that the server does not show as the snapshot has it.
type Difference struct {
	Path string `json:"path"`
	Text string `json:"text"`
}

// Verify compares each znode of a snapshot file with that of the server. Apart from its own session, it changes nothing.
// It stops when ctx ends. It calls progress often.
func Verify(ctx context.Context, file string, s Server, progress func(step string, done, total int64)) (*Report, error) {
	f, err := quorum.OpenSnapshot(ctx, file)
	if err != nil {
		return nil, err
	}
	summary, err := store.Summarize(ctx, f)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", file, err)
	}
	c, err := dial(ctx, s)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.nc.Close() }() // all replies have been read
	defer context.AfterFunc(ctx, func() { _ = c.nc.Close() })()
	v := &verifier{
		conn: c, tree: summary.Tree, changed: map[string]bool{}, report: Report{Differences: []Difference{}},
		restored: int64(summary.Epoch+store.RestoreEpochs) * replication.ZxidsPerEpoch,
	}
	if err := v.run(progress); err != nil {
		return nil, cmp.Or(context.Cause(ctx), fmt.Errorf("%s: %w", s.Address, err))
	}
	slices.SortStableFunc(v.report.Differences, func(a, b Difference) int { return strings.Compare(a.Path, b.Path) })
	return &v.report, nil
}

type verifier struct {
	*conn
	tree     *znode.Tree
	restored int64           // a cluster that was restored from the snapshot has only zxids from this one on
	changed  map[string]bool // znodes that have lost children since the restore, or may have
	report   Report
}

func (v *verifier) run(progress func(step string, done, total int64)) error {
	if err := v.openSession(); err != nil {
		return err
	}
	nodes := slices.SortedFunc(v.tree.All(), func(a, b *znode.Node) int { return strings.Compare(a.Path(), b.Path()) }) // parents first
	nodes = slices.DeleteFunc(nodes, func(n *znode.Node) bool { return n.Path() == zkdata.ConfigPath })
	for done := 0; done < len(nodes); {
		progress("comparing", int64(done), int64(len(nodes)))
		var requests []jute.Request
		page := nodes[done:]
		for i, size := 0, 0; i < min(len(page), pageZnodes) && size < pageBytes; i++ {
			size += 16*len(page[i].Path()) + len(page[i].Data())
			requests = append(requests, request(jute.OpGetData, page[i].Path()), request(jute.OpGetACL, page[i].Path()))
		}
		replies, err := v.call(requests)
		if err != nil {
			return err
		}
		for i, n := range page[:len(replies)/2] {
			if err := v.compare(n, &replies[2*i], &replies[2*i+1]); err != nil {
				return err
			}
			done++
		}
	}
	return v.require(request(jute.OpCloseSession, ""))
}

func (v *verifier) differs(path, format string, args ...any) {
	v.report.Differences = append(v.report.Differences, Difference{path, fmt.Sprintf(format, args...)})
}

// compare compares a znode with the replies to getData and getACL.
func (v *verifier) compare(n *znode.Node, data, acl *jute.Reply) error {
	path := n.Path()
	switch code := cmp.Or(data.Code, acl.Code); {
	case code == znode.OK && acl.Stat.Czxid >= v.restored: // deleted and created again
		v.changed[path] = true
		v.report.Changed++
	case code == znode.ErrNoNode:
		return v.explainMissing(path)
	case code == znode.ErrNoAuth:
		v.differs(path, "is not readable: give --digest-file with a login that may read it, such as the super user's")
	case code != znode.OK:
		return fmt.Errorf("read %s: %w", path, code)
	default:
		return v.compareContent(n, data, acl)
	}
	return nil
}

// explainMissing counts a missing znode as changed if its closest existing ancestor has lost children since the restore. It
// may read the ancestors again, because clients continue to work.
func (v *verifier) explainMissing(path string) error {
	dir, _ := znode.Split(path)
	for v.zxid >= v.restored && !v.changed[dir] {
		replies, err := v.call([]jute.Request{request(jute.OpExists, dir)})
		if err != nil {
			return err
		}
		if replies[0].Code != znode.ErrNoNode || dir == "/" {
			v.changed[dir] = replies[0].Stat.Pzxid >= v.restored
			break
		}
		dir, _ = znode.Split(dir)
	}
	if v.changed[path] = v.changed[dir]; v.changed[path] {
		v.report.Changed++
	} else {
		v.differs(path, "is missing on the server")
	}
	return nil
}

// compareContent compares the parts of a znode that have not changed since the restore.
func (v *verifier) compareContent(n *znode.Node, data, acl *jute.Reply) error {
	path, got := n.Path(), data.Stat
	wantData, want := v.tree.Read(n)
	wantACL, original := n.ACL(), want
	if got.EphemeralOwner < 0 {
		got.EphemeralOwner = int64(zkimport.StandInID(got.EphemeralOwner))
	}
	isQuotaUsage := strings.HasPrefix(path, "/zookeeper/quota/") && n.Name() == "zookeeper_stats" // servers compute its data
	if isQuotaUsage {
		wantData, want.DataLength, original.DataLength = data.Data, got.DataLength, got.DataLength
	}
	if got.Mzxid >= v.restored {
		wantData, want.Mzxid, want.Mtime, want.Version, want.DataLength = data.Data, got.Mzxid, got.Mtime, got.Version, got.DataLength
	}
	if got.Pzxid >= v.restored {
		want.Pzxid, want.Cversion, want.NumChildren = got.Pzxid, got.Cversion, got.NumChildren
		v.changed[path] = true
	}
	if v.zxid >= v.restored && acl.Stat.Aversion > want.Aversion { // the change of an ACL leaves no zxid
		wantACL, want.Aversion, got.Aversion = acl.ACL, acl.Stat.Aversion, acl.Stat.Aversion
	}
	switch {
	case !bytes.Equal(data.Data, wantData) || (data.Data == nil) != (wantData == nil):
		v.differs(path, "has other data: version %d of zxid %#x on the server, version %d of zxid %#x in the snapshot", got.Version, got.Mzxid, want.Version, want.Mzxid)
	case !slices.Equal(acl.ACL, wantACL) && !slices.Equal(acl.ACL, znode.MaskACL(wantACL)):
		v.differs(path, "has the ACL %v on the server, and %v in the snapshot", znode.MaskACL(acl.ACL), znode.MaskACL(wantACL))
	case got != want:
		v.differs(path, "has the Stat %+v on the server, and %+v in the snapshot", got, want)
	case want != original:
		v.report.Changed++
	default:
		v.report.Equal++
	}
	if got.Cversion != want.Cversion || got.NumChildren != want.NumChildren {
		return v.findNewChildren(path)
	}
	return nil
}

// findNewChildren reports the children that only the server has.
func (v *verifier) findNewChildren(path string) error {
	replies, err := v.call([]jute.Request{request(jute.OpGetChildren, path)})
	if err != nil {
		return err
	}
	for _, name := range replies[0].Children {
		if _, known := v.tree.Get(znode.Join(path, name)); !known {
			v.differs(znode.Join(path, name), "is missing in the snapshot")
		}
	}
	return nil
}
