package lock_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A readWriteEntry is a contender in the model's queue.
type readWriteEntry struct {
	token         lock.Token
	session       lease.ID
	owner         string
	mode          lock.Mode
	zooKeeperPath string // the znode's path, if it belongs to a ZooKeeper client
}

// holdsByRule reports whether the contender holds the lock: the first one does, and so does a reader with
// only readers ahead.
func holdsByRule(entries []readWriteEntry, i int) bool {
	if i == 0 {
		return true
	}
	return !slices.ContainsFunc(entries[:i+1], func(p readWriteEntry) bool { return p.mode != lock.ModeRead })
}

// TestReadWriteLocksMatchModel makes random calls in all modes, among contenders of Curator and kazoo,
// and compares the queue with a list.
func TestReadWriteLocksMatchModel(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		name, made, last := fmt.Sprint("modes/", round), 0, lock.Token(0)
		var entries []readWriteEntry
		sessions := []lease.ID{session(t, m), session(t, m)}
		defer func() {
			for _, s := range sessions {
				m.Sessions.Close(patient(t), s, znode.Owner{})
			}
		}()
		checkToken := func(rt *rapid.T, got lock.Token) {
			if got <= last {
				rt.Fatalf("token %d after %d", got, last)
			}
			last = got
		}
		request := func(rt *rapid.T) lock.Request {
			made++
			return lock.Request{
				Name: name, Session: rapid.SampledFrom(sessions).Draw(rt, "session"), Owner: fmt.Sprint(made),
				Mode:   rapid.SampledFrom([]lock.Mode{lock.ModeRead, lock.ModeRead, lock.ModeWrite, lock.ModeExclusive}).Draw(rt, "mode"),
				Compat: rapid.SampledFrom([]lock.Compat{lock.CompatCurator, lock.CompatAll}).Draw(rt, "compat"),
			}
		}
		join := func(rt *rapid.T, h lock.Hold, r lock.Request) {
			checkToken(rt, h.Token)
			entries = append(entries, readWriteEntry{h.Token, r.Session, r.Owner, r.Mode, ""})
		}
		pick := func(rt *rapid.T) int { return rapid.IntRange(0, max(0, len(entries)-1)).Draw(rt, "entry") }
		rt.Repeat(map[string]func(*rapid.T){
			"try": func(rt *rapid.T) {
				r := request(rt)
				h, err := m.Locks.Acquire(patient(t), r, 0)
				if free := holdsByRule(append(slices.Clone(entries), readWriteEntry{mode: r.Mode}), len(entries)); !free {
					e, ok := errors.AsType[*lock.HeldError](err)
					if !ok || e.Holder.Token == 0 || e.Position != len(entries) {
						rt.Fatalf("acquire in mode %q without a wait: %+v, %v", r.Mode, h, err)
					}
					return
				}
				if err != nil || h.State != lock.Held || h.Mode != r.Mode || h.Position != 0 {
					rt.Fatalf("acquire of a free lock in mode %q: %+v, %v", r.Mode, h, err)
				}
				join(rt, h, r)
			},
			"enqueue": func(rt *rapid.T) {
				r := request(rt)
				h, err := m.Locks.Enqueue(patient(t), r)
				if err != nil {
					rt.Fatalf("enqueue: %v", err)
				}
				join(rt, h, r)
				if held := holdsByRule(entries, len(entries)-1); (h.State == lock.Held) != held || held != (h.Position == 0) || !held && h.Position != len(entries)-1 {
					rt.Fatalf("enqueue in mode %q as contender %d: %+v", r.Mode, len(entries), h)
				}
			},
			"ZooKeeper client": func(rt *rapid.T) {
				made++
				p := readWriteEntry{session: rapid.SampledFrom(sessions).Draw(rt, "session"), owner: "10.0.0.7", mode: lock.ModeRead}
				stem := rapid.SampledFrom([]string{"/_c_%036x-__READ__", "/%032x__rlock__", "/_c_%036x-__WRIT__", "/%032x__lock__"}).Draw(rt, "stem")
				switch stem[len(stem)-8:] {
				case "__WRIT__":
					p.mode = lock.ModeWrite
				case "__READ__", "_rlock__":
				default:
					p.mode = lock.ModeExclusive
				}
				created := createZooKeeperContender(t, m, p.session, "/"+name+fmt.Sprintf(stem, made))
				p.zooKeeperPath, p.token = created.Path, lock.Token(created.Stat.Czxid)
				checkToken(rt, p.token)
				entries = append(entries, p)
			},
			"release": func(rt *rapid.T) {
				if len(entries) == 0 {
					return
				}
				i := pick(rt)
				if entries[i].zooKeeperPath != "" {
					out, err := m.Store.Do(patient(t), &znode.Request{Session: entries[i].session, Ops: []znode.Op{{Kind: znode.OpDelete, Path: entries[i].zooKeeperPath, Version: -1}}})
					if err != nil || out.Code != znode.OK {
						rt.Fatalf("delete %q: %v, %v", entries[i].zooKeeperPath, out.Code, err)
					}
				} else if _, err := m.Locks.Release(patient(t), lock.Release{Name: name, Session: entries[i].session, Token: entries[i].token}); err != nil {
					rt.Fatalf("release: %v", err)
				}
				entries = slices.Delete(entries, i, i+1)
			},
			"downgrade": func(rt *rapid.T) {
				i := pick(rt)
				if len(entries) == 0 || entries[i].zooKeeperPath != "" {
					return
				}
				h, err := m.Locks.Downgrade(patient(t), name, entries[i].session, 0, entries[i].token)
				if entries[i].mode != lock.ModeWrite || !holdsByRule(entries, i) {
					if entries[i].mode != lock.ModeRead && !errors.As(err, new(*lease.InputError)) {
						rt.Fatalf("downgrade of %+v: %+v, %v", entries[i], h, err)
					}
					return
				}
				if err != nil || h.State != lock.Held || h.Mode != lock.ModeRead || h.Since.IsZero() || h.Owner != entries[i].owner {
					rt.Fatalf("downgrade: %+v, %v", h, err)
				}
				if h.Token != entries[i].token {
					rt.Fatalf("downgrade: token %d; want %d", h.Token, entries[i].token)
				}
				entries[i].mode = lock.ModeRead
				again, err := m.Locks.Downgrade(patient(t), name, entries[i].session, 0, h.Token)
				if err != nil || again.Token != h.Token || !again.Repeated {
					rt.Fatalf("downgrade again: %+v, %v; want %d", again, err, h.Token)
				}
			},
			"end of a session": func(rt *rapid.T) {
				i := rapid.IntRange(0, 1).Draw(rt, "which")
				if _, err := m.Sessions.Close(patient(t), sessions[i], znode.Owner{}); err != nil {
					rt.Fatal(err)
				}
				entries = slices.DeleteFunc(entries, func(p readWriteEntry) bool { return p.session == sessions[i] })
				sessions[i] = session(t, m)
			},
			"": func(rt *rapid.T) { // rapid calls this between the other functions
				q := queue(t, m, name)
				if q.Total != len(entries) {
					rt.Fatalf("%d in the queue; want %d", q.Total, len(entries))
				}
				for i, c := range q.Contenders {
					p, held := entries[i], holdsByRule(entries, i)
					if c.Token != p.token || c.Owner != p.owner || c.Mode != p.mode || (c.State == lock.Held) != held || held != (c.Position == 0) {
						rt.Fatalf("contender %d: %+v; want %+v, held %v", i, c, p, held)
					}
				}
			},
		})
	})
}
