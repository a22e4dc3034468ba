// Package mismatch finds ZooKeeper clients whose recipe ignores another client in the same queue, so that both can hold the
// lock. Each member looks at the ZooKeeper clients that are connected to it.
//
// Programs may not import this package, because its exported names change freely.
package mismatch

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

const (
	keepFor     = 5 * time.Minute // how long a mismatch is reported after the last meeting of its recipes
	watchWithin = time.Second     // a client that waits for an entry has set its watch after this time
	maxFound    = 16              // further mismatches are reported once others have ended
	maxAhead    = 8               // with how many entries directly ahead a new entry is compared, besides the holder
	maxChildren = 32              // among how many of a lock's first children an outsider or a Lockkeeper client is searched
)

// A Detector observes the tree. It is safe for concurrent use.
type Detector struct {
	member func() uint64

	mu      sync.Mutex // the apply loop locks it, too
	found   map[key]*meeting
	watches map[lease.ID]watcher // the clients in an uncertain meeting; see Read
}

type watcher struct {
	unknown bool // its recipe is unknown; otherwise it is kazoo's
	waits   bool // it has shown that it waits for other recipes
}

type key struct {
	lock            string
	client, ignored family
}

type meeting struct {
	notice.Mismatch
	again       bool          // the recipes have met since the last call of Found
	first, last time.Duration // when Found first and last saw that
	uncertain   lease.ID      // the client, which may turn out to wait; 0: the mismatch is certain
	unseen      string        // the path of the ignored entry, until the client has listed it
}

// New returns a Detector for the member whose id the function returns.
func New(member func() uint64) *Detector {
	return &Detector{member: member, found: map[key]*meeting{}, watches: map[lease.ID]watcher{}}
}

// Changed compares a new queue entry with the holder and, if it is a ZooKeeper client's, with the entries directly ahead.
// It also looks for sequential ephemerals outside the queue. It is part of the store's Observer.
func (d *Detector) Changed(t *znode.Tree, _ int64, c *znode.Change, e *znode.Effect) {
	if c.Kind == znode.SessionClosed {
		d.mu.Lock()
		delete(d.watches, c.Session)
		d.mu.Unlock()
	}
	if c.Kind != znode.Created || e.Parent.QueueLen() == 0 {
		return
	}
	if e.Parent.NumParticipants() > 0 {
		d.findOutsider(t, e.Node)
	}
	if !e.Node.InQueue() || e.Parent.QueueLen() == 1 {
		return
	}
	own := recipeOf(e.Node)
	for n, i := e.Node, 0; !own.native() && i < maxAhead; i++ {
		n = e.Parent.PreviousInQueue(n)
		if n == nil {
			return
		}
		other := recipeOf(n)
		if other == own {
			return // that entry was compared with those ahead
		}
		d.compare(t, e.Node, n, own, other, i == 0)
	}
	if head := e.Parent.QueueHead(); familyOf(head) != own.family {
		d.compare(t, e.Node, head, own, recipeOf(head), false)
	}
}

// findOutsider records a mismatch if the new znode and a sibling are a Lockkeeper client's entry and an outsider. Without
// such an entry, the directory may serve any other recipe, such as a list of servers.
func (d *Detector) findOutsider(t *znode.Tree, created *znode.Node) {
	var native, outsider *znode.Node
	classify := func(n *znode.Node) {
		if native == nil && n.InQueue() && n.Owner() != 0 && recipeOf(n).native() {
			native = n
		} else if outsider == nil && isOutsider(t, n) {
			outsider = n
		}
	}
	classify(created)
	if native == nil && outsider == nil {
		return
	}
	seen := 0
	for n := range created.Parent().Children() {
		classify(n)
		if native != nil && outsider != nil {
			d.record(t, native, outsider, outsiderRemedy, true)
			return
		}
		seen++
		if seen == maxChildren {
			return
		}
	}
}

// Applied is part of the store's Observer.
func (d *Detector) Applied(*znode.Tree, int64) {}

