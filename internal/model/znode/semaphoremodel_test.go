package znode

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// A semaphoreModel is a semaphore as its users see it.
type semaphoreModel struct {
	limit int
	queue []permitEntry
	holds []permitEntry
}

// A permitEntry waits for N permits or has them. The leader grants none to the entry of a Curator client,
// which blocks the queue until the client leaves it.
type permitEntry struct {
	ID      string
	Session SessionID
	N       int
	Curator bool
}

func (m *semaphoreModel) inUse() (n int) {
	for _, h := range m.holds {
		n += h.N
	}
	return n
}

// grant grants permits until the first waiter has to wait.
func (m *semaphoreModel) grant() {
	for len(m.queue) > 0 && !m.queue[0].Curator && m.inUse()+m.queue[0].N <= m.limit {
		m.holds, m.queue = append(m.holds, m.queue[0]), m.queue[1:]
	}
}

func (m *semaphoreModel) end(id SessionID) {
	gone := func(p permitEntry) bool { return p.Session == id }
	m.queue, m.holds = slices.DeleteFunc(m.queue, gone), slices.DeleteFunc(m.holds, gone)
}

// The test acquires and releases permits, changes the limit, ends sessions, and acts as a Curator
// client. Each batch builds on a previous one that the tree may not show yet.
func TestSemaphoreMatchesModel(t *testing.T) { rapid.Check(t, semaphoreMatchesModel) }

func FuzzPermits(f *testing.F) {
	f.Add([]byte("a seed"))
	f.Fuzz(rapid.MakeFuzz(semaphoreMatchesModel))
}

func semaphoreMatchesModel(t *rapid.T) {
	r := &pipelinedReplica{replica: newReplica()}
	r.previous = NewBatch(r.tree)
	m := &semaphoreModel{limit: rapid.IntRange(1, 4).Draw(t, "limit")}
	do := func(by SessionID, op Op) Code { return r.evaluate(&Request{Session: by, Ops: []Op{op}}) }
	open := func(id SessionID) { do(0, Op{Kind: OpOpenSession, Session: Session{ID: id}}) }
	for id := range SessionID(3) {
		open(id + 1)
	}
	do(0, setLimit(int32(m.limit)))
	ids := 0
	for range rapid.IntRange(1, 60).Draw(t, "steps") {
		if rapid.IntRange(0, 3).Draw(t, "show") == 0 {
			r.applyPrevious(t)
		}
		by := SessionID(rapid.IntRange(1, 3).Draw(t, "session"))
		switch rapid.SampledFrom([]string{"acquire", "acquire", "acquire", "try", "release", "release", "leave", "limit", "curator", "end", "delete", "commit"}).Draw(t, "action") {
		case "acquire":
			ids++
			p := permitEntry{ID: idOf(ids), Session: by, N: rapid.IntRange(1, 4).Draw(t, "n")}
			if code := do(by, permits(p.ID, int32(p.N), 0)); code != OK != (p.N > m.limit) {
				t.Fatalf("acquire %d of %d permits: %v", p.N, m.limit, code)
			}
			if p.N <= m.limit {
				m.queue = append(m.queue, p)
			}
		case "try":
			ids++
			p := permitEntry{ID: idOf(ids), Session: by, N: rapid.IntRange(1, 2).Draw(t, "n")}
			free := len(m.queue) == 0 && m.inUse()+p.N <= m.limit
			if code := do(by, tryPermits(p.ID, int32(p.N), 0)); (code == OK) != free {
				t.Fatalf("try-acquire %d permits with %+v: %v", p.N, m, code)
			}
			if free {
				m.holds = append(m.holds, p)
			}
		case "release":
			if len(m.holds) == 0 {
				continue
			}
			i := rapid.IntRange(0, len(m.holds)-1).Draw(t, "hold")
			h := m.holds[i]
			if code := do(h.Session, releasePermits(h.ID)); code != OK {
				t.Fatalf("release of %+v: %v", h, code)
			}
			m.holds = slices.Delete(m.holds, i, i+1)
		case "leave":
			if len(m.queue) == 0 {
				continue
			}
			i := rapid.IntRange(0, len(m.queue)-1).Draw(t, "position")
			p := m.queue[i]
			op := releasePermits(p.ID)
			if p.Curator {
				op = remove("/s/locks/" + r.findName(t, "/s/locks", p.ID))
			}
			if code := do(p.Session, op); code != OK {
				t.Fatalf("leave the queue as %+v: %v", p, code)
			}
			m.queue = slices.Delete(m.queue, i, i+1)
		case "limit":
			m.limit = rapid.IntRange(1, 5).Draw(t, "limit")
			op := setLimit(int32(m.limit))
			if rapid.Bool().Draw(t, "shared count") {
				op = Op{Kind: OpSetData, Path: "/s/limit", Version: -1, Data: formatLimit(int32(m.limit))}
			}
			if code := do(0, op); code != OK {
				t.Fatalf("set limit: %v", code)
			}
		case "curator":
			ids++
			p := permitEntry{ID: idOf(ids), Session: by, Curator: true}
			if code := do(by, Op{Kind: OpCreate, Path: "/s/locks/_c_" + p.ID + "-lock-", ACL: OpenACL, Node: Ephemeral, Sequential: true, Parents: true}); code != OK {
				t.Fatalf("join the queue as a Curator client: %v", code)
			}
			m.queue = append(m.queue, p)
		case "end":
			if rapid.Bool().Draw(t, "overdue") {
				if r.batch.Expire(by, r.zxid+1, r.now) {
					r.zxid++
				}
			} else if code := do(by, Op{Kind: OpCloseSession}); code != OK {
				t.Fatalf("close: %v", code)
			}
			m.end(by)
			open(by)
		case "delete":
			if len(m.holds) == 0 {
				continue
			}
			i := rapid.IntRange(0, len(m.holds)-1).Draw(t, "hold")
			if code := do(0, remove("/s/leases/"+r.findName(t, "/s/leases", m.holds[i].ID))); code != OK {
				t.Fatalf("delete: %v", code)
			}
			m.holds = slices.Delete(m.holds, i, i+1)
		case "commit":
			r.commitLater(t)
			continue
		}
		r.grantDue()
		m.grant()
		r.compareWithModel(t, m)
	}
	r.commitLater(t)
	r.applyPrevious(t)
	r.compare(t)
	r.compareWithModel(t, m)
}

