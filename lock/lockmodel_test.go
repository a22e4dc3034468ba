package lock_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A queueEntry is a contender in the model's queue.
type queueEntry struct {
	hold    lock.Hold
	session lease.ID
	owner   string
	answer  chan error         // of a blocked Acquire; nil for a ticket or a hold
	cancel  context.CancelFunc // of the same Acquire

	repeated bool // another caller has repeated the request, so the contender stays when the first caller leaves
	kazoo    bool // it belongs to a kazoo client
	compat   lock.Compat
}

// kazooAliasPath returns the path of the second znode of a lock with CompatAll.
func kazooAliasPath(path string) string {
	dir, name := znode.Split(path)
	id, number, _ := strings.Cut(strings.TrimPrefix(name, "_c_"), "-lock-")
	n, _ := strconv.Atoi(number)
	return fmt.Sprintf("%s/k%s__lock__%010d", dir, strings.ReplaceAll(id, "-", ""), n+1)
}

// waitForModelLength waits until the queue has n contenders.
func waitForModelLength(rt *rapid.T, m *membertest.Member, name string, n int) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	end := time.After(quorumtest.WaitTimeout)
	for {
		q, err := m.Locks.Queue(context.Background(), name, 1, lock.Read{})
		if err == nil && q.Total == n {
			return
		}
		select {
		case <-tick.C:
		case <-end:
			rt.Fatalf("%d in the queue; want %d", q.Total, n)
		}
	}
}

