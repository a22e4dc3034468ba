package ledger

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const (
	testTTL = 15 * time.Second
	token   = 7
)

func newLedger() *Ledger {
	return New(func() time.Duration { return testTTL }, 1024, slog.New(slog.DiscardHandler))
}

func acquireOf(names ...string) Fields { return Fields{Names: names, UUID: "uuid"} }

func grantOf(name string) []Report {
	return []Report{{Contender: Contender{Name: name, UUID: "uuid"}, Token: token}}
}

// A step is an event after a failed acquire of the lock a.
type step func(*Ledger)

func wait(d time.Duration) step { return func(*Ledger) { time.Sleep(d) } }

func read(name string, queue, permits bool) step {
	return func(l *Ledger) { l.NoteRead(name, queue, permits) }
}

func respond(reports []Report) step {
	return func(l *Ledger) {
		req := l.Begin(Fields{Names: []string{reports[0].Name}})
		req.Deliver(reports)
		req.End("")
	}
}

func TestWhichFailedAcquireIsUndone(t *testing.T) {
	plain, both, limited, inSession := acquireOf("a"), acquireOf("a", "b"), acquireOf("a"), acquireOf("a")
	limited.MaxHold, inSession.NamesSession = time.Minute, true
	expire := wait(testTTL + time.Millisecond)
	retry := func(l *Ledger) { l.Begin(plain).End("mine") }
	end := func(token int64) step { return func(l *Ledger) { l.NoteEnd("a", token) } }
	proclaim := func(token int64) step { return respond([]Report{{Contender{Name: "a"}, token, true}}) }
	for _, tt := range []struct {
		name    string
		acquire Fields
		steps   []step
		undone  bool
	}{
		{"a TTL has passed", plain, []step{expire}, true},
		{"the TTL has not passed", plain, []step{wait(testTTL)}, false},
		{"a retry restarts the time", plain, []step{expire, retry, wait(testTTL)}, false},
		{"two attempts need one undo", plain, []step{retry, expire}, true},
		{"a retry is running", plain, []step{func(l *Ledger) { l.Begin(plain) }, expire}, false},
		{"it may be retried at a member", inSession, []step{retry, expire}, false},
		{"a response has returned it", plain, []step{respond(grantOf("a")), expire}, false},
		{"the returned hold has ended", plain, []step{respond(grantOf("a")), end(token), expire}, true},
		{"another hold has ended", plain, []step{respond(grantOf("a")), end(token - 1), expire}, false},
		{"a proclaim has returned its token", plain, []step{proclaim(token), expire}, false},
		{"a proclaim has returned another token", plain, []step{proclaim(token - 1), expire}, true},
		{"its queue was read", plain, []step{read("a", true, false), expire}, false},
		{"its session was read", plain, []step{func(l *Ledger) { l.NoteSessionRead() }, expire}, false},
		{"another queue was read", plain, []step{read("b", true, false), expire}, true},
		{"a semaphore of its name was read", plain, []step{read("a", false, true), expire}, true},
		{"its other lock was read", both, []step{read("b", true, false), expire}, false},
		{"a response has returned its other lock", both, []step{respond(grantOf("b")), expire}, false},
		{"it has a max_hold and was not read", limited, []step{expire}, true},
		{"it was read and its max_hold runs", limited, []step{read("a", true, false), expire}, false},
		{"it was read and its max_hold has passed", limited, []step{read("a", true, false), wait(time.Minute)}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLedger()
				l.Begin(tt.acquire).End("mine")
				for _, take := range tt.steps {
					take(l)
				}
				var got, want []string
				for _, r := range l.Abandoned() {
					got = append(got, l.Conclude(r, Search{Began: time.Now(), Token: token})...)
				}
				if tt.undone {
					want = []string{"mine"}
				}
				if !slices.Equal(got, want) {
					t.Errorf("the ledger undoes %q; want %q", got, want)
				}
			})
		})
	}
}

