// Package stored lists, deletes and prunes the znodes that outlive their clients' sessions.
//
// Programs may not import this package, because its exported names change freely.
package stored

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
)

// The kinds of stored names. Znodes have no mark of their use, so a kind follows from the name and the data.
const (
	kindValue         = "value"
	kindJob           = "job"            // a value of a job
	kindSemaphore     = "semaphore"      // its limit
	kindBarrier       = "barrier"        // closed by a Lockkeeper client
	kindDoubleBarrier = "double_barrier" // the znode that keeps it open
	kindContender     = "contender"      // a holder in its lock-delay, or kazoo's holder or waiter without a session
	kindEmpty         = "empty"          // no data: a directory of kazoo, or a barrier that a ZooKeeper client has closed
	kindProtected     = "protected"      // its ACL hides the rest
)

// readyName is the name of the child that keeps a double barrier open.
const readyName = "ready"

// Names reads and deletes stored names through one member. Its methods are safe for concurrent use.
type Names struct {
	Store *store.Store
	Locks *lock.Locker
	Jobs  *jobindex.Index
}

// An Entry describes a stored znode, or a job or semaphore that can be pruned.
type Entry struct {
	Name     string
	Kind     string
	Bytes    int       // of the data
	Children int       // number of znodes directly below it
	Modified time.Time // by the leader's clock
	InUse    bool      // a client holds it, waits for it or takes part in it
}

// A Query selects a page of names.
type Query struct {
	Prefix string
	After  string // Next of the previous page
	Limit  int
}

// A Page is a part of a list. It can be short, or even empty, although more follows.
type Page struct {
	Entries  []Entry
	Next     string // empty: this is the last page
	Revision int64
}

// List returns a page of the znodes that no session owns, each before those below it. It leaves out the directories that
// the leader deletes by itself, and the names that the client may not read.
func (s *Names) List(ctx context.Context, q Query, fresh store.Read) (Page, error) {
	if err := s.Store.WaitFresh(ctx, fresh); err != nil {
		return Page{}, err
	}
	return s.walk(ctx, q, znode.Viewer, func(t *znode.Tree, n *znode.Node, readable bool) []Entry {
		name := n.Path()[1:]
		switch {
		case n.Kind() == znode.Ephemeral, n.IsDirectory() && !n.IsAdopted() && n.Counters().Creates > 0:
			return nil
		case !readable:
			return []Entry{{Name: name, Kind: kindProtected}}
		}
		kind := kindOf(n)
		return []Entry{{
			Name: name, Kind: kind, Bytes: len(n.Data()), Children: n.NumChildren(),
			Modified: time.UnixMilli(n.Stat().Mtime), InUse: isInUse(t, n, kind),
		}}
	})
}

func kindOf(n *znode.Node) string {
	_, isBarrier := barrierdata.DecodeBarrier(n.Data())
	nested := n.Parent().Parent() != nil
	switch {
	case n.InQueue(), n.Kind() == znode.TTL && znode.IsRecipeName(n.Name()):
		return kindContender
	case nested && isJobValue(n):
		return kindJob
	case nested && n.Path() == znode.SemaphoreLimit(n.Parent().Path()) && isLimit(n.Data()):
		return kindSemaphore
	case nested && n.Name() == readyName && len(n.Data()) == 0:
		return kindDoubleBarrier
	case isBarrier:
		return kindBarrier
	case len(n.Data()) == 0:
		return kindEmpty
	}
	return kindValue
}

// isLimit distinguishes a semaphore's limit from a value of four characters, such as "1000": no text begins with a zero byte.
func isLimit(data []byte) bool { return znode.ParseLimit(data) > 0 && data[0] == 0 }

// jobValues returns the children of dir that are values of a job, by their suffixes, such as [job.LastRun].
func jobValues(t *znode.Tree, dir string) map[string]*znode.Node {
	values := map[string]*znode.Node{}
	for _, suffix := range []string{job.NotBefore, job.LastCheck, job.LastRun, job.Expect} {
		if n, ok := t.Get(dir + suffix); ok && isJobValue(n) {
			values[suffix] = n
		}
	}
	return values
}

func isJobValue(n *znode.Node) bool {
	switch "/" + n.Name() {
	case job.NotBefore:
		_, ok := job.ParseNotBefore(n.Data())
		return ok
	case job.LastCheck:
		return len(n.Data()) == 0
	case job.LastRun:
		return job.ParseRecord(n.Data()).Token != 0
	case job.Expect:
		return job.ParseExpect(n.Data()) != 0
	}
	return false
}

func isInUse(t *znode.Tree, n *znode.Node, kind string) bool {
	parent := n.Parent()
	switch {
	case n.Kind() == znode.Ephemeral, kind == kindContender, n.QueueLen() > 0, n.NumParticipants() > 0:
		return true
	case kind == kindJob:
		return parent.QueueLen() > 0
	case n.Name() == readyName:
		return parent.NumParticipants() > 0
	case hasLimit(n):
		leases, hasLeases := t.Get(znode.SemaphoreLeases(parent.Path()))
		locks, hasLocks := t.Get(znode.SemaphoreLocks(parent.Path()))
		return hasLeases && leases.NumParticipants() > 0 || hasLocks && locks.QueueLen() > 0
	}
	return false
}

// hasLimit reports whether the leader would take n for the limit of a semaphore.
func hasLimit(n *znode.Node) bool {
	semaphore, ok := znode.SemaphoreOf(n.Path())
	return ok && n.Path() == znode.SemaphoreLimit(semaphore) && znode.ParseLimit(n.Data()) > 0
}
