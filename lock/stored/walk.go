package stored

import (
	"context"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

const (
	znodesPerView = 500    // examined while the apply loop waits
	znodesPerPage = 20_000 // after which a page ends, although it is not full

	// systemPath has the accounts and the quotas. It is no valid name.
	systemPath = "/zookeeper"
)

// A describer returns the entries for a znode. readable says whether its ACL lets the client read it.
type describer func(t *znode.Tree, n *znode.Node, readable bool) []Entry

// A walker reads the tree in depth-first order, in short steps. A path marks its position, so the tree may change between
// the steps, and the next page needs no state.
type walker struct {
	Query
	auth     []znode.Credential
	needs    znode.Role
	describe describer

	page     Page
	position string // path of the last znode examined
	examined int
	stopAt   int // value of examined that ends the current step
}

// walk returns a page of the entries for the znodes for which the client has the role needs.
func (s *Names) walk(ctx context.Context, q Query, needs znode.Role, describe describer) (Page, error) {
	dir, stem := znode.Split("/" + q.Prefix)
	w := &walker{Query: q, auth: access.Credentials(ctx), needs: needs, describe: describe, position: znode.Join(dir, "")}
	if q.After != "" {
		w.position = "/" + q.After
	}
	if !strings.HasPrefix(w.position, znode.Join(dir, "")) {
		return Page{}, &lease.InputError{Field: "after", Problem: "does not belong to this prefix", Fix: "send the field next of the previous page"}
	}
	for done := strings.HasPrefix(dir+"/", systemPath+"/"); !done && w.page.Next == ""; {
		if ctx.Err() != nil {
			return Page{}, store.ErrBusy
		}
		s.Store.View(func(t *znode.Tree, revision int64) {
			w.page.Revision, w.stopAt = revision, w.examined+znodesPerView
			n, ok := t.Get(dir)
			done = !ok || !w.mayEnter(t, n) || w.below(t, n, stem, strings.TrimPrefix(w.position, znode.Join(dir, "")))
		})
	}
	return w.page, nil
}

// below examines the znodes below the children of dir whose names begin with stem, and these children. It continues after
// the relative path after. It returns false if the step or the page ends first.
func (w *walker) below(t *znode.Tree, dir *znode.Node, stem, after string) bool {
	first, rest, _ := strings.Cut(after, "/")
	if n, ok := dir.Child(first); ok && strings.HasPrefix(first, stem) && w.mayEnter(t, n) && !w.below(t, n, "", rest) {
		return false
	}
	for n := range dir.ChildrenAfter(first, stem) {
		matches := strings.HasPrefix(n.Name(), stem)
		if !w.examine(t, n, matches) || matches && w.mayEnter(t, n) && !w.below(t, n, "", "") {
			return false
		}
	}
	return true
}

// examine adds the entries for n if it matches the prefix. It returns false if the step or the page ends.
func (w *walker) examine(t *znode.Tree, n *znode.Node, matches bool) bool {
	allowed := t.RoleFor(w.auth, n.Path()) >= w.needs // Next must not reveal any other name
	if matches && allowed && n.Path() != systemPath {
		found := w.describe(t, n, mayRead(t, n, w.auth))
		if len(found) > 0 && len(w.page.Entries) >= w.Limit {
			w.page.Next = w.page.Entries[len(w.page.Entries)-1].Name
			return false
		}
		w.page.Entries = append(w.page.Entries, found...)
	}
	w.position = n.Path()
	w.examined++
	if allowed && w.examined >= znodesPerPage && n.Path() != systemPath {
		w.page.Next = n.Path()[1:]
	}
	return w.page.Next == "" && w.examined < w.stopAt
}

// mayEnter reports whether n has children, and the client may list them.
func (w *walker) mayEnter(t *znode.Tree, n *znode.Node) bool {
	return n.NumChildren() > 0 && n.Path() != systemPath && t.MaySee(w.auth, n.Path()) && mayRead(t, n, w.auth)
}

// mayRead reports whether the ACL of n lets the client read it. An admin passes every ACL, as at the leader.
func mayRead(t *znode.Tree, n *znode.Node, auth []znode.Credential) bool {
	return znode.Permits(n.ACL(), auth, znode.PermRead) || auth != nil && t.RoleFor(auth, n.Path()) == znode.Admin
}