func TestRecordStaysUntilASearchProvesItsEnd(t *testing.T) {
	for found, want := range map[Search]int{{}: 1, {Token: token, Complete: true}: 1, {Complete: true}: 0, {Invalid: true}: 0} {
		l := newLedger()
		acquire := l.Begin(acquireOf("a"))
		acquire.End("mine")
		found.Began = time.Now().Add(time.Hour)
		if l.Conclude(acquire.records[0], found); l.size != want {
			t.Errorf("after %+v, the ledger has %d records; want %d", found, l.size, want)
		}
	}
}

// The answer to a keepalive is on its way while the sidecar searches for an abandoned hold.
func TestHoldIsEitherDeliveredOrUndone(t *testing.T) {
	l := newLedger()
	for _, answerIsFirst := range []bool{true, false} {
		name := fmt.Sprint(answerIsFirst)
		acquire := l.Begin(acquireOf(name))
		acquire.End("mine")
		r, later := acquire.records[0], time.Now().Add(time.Hour)
		keepAlive := l.Begin(Fields{Names: []string{name}})
		if answerIsFirst && !keepAlive.Deliver(grantOf(name)) {
			t.Fatal("the first answer is refused")
		}
		undone := l.Conclude(r, Search{Began: later, Token: token}) != nil
		if delivered := keepAlive.Deliver(grantOf(name)); delivered != answerIsFirst || undone == delivered {
			t.Errorf("the answer is first: %t; delivered: %t; undone: %t", answerIsFirst, delivered, undone)
		}
		keepAlive.End("")
		l.NoteEnd(name, token)
		l.Conclude(r, Search{Began: later, Complete: true})
	}
	if l.size != 0 || len(l.records) != 0 || len(l.running) != 0 {
		t.Errorf("the ledger still has %d records, %v, and the requests %v", l.size, l.records, l.running)
	}
}

func TestFullLedgerUndoesNothing(t *testing.T) {
	l := newLedger()
	first := l.Begin(acquireOf("a"))
	first.End("mine")
	l.size = maxRecords
	l.Begin(acquireOf("a"))
	if l.Conclude(first.records[0], Search{Began: time.Now().Add(time.Hour), Token: token}) != nil || !l.MayBeReentrant("b") {
		t.Error("the ledger relies on its records, although it has missed a request")
	}
}

func TestLedgerForgetsContendersWhoseEndItHasMissed(t *testing.T) {
	l, tokens := newLedger(), map[string]int64{"held": token, "released": 0, "failed": 0}
	for name := range tokens {
		acquire := l.Begin(Fields{Names: []string{name}, UUID: "uuid", NamesSession: true})
		if name != "failed" {
			acquire.Deliver(grantOf(name))
		}
		acquire.End("mine")
		acquire.records[0].lastEnd = time.Now().Add(-time.Hour)
	}
	if due := l.Stale(); due != nil {
		t.Errorf("a ledger with few records checks %d of them", len(due))
	}
	l.maxHolds = 1
	for _, r := range l.Stale() {
		l.ForgetIfGone(r, Search{Began: time.Now(), Token: tokens[r.Name], Complete: true})
	}
	if l.size != 1 || l.records["held"] == nil {
		t.Errorf("the ledger has %v; want only the hold", l.records)
	}
}

// The application gets a new hold with the same id while a search is on its way. The search's empty result is about the
// former hold. If it removed the record, a failed retry would make the sidecar undo a hold that is in use.
func TestLateSearchDoesNotForgetANewerHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger()
		l.maxHolds = 0 // so that it checks each record
		acquire := func(token int64) {
			req := l.Begin(acquireOf("a"))
			req.Deliver([]Report{{Contender: Contender{Name: "a", UUID: "uuid"}, Token: token}})
			req.End("")
		}
		acquire(token)
		time.Sleep(2 * testTTL)
		stale := l.Stale()
		if len(stale) != 1 {
			t.Fatalf("%d records are stale; want 1", len(stale))
		}
		empty := Search{Began: time.Now(), Complete: true}
		time.Sleep(time.Millisecond)
		acquire(token + 1)
		l.ForgetIfGone(stale[0], empty)

		l.Begin(acquireOf("a")).End("mine")
		time.Sleep(2 * testTTL)
		if len(l.Abandoned()) > 0 {
			t.Error("a hold that the application has received is due to be undone")
		}
	})
}
