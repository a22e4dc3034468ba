package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/ledger"
)

// This file connects the package ledger to requests and members. It undoes failed acquires that have the application's own
// request_id; undo.go undoes the others.

// sweepsPerTTL is how often in one TTL the sidecar looks for abandoned acquires.
const sweepsPerTTL = 10

// A sessionLedger is the ledger of one session. Its callers may hold requestHolds.mu.
type sessionLedger struct {
	*ledger.Ledger
	session *sdk.Session

	// sweeper starts appRun.undoAbandoned after the first acquire that the ledger records.
	sweeper sync.Once
}

func newLedger(session *sdk.Session, maxHolds int, log *slog.Logger) *sessionLedger {
	return &sessionLedger{Ledger: ledger.New(session.TTL, maxHolds, log), session: session}
}

// sharedUUID returns the UUID that members give the request's contenders, or "" if no other request can share them.
func (p *proxyRequest) sharedUUID() string {
	switch {
	case !p.route.effect.joinsQueue():
	case p.isTrue("reentrant"):
		return attempt.ReentrantUUID(p.session, p.text("owner"))
	case p.undo == nil:
		return attempt.UUIDFor(p.text("request_id"))
	}
	return ""
}

// beginInLedger sets p.inLedger. Call end after the response; unresolved says that p may have left a contender behind.
func (run *appRun) beginInLedger(l *sessionLedger, p *proxyRequest) (end func(unresolved bool)) {
	uuid := p.sharedUUID()
	p.inLedger = l.Begin(ledger.Fields{
		Names: p.names, UUID: uuid, Permits: p.route.kind == Semaphore, Reentrant: p.isTrue("reentrant"),
		MaxHold: p.maxHold, NamesSession: p.namesSession,
	})
	return func(unresolved bool) {
		failedID := ""
		if unresolved && p.undo == nil {
			failedID = p.text("request_id")
		}
		p.inLedger.End(failedID)
		if uuid != "" {
			l.sweeper.Do(func() { run.wg.Go(func() { run.undoAbandoned(l) }) })
		}
	}
}

// deliverInLedger records that the application gets the response to p. It fails if that may return a contender that is being undone.
func (p *proxyRequest) deliverInLedger(reports []holdReport) error {
	contenders := make([]ledger.Report, len(reports))
	for i, r := range reports {
		contenders[i] = ledger.Report{Contender: r.contender(), Token: r.Token, Unidentified: r.Ticket == ""}
	}
	if !p.inLedger.Deliver(contenders) {
		return errEarlierRequest
	}
	return nil
}

// beforeRead prevents or postpones the undo of contenders that a read may show, and waits for one that has begun. The application may check
// whether a failed acquire has taken effect, and then work.
func (s *sidecar) beforeRead(ctx context.Context, p *proxyRequest) error {
	run := s.currentAppRun()
	if p.method != get || p.route.shows == 0 || run == nil || run.holds.ledger.Load() == nil {
		return nil
	}
	l, subject := run.holds.ledger.Load(), strings.TrimSuffix(cmp.Or(p.names...), "/")
	undoing := l.NoteRead(subject, p.route.shows&showsQueue != 0, p.route.shows&showsPermits != 0)
	if p.route.shows == showsSession && subject == l.session.ID().String() {
		undoing = l.NoteSessionRead()
	}
	if len(undoing) == 0 {
		return nil
	}
	return run.holds.awaitReleases(ctx, undoing)
}

// undoAbandoned sweeps the ledger of a session, until that or the run ends.
func (run *appRun) undoAbandoned(l *sessionLedger) {
	for clock.Sleep(run.ctx, l.session.TTL()/sweepsPerTTL) && l.session.Err() == nil {
		run.sweep(l)
	}
}

// sweep undoes the abandoned acquires, and removes the records of contenders that have ended.
func (run *appRun) sweep(l *sessionLedger) {
	session := l.session.ID().String()
	for _, r := range l.Abandoned() {
		if found := run.searchFor(r.Contender, session); found.Token == 0 {
			l.Conclude(r, found)
		} else {
			run.undoContender(l, r, found)
		}
	}
	for _, r := range l.Stale() {
		l.ForgetIfGone(r, run.searchFor(r.Contender, session))
	}
}

// queuePath returns the path of the lock or semaphore with that name.
func queuePath(name string, permits bool) string {
	if permits {
		return "/v1/semaphores/" + name
	}
	return "/v1/locks/" + name // also for a candidate
}

// searchFor reads the token of a contender. It misses one that is far back in a long queue, until that has moved up.
func (run *appRun) searchFor(id ledger.Contender, session string) ledger.Search {
	found := ledger.Search{Began: time.Now()}
	result := run.sidecar.upstream.exchange(run.ctx, newRead(readablePath(queuePath(id.Name, id.Permits)), "consistency=linearizable"))
	type contender struct {
		Session, Znode string
		Token          int64
	}
	var queue struct {
		Holder                       contender
		Holders, Waiters             []contender
		Contenders, Holding, Waiting int // a lock has the first and the last, a semaphore the last two
	}
	if !result.succeeded() || json.Unmarshal(result.resp.body, &queue) != nil {
		found.Invalid = result.err == nil && result.resp.status == http.StatusBadRequest
		return found
	}
	listed := slices.Concat(queue.Holders, queue.Waiters)
	if len(queue.Holders) == 0 && queue.Holder.Token != 0 {
		listed = append(listed, queue.Holder)
	}
	found.Complete = len(listed) >= cmp.Or(queue.Contenders, queue.Holding+queue.Waiting)
	for _, c := range listed {
		if c.Session == session && attempt.UUIDOf(c.Znode) == id.UUID {
			found.Token = c.Token
		}
	}
	return found
}

// undoContender releases a contender in the background, if it is still abandoned. The release has the token beside the id, so
// that a late copy cannot end a later hold with that id. Other requests for the name wait until it is done.
func (run *appRun) undoContender(l *sessionLedger, r *ledger.Record, found ledger.Search) {
	done := run.holds.beginRelease([]string{r.Name})
	requestIDs := l.Conclude(r, found)
	run.wg.Go(func() {
		defer done()
		for _, id := range requestIDs {
			run.sidecar.log.Warn("the application has given up a request without a release, so the sidecar undoes it", "name", r.Name, "token", found.Token)
			p := newUndo(queuePath(r.Name, r.Permits)+"/release", l.session.ID().String(), "request_id", id)
			p.add("token", found.Token)
			run.releaseUntilDone(p, func() {})
		}
	})
}
