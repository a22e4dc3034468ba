package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// An acquire with the application's own request_id cannot be undone when it fails, because the application may repeat it. It
// is abandoned one TTL after its last attempt, as it would expire at a member. See docs/adr/0047.

// sweepsPerTTL is how often in one TTL the sidecar looks for abandoned acquires.
const sweepsPerTTL = 10

// endVisit ends the visit of a request. unresolved says that the request may have left a contender behind.
func (run *appRun) endVisit(p *proxyRequest, unresolved bool) {
	failedID := ""
	if unresolved && p.undo == nil {
		failedID = p.text("request_id")
	}
	p.visit.end(failedID)
	if l := p.visit.ledger; len(p.visit.records) > 0 {
		l.sweeper.Do(func() { run.wg.Go(func() { run.undoAbandoned(l) }) })
	}
}

// beforeRead prevents or postpones the undo of contenders that a read may show, and waits for one that has begun. The application may check
// whether a failed acquire has taken effect, and then work.
func (s *sidecar) beforeRead(ctx context.Context, p *proxyRequest) error {
	run := s.currentAppRun()
	if p.method != get || p.route.shows == 0 || run == nil || run.holds.ledger.Load() == nil {
		return nil
	}
	undoing := run.holds.ledger.Load().noteRead(p.route.shows, strings.TrimSuffix(cmp.Or(p.names...), "/"))
	if len(undoing) == 0 {
		return nil
	}
	return run.holds.awaitReleases(ctx, undoing)
}

// undoAbandoned sweeps the ledger of a session, until that or the run ends.
func (run *appRun) undoAbandoned(l *ledger) {
	for clock.Sleep(run.ctx, l.session.TTL()/sweepsPerTTL) && l.session.Err() == nil {
		run.sweep(l)
	}
}

// sweep undoes the abandoned acquires, and removes the records of contenders that have ended.
func (run *appRun) sweep(l *ledger) {
	session := l.session.ID().String()
	for _, r := range l.abandoned() {
		if found := run.searchFor(r.contenderID, session); found.token == 0 {
			l.conclude(r, found)
		} else {
			run.undoContender(l, r, found)
		}
	}
	for _, r := range l.stale() {
		l.forgetIfGone(r, run.searchFor(r.contenderID, session))
	}
}

// A search is the result of a read of a contender's queue.
type search struct {
	began    time.Time
	token    int64 // 0: not found
	complete bool  // a member has listed the whole queue
	invalid  bool  // a member has rejected the name
}

func (id contenderID) path() string {
	if id.permits {
		return "/v1/semaphores/" + id.name
	}
	return "/v1/locks/" + id.name // also for a candidate
}

// searchFor reads the token of a contender. It misses one that is far back in a long queue, until that has moved up.
func (run *appRun) searchFor(id contenderID, session string) search {
	found := search{began: time.Now()}
	result := run.sidecar.exchange(run.ctx, newRead(readablePath(id.path()), "consistency=linearizable"))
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
		found.invalid = result.err == nil && result.resp.status == http.StatusBadRequest
		return found
	}
	listed := slices.Concat(queue.Holders, queue.Waiters)
	if len(queue.Holders) == 0 && queue.Holder.Token != 0 {
		listed = append(listed, queue.Holder)
	}
	found.complete = len(listed) >= cmp.Or(queue.Contenders, queue.Holding+queue.Waiting)
	for _, c := range listed {
		if c.Session == session && attempt.UUIDOf(c.Znode) == id.uuid {
			found.token = c.Token
		}
	}
	return found
}

// undoContender releases a contender in the background, if it is still abandoned. The release has the token beside the id, so
// that a late copy cannot end a later hold with that id. Other requests for the name wait until it is done.
func (run *appRun) undoContender(l *ledger, r *record, found search) {
	done := run.holds.beginRelease([]string{r.name})
	requestIDs := l.conclude(r, found)
	run.wg.Go(func() {
		defer done()
		for _, id := range requestIDs {
			run.sidecar.log.Warn("the application has given up a request without a release, so the sidecar undoes it", "name", r.name, "token", found.token)
			p := newUndo(r.path()+"/release", l.session.ID().String(), "request_id", id)
			p.add("token", found.token)
			run.releaseUntilDone(p, func() {})
		}
	})
}
