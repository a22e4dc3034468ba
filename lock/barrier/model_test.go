package barrier_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A modelParticipant is a participant in the model.
type modelParticipant struct {
	id      string
	session lease.ID
	done    chan enterResult // receives the result while Enter waits; nil: it has entered
}

// TestBarriersMatchModel makes random calls at three members and compares the results with a list of
// participants and two flags.
func TestBarriersMatchModel(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	run := 0
	rapid.Check(t, func(r *rapid.T) {
		run++
		ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
		defer cancel()
		name, created := fmt.Sprintf("model/%d", run), 0
		count := rapid.IntRange(1, 3).Draw(r, "count")
		var present []modelParticipant
		open, closed := false, false
		member := func() *membertest.Member { return rapid.SampledFrom(members).Draw(r, "member") }
		awaitEntry := func(p *modelParticipant) {
			select {
			case e := <-p.done:
				if e.err != nil || !e.state.Open || e.state.ID != p.id {
					r.Fatalf("Enter of %s: %+v", p.id, e)
				}
				p.done = nil
			case <-ctx.Done():
				r.Fatalf("Enter of %s still waits at an open barrier", p.id)
			}
		}
		removeAny := func() modelParticipant {
			i := rapid.IntRange(0, len(present)-1).Draw(r, "participant")
			p := present[i]
			present = slices.Delete(present, i, i+1)
			return p
		}
		closeSession := func(p modelParticipant) {
			if _, err := member().Sessions.Close(ctx, p.session, znode.Owner{}); err != nil {
				r.Fatal(err)
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"enter": func(*rapid.T) {
				if len(present) > 5 {
					r.Skip()
				}
				if len(present) == 0 {
					open = false // a "ready" that is left from the last round is deleted
				}
				m := member()
				s, err := m.Sessions.Open(ctx, lease.Options{TTL: time.Minute})
				if err != nil {
					r.Fatal(err)
				}
				created++
				p := modelParticipant{id: fmt.Sprintf("p%d-%d", rapid.IntRange(0, 9).Draw(r, "rank"), created), session: s.Session.ID, done: make(chan enterResult, 1)}
				waits := make(chan struct{})
				go func() {
					state, err := m.Barriers.Enter(ctx, barrier.Entry{Name: name, ID: p.id, Session: p.session, Count: count, OnWait: func() { close(waits) }}, forever)
					p.done <- enterResult{state, err}
				}()
				present = append(present, p)
				if open = open || len(present) >= count; open {
					for i := range present {
						if present[i].done != nil {
							awaitEntry(&present[i])
						}
					}
					return
				}
				select {
				case <-waits:
				case e := <-p.done:
					r.Fatalf("with %d of %d participants, Enter of %s returned %+v", len(present), count, p.id, e)
				}
			},
			"try": func(*rapid.T) {
				if open || len(present)+1 >= count {
					r.Skip()
				}
				_, err := member().Barriers.Enter(ctx, barrier.Entry{Name: name, Count: count}, 0)
				if e, ok := errors.AsType[*barrier.ClosedError](err); !ok || e.Participants != len(present)+1 {
					r.Fatalf("with %d of %d participants, Enter without a wait returned %v", len(present), count, err)
				}
			},
			"leave": func(*rapid.T) {
				if len(present) == 0 || !open {
					r.Skip()
				}
				p := removeAny()
				state, err := member().Barriers.Leave(ctx, barrier.Exit{Name: name, ID: p.id, Session: p.session}, 0)
				if err != nil || state.Participants != len(present) {
					r.Fatalf("Leave with %d others: %+v, %v", len(present), state, err)
				}
				if len(present) == 0 {
					open = false
				}
				closeSession(p)
			},
			"die": func(*rapid.T) {
				if len(present) == 0 {
					r.Skip()
				}
				p := removeAny()
				closeSession(p)
				if p.done == nil {
					return
				}
				select {
				case e := <-p.done:
					if !errors.Is(e.err, lease.ErrLost) {
						r.Fatalf("Enter after its session has ended: %+v", e)
					}
				case <-ctx.Done():
					r.Fatal("Enter still waits after its session has ended")
				}
			},
			"look": func(*rapid.T) {
				d, err := member().Barriers.DoubleBarrier(ctx, name, 100, lock.Read{Linearizable: true})
				if err != nil || d.Total != len(present) || d.Open != open {
					r.Fatalf("DoubleBarrier = %+v, %v; want %d participants, open: %v", d, err, len(present), open)
				}
			},
			"set": func(*rapid.T) {
				s, err := member().Barriers.Set(ctx, name+"-gate", "", "")
				if err != nil || s.Repeated != closed {
					r.Fatalf("Set = %+v, %v; want Repeated = %v", s, err, closed)
				}
				closed = true
			},
			"remove": func(*rapid.T) {
				s, err := member().Barriers.Remove(ctx, name+"-gate")
				if err != nil || s.Repeated == closed {
					r.Fatalf("Remove = %+v, %v; want Repeated = %v", s, err, !closed)
				}
				closed = false
			},
			"wait": func(*rapid.T) {
				_, err := member().Barriers.Wait(ctx, name+"-gate", 0, nil)
				if errors.Is(err, barrier.ErrClosed) != closed || err != nil && !closed {
					r.Fatalf("Wait = %v; the barrier is closed: %v", err, closed)
				}
			},
		})
		for _, p := range present {
			closeSession(p)
			if p.done != nil {
				<-p.done
			}
		}
	})
}