// Rebuilt forgets the sessions, because it may have missed their ends. It is part of the store's Observer.
func (d *Detector) Rebuilt(*znode.Tree, int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.watches)
}

// compare records a mismatch between a new entry and one ahead of it. An uncertain mismatch counts only if the new entry
// is directly behind the other one: only then would its client watch that entry.
func (d *Detector) compare(t *znode.Tree, behind, ahead *znode.Node, own, other recipe, adjacent bool) {
	if remedy, certain := own.ignores(other); certain || remedy != "" && adjacent {
		d.record(t, behind, ahead, remedy, certain)
	} else if remedy, certain := other.ignores(own); certain {
		d.record(t, ahead, behind, remedy, true)
	}
}

// record notes that client does not wait for ignored, if the ZooKeeper client that causes this is connected to this member.
func (d *Detector) record(t *znode.Tree, client, ignored *znode.Node, remedy string, certain bool) {
	cause := client
	if !ignored.InQueue() {
		cause = ignored
	}
	if s, open := t.Session(cause.Owner()); !open || s.Owner.Member != d.member() {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	unknown := recipeOf(client).unknown()
	if !certain && d.watches[client.Owner()] == (watcher{unknown: unknown, waits: true}) {
		return
	}
	k := key{client.Parent().Path()[1:], familyOf(client), familyOf(ignored)}
	switch m := d.found[k]; {
	case m != nil && m.unseen == "":
		m.again = true
		return
	case m == nil && len(d.found) == maxFound:
		return
	}
	m := &meeting{again: true}
	m.Mismatch = notice.Mismatch{Name: k.lock, Client: describe(t, client), Ignored: describe(t, ignored), Remedy: remedy}
	if !certain {
		m.uncertain, m.unseen = client.Owner(), ignored.Path()
		d.watches[m.uncertain] = watcher{unknown: unknown}
	}
	d.found[k] = m
}

func describe(t *znode.Tree, n *znode.Node) notice.RecipeUser {
	c := lock.Describe(t, n)
	r := recipeOf(n)
	u := notice.RecipeUser{Recipe: r.String(), Session: lease.FormatID(c.Session), Owner: c.Owner}
	if r.unknown() {
		u.Recipe += fmt.Sprintf(" and the znode %.80q", n.Name())
	}
	if s, open := t.Session(c.Session); open {
		u.Address = s.Origin.Address
	}
	return u
}

// Read notes that a ZooKeeper client lists the children at path, or watches the znode there. That decides its uncertain
// mismatches. If kazoo watches a queue entry or alias without "__lock__" in its name, it uses WriteLock.
// If an unknown recipe watches one with a known name, it waits for other recipes. If the other entry has left before the
// client lists the queue, the client had nothing to wait for.
func (d *Detector) Read(t *znode.Tree, session lease.ID, path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w, uncertain := d.watches[session]
	if w.waits || !uncertain {
		return
	}
	_, name := znode.Split(path)
	if w.unknown {
		w.waits = znode.IsQueueName(name) && isKnownName(name)
	} else {
		w.waits = znode.IsQueueName(name) && !strings.Contains(name, "__lock__")
	}
	d.watches[session] = w
	for k, m := range d.found {
		if m.uncertain != session {
			continue
		}
		lists := m.unseen != "" && path == "/"+k.lock
		if _, exists := t.Get(m.unseen); w.waits || lists && !exists {
			delete(d.found, k)
		} else if lists {
			m.unseen, m.first = "", 0
		}
	}
}

// Found returns the mismatches of the last five minutes. Call it about once a second. now is the reading of a monotonic
// clock, and not 0.
func (d *Detector) Found(now time.Duration) (list []notice.Mismatch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k, m := range d.found {
		if m.first == 0 {
			m.first = now
		}
		if m.again {
			m.again, m.last = false, now
		}
		switch {
		case now-m.last > keepFor:
			delete(d.found, k)
		case m.uncertain == 0, m.unseen == "" && now-m.first >= watchWithin:
			list = append(list, m.Mismatch)
		}
	}
	return list
}