// findName returns the name of the first child of dir that has the id.
func (r *pipelinedReplica) findName(t *rapid.T, dir, id string) string {
	for _, n := range r.childNodes(dir) {
		if len(n.name()) > 3+idLength && n.name()[3:3+idLength] == id {
			return n.name()
		}
	}
	t.Fatalf("no znode with id %s in %s", id, dir)
	return ""
}

// childNodes returns the children of dir as the batch leaves them, in the order of their numbers.
func (r *pipelinedReplica) childNodes(dir string) (list []*batchNode) {
	paths := map[string]struct{}{}
	for path := range r.tree.nodes {
		paths[path] = struct{}{}
	}
	for _, b := range []*Batch{r.batch, r.previous} {
		for path := range b.nodes {
			paths[path] = struct{}{}
		}
	}
	for path := range paths {
		if parent, _ := Split(path); parent != dir {
			continue
		}
		if n := r.batch.find(path); n != nil {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b *batchNode) int {
		return int(queueKeyOf(a.name()).seq - queueKeyOf(b.name()).seq)
	})
	return list
}

// compareWithModel compares the permits in use and the queue with the model. It also checks that each
// acquire has its own token.
func (r *pipelinedReplica) compareWithModel(t *rapid.T, m *semaphoreModel) {
	t.Helper()
	held := map[string]int{}
	token := map[string]int64{}
	for _, n := range r.childNodes("/s/leases") {
		id, _ := PermitAcquireID(n.name())
		key := fmt.Sprint(id, " of ", n.Owner)
		if held[key]++; held[key] > 1 && token[key] != n.Czxid {
			t.Fatalf("%s has tokens %d and %d", key, token[key], n.Czxid)
		}
		token[key] = n.Czxid
	}
	tokens := map[int64]string{}
	for key, at := range token {
		if other, twice := tokens[at]; twice {
			t.Fatalf("%s and %s have the same token", key, other)
		}
		tokens[at] = key
	}
	want := map[string]int{}
	for _, h := range m.holds {
		want[fmt.Sprint(h.ID, " of ", h.Session)] = h.N
	}
	if diff := cmp.Diff(want, held); diff != "" {
		t.Fatalf("permits held (-want +got):\n%s", diff)
	}
	var queue []permitEntry
	for _, n := range r.childNodes("/s/locks") {
		p := permitEntry{ID: n.name()[3 : 3+idLength], Session: n.Owner, Curator: true}
		if _, count, ours := ParsePermitWaiter(n.name()); ours {
			p.N, p.Curator = int(count), false
		}
		queue = append(queue, p)
	}
	if !slices.Equal(m.queue, queue) {
		t.Fatalf("queue is %+v; want %+v", queue, m.queue)
	}
}