// TestExclusiveLocksMatchModel makes random calls to one member, and compares each result and each queue
// with a list.
func TestExclusiveLocksMatchModel(t *testing.T) {
	m := membertest.StartOne(t)
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		name := fmt.Sprint("model/", round)
		var entries []queueEntry
		last := lock.Token(0)
		made := 0
		sessions := []lease.ID{session(t, m), session(t, m)}
		defer func() {
			for _, p := range entries {
				if p.cancel != nil {
					p.cancel()
					<-p.answer
				}
			}
			for _, s := range sessions {
				m.Sessions.Close(patient(t), s, znode.Owner{})
			}
		}()
		pick := func(rt *rapid.T) int { return rapid.IntRange(0, max(0, len(entries)-1)).Draw(rt, "entry") }
		request := func(rt *rapid.T) lock.Request {
			made++
			return lock.Request{Name: name, Session: rapid.SampledFrom(sessions).Draw(rt, "session"), Owner: fmt.Sprint(made), RequestID: fmt.Sprint(made), Compat: rapid.SampledFrom([]lock.Compat{lock.CompatCurator, lock.CompatAll}).Draw(rt, "compat")}
		}
		checkToken := func(rt *rapid.T, h lock.Hold) {
			if h.Token <= last {
				rt.Fatalf("token %d after %d", h.Token, last)
			}
			last = h.Token
		}
		drop := func(i int) {
			p := entries[i]
			entries = append(entries[:i:i], entries[i+1:]...)
			if p.answer != nil {
				<-p.answer
				p.cancel()
			}
		}

		remove := func(rt *rapid.T, p queueEntry, path string) {
			out, err := m.Store.Do(patient(t), &znode.Request{Ops: []znode.Op{{Kind: znode.OpDelete, Path: path, Version: -1}}})
			if err != nil || out.Code != znode.OK {
				rt.Fatalf("delete %q of %+v: %v, %v", path, p, out.Code, err)
			}
		}

		rt.Repeat(map[string]func(*rapid.T){
			"try": func(rt *rapid.T) {
				r := request(rt)
				h, err := m.Locks.Acquire(patient(t), r, 0)
				if len(entries) > 0 {
					e, ok := errors.AsType[*lock.HeldError](err)
					if !ok || e.Holder.Owner != entries[0].owner || e.Position != len(entries) {
						rt.Fatalf("acquire without a wait: %+v, %v; the queue has %d contenders", h, err, len(entries))
					}
					return
				}
				if err != nil || h.State != lock.Held {
					rt.Fatalf("acquire of a free lock: %+v, %v", h, err)
				}
				checkToken(rt, h)
				entries = append(entries, queueEntry{hold: h, session: r.Session, owner: r.Owner, compat: r.Compat})
			},
			"enqueue": func(rt *rapid.T) {
				r := request(rt)
				h, err := m.Locks.Enqueue(patient(t), r)
				if err != nil || h.Position != len(entries) || (h.State == lock.Held) != (len(entries) == 0) {
					rt.Fatalf("enqueue behind %d: %+v, %v", len(entries), h, err)
				}
				checkToken(rt, h)
				entries = append(entries, queueEntry{hold: h, session: r.Session, owner: r.Owner, compat: r.Compat})
			},
			"wait": func(rt *rapid.T) {
				if len(entries) == 0 {
					return
				}
				r := request(rt)
				ctx, cancel := context.WithCancel(t.Context())
				answer := make(chan error, 1)
				go func() {
					_, err := m.Locks.Acquire(ctx, r, forever)
					answer <- err
				}()
				waitForModelLength(rt, m, name, len(entries)+1)
				q := queue(t, m, name)
				c := q.Contenders[len(entries)]
				entries = append(entries, queueEntry{hold: lock.Hold{Name: name, Contender: c}, session: r.Session, owner: r.Owner, answer: answer, cancel: cancel, compat: r.Compat})
				last = max(last, c.Token)
			},
			"cancel": func(rt *rapid.T) { // cancel an Acquire that waits
				i := pick(rt)
				if len(entries) == 0 || entries[i].answer == nil || i == 0 {
					return
				}
				entries[i].cancel()
				if entries[i].repeated {
					<-entries[i].answer
					entries[i].answer, entries[i].cancel = nil, nil
					return
				}
				drop(i)
				waitForModelLength(rt, m, name, len(entries))
			},
			"repeat": func(rt *rapid.T) {
				if len(entries) == 0 {
					return
				}
				p := &entries[pick(rt)]
				if p.kazoo {
					return
				}
				p.repeated = true
				h, err := m.Locks.Enqueue(patient(t), lock.Request{Name: name, Session: p.session, RequestID: p.owner, Compat: p.compat})
				if err != nil || h.Token != p.hold.Token || !h.Repeated {
					rt.Fatalf("repeated enqueue: %+v, %v; want token %d", h, err, p.hold.Token)
				}
			},
			"release": func(rt *rapid.T) {
				if len(entries) == 0 {
					return
				}
				i := pick(rt)
				p := entries[i]
				if p.kazoo {
					remove(rt, p, p.hold.Znode)
					drop(i)
					return
				}
				if _, err := m.Locks.Release(patient(t), lock.Release{Name: name, Session: p.session, Token: p.hold.Token}); err != nil {
					rt.Fatalf("release: %v", err)
				}
				d, err := m.Locks.Release(patient(t), lock.Release{Name: name, Session: p.session, Token: p.hold.Token})
				if err != nil || !d.Repeated {
					rt.Fatalf("release again: %+v, %v", d, err)
				}
				drop(i)
			},
			"kazoo": func(rt *rapid.T) { // a client that does not know Lockkeeper's names
				made++
				owner, s := fmt.Sprint(made), rapid.SampledFrom(sessions).Draw(rt, "session")
				out, err := m.Store.Do(patient(t), &znode.Request{Session: s, Ops: []znode.Op{{
					Kind: znode.OpCreate, Path: fmt.Sprintf("/%s/%032x__lock__", name, made), Data: []byte(owner), ACL: znode.OpenACL,
					Node: znode.Ephemeral, Sequential: true, Parents: true,
				}}})
				if err != nil || out.Code != znode.OK {
					rt.Fatalf("kazoo's create: %v, %v", out.Code, err)
				}
				h := lock.Hold{Contender: lock.Contender{Token: lock.Token(out.Results[0].Stat.Czxid), Znode: out.Results[0].Path}}
				checkToken(rt, h)
				entries = append(entries, queueEntry{hold: h, session: s, owner: owner, kazoo: true})
			},
			"delete the second name": func(rt *rapid.T) { // the znode that CompatAll adds for kazoo
				i := pick(rt)
				if len(entries) == 0 || entries[i].compat != lock.CompatAll || entries[i].repeated {
					return
				}
				remove(rt, entries[i], kazooAliasPath(entries[i].hold.Znode))
				drop(i)
			},
			"force": func(rt *rapid.T) {
				d, err := m.Locks.Release(patient(t), lock.Release{Name: name, Force: true, Reason: "r"})
				if len(entries) == 0 {
					if !errors.Is(err, lock.ErrNotHeld) {
						rt.Fatalf("force: %v", err)
					}
					return
				}
				if err != nil || d.Token != entries[0].hold.Token {
					rt.Fatalf("force: %+v, %v; want %d", d, err, entries[0].hold.Token)
				}
				drop(0)
			},
			"expire": func(rt *rapid.T) { // a close has the same effect: the session ends with all its contenders
				i := rapid.IntRange(0, 1).Draw(rt, "which")
				if _, err := m.Sessions.Close(patient(t), sessions[i], znode.Owner{}); err != nil {
					rt.Fatal(err)
				}
				for j := len(entries) - 1; j >= 0; j-- {
					if entries[j].session == sessions[i] {
						drop(j)
					}
				}
				sessions[i] = session(t, m)
			},
			"": func(rt *rapid.T) { // rapid calls this between the other functions
				q := queue(t, m, name)
				if q.Total != len(entries) {
					rt.Fatalf("%d in the queue; want %d", q.Total, len(entries))
				}
				for i, c := range q.Contenders {
					if c.Owner != entries[i].owner || c.Token != entries[i].hold.Token {
						rt.Fatalf("contender %d: %+v; want owner %s", i, c, entries[i].owner)
					}
				}
				if len(entries) > 0 && entries[0].answer != nil { // the holder's Acquire must return
					select {
					case err := <-entries[0].answer:
						if err != nil {
							rt.Fatalf("Acquire of the holder: %v", err)
						}
					case <-time.After(quorumtest.WaitTimeout):
						rt.Fatal("Acquire of the holder did not return")
					}
					entries[0].cancel()
					entries[0].answer, entries[0].cancel = nil, nil
				}
			},
		})
	})
	m.Store.View(func(tree *znode.Tree, _ int64) {
		if n := tree.EphemeralCount(); n != 0 {
			t.Errorf("%d znodes are left", n)
		}
	})
}
