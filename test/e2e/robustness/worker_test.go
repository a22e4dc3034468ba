//go:build linux

package robustness

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The TTLs of the workers' sessions. Some faults last longer.
const (
	workerTTL  = 5 * time.Second
	oneShotTTL = 2 * time.Second
)

// A session is a worker's session over REST or the SDK.
type session interface {
	// state returns the id, and whether the client may still rely on the session.
	state() (id string, alive bool)
	// acquire requests a hold. It returns no grant if the request is refused or the client gives up.
	acquire(ctx context.Context, r recipe) *grant
	barrier(name string) barrier
	participant(name, id string) participant
	Close(ctx context.Context) error
}

// workerSettings are the settings that all workers of a process share.
type workerSettings struct {
	Endpoints []string
	Files     memberhttp.Files
	Numbered  bool // the members know the field "attempt"
}

// A worker is a client that repeats a task in one session, and reports what the members answer. It opens a new
// session only after an error, so that a forgotten hold does not end with its session.
type worker struct {
	workerSettings
	name      string
	notify    func(event)
	stopped   func() bool
	disturbed func() bool // reports whether a fault is in effect, or has just ended

	rest *clustertest.Client // set by run
}

// An event is a message of a worker.
type event struct {
	Done      bool    `json:",omitempty"` // it has completed its task
	Belief    *belief `json:",omitempty"`
	Violation string  `json:",omitempty"`
	Unless    holdID  `json:",omitzero"` // a hold whose forced release explains Violation
}

func (w *worker) violation(format string, args ...any) {
	w.notify(event{Violation: fmt.Sprintf(format, args...)})
}

// An opener opens a worker's session. A task uses it, and returns an error if it needs a new one.
type (
	opener func(*worker, context.Context) (session, error)
	task   func(*worker, context.Context, session) error
)

// run repeats a task until the worker is stopped or ctx ends.
func (w *worker) run(ctx context.Context, open opener, do task) {
	client, err := memberhttp.NewClient(&http.Transport{}, w.Endpoints, w.Files)
	if err != nil {
		w.violation("%v", err)
		return
	}
	w.Endpoints = slices.Clone(w.Endpoints)
	rand.Shuffle(len(w.Endpoints), func(i, j int) { w.Endpoints[i], w.Endpoints[j] = w.Endpoints[j], w.Endpoints[i] })
	w.rest = clustertest.NewClient(clustertest.ClientOptions{Endpoints: w.Endpoints, HTTP: client, AttemptTimeout: 2 * time.Second})
	defer w.rest.Close()
	for !w.stopped() {
		if s, err := open(w, ctx); err == nil {
			w.useSession(ctx, s, do)
		}
		sleep(ctx, pauseAfterError)
	}
}

func (w *worker) useSession(ctx context.Context, s session, do task) {
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, workerTTL)
		defer cancel()
		_ = s.Close(ctx) // otherwise, it expires
	}()
	for !w.stopped() {
		if _, alive := s.state(); !alive || do(w, ctx, s) != nil {
			return
		}
		sleep(ctx, rand.N(50*time.Millisecond))
	}
	sleep(ctx, longestDelay) // the last late attempts arrive
	w.checkNothingHeld(ctx, s)
}

// useRecipe is a task: it uses a random recipe.
func (w *worker) useRecipe(ctx context.Context, s session) error {
	w.use(ctx, s, recipes[rand.IntN(len(recipes))], upTo(100*time.Millisecond))
	return nil
}

// alternate returns the task of two workers that have a lock to themselves. So one of them waits when a fault begins,
// and gets the lock during the fault, while clients at the faulty member block the other locks.
func alternate(name string) task {
	r := recipe{names: []string{name}, units: capacity, route: "locks/" + name, acquire: "acquire", release: "release"}
	return func(w *worker, ctx context.Context, s session) error {
		w.use(ctx, s, r, 400*time.Millisecond)
		return nil
	}
}

// use requests a hold, keeps it for at least d, and releases it.
func (w *worker) use(ctx context.Context, s session, r recipe, d time.Duration) {
	calm := !w.disturbed()
	if g := s.acquire(ctx, r); g != nil {
		w.hold(ctx, r, g, d, g.repeated && calm && w.disturbed())
		w.checkStillHeld(ctx, s, r, g)
		_ = g.release(ctx) // an error means that the hold is lost
		w.notify(event{Done: true})
	}
	w.checkNothingHeld(ctx, s)
}

// hold keeps a hold, and reports the belief in it again and again, because the process may be killed. After a repeated
// request it often keeps the hold until the other attempts have arrived. With outlastFault, it keeps the hold until
// their member has returned from the current fault.
func (w *worker) hold(ctx context.Context, r recipe, g *grant, d time.Duration, outlastFault bool) {
	from := clock.Boot()
	until := from + d
	if g.repeated && oneIn(4) {
		until += upTo(longestDelay)
	}
	// Reading the clock before the check makes the belief true even if the process is paused in between.
	for now := from; g.held() && ctx.Err() == nil; now = clock.Boot() {
		for i, name := range r.names {
			w.notify(event{Belief: &belief{Client: w.name, Name: name, Token: g.tokens[i], Units: r.units, From: from, Until: now}})
		}
		if now >= until && (!outlastFault || !w.disturbed()) {
			return
		}
		sleep(ctx, max(5*time.Millisecond, (now-from)/10))
	}
}

// checkStillHeld checks that a hold has not ended while its session is alive.
func (w *worker) checkStillHeld(ctx context.Context, s session, r recipe, g *grant) {
	id, _ := s.state()
	holds, err := w.rest.SessionHolds(ctx, cmp.Or(g.oneShot, id))
	_, alive := s.state()
	if g.oneShot != "" {
		alive = g.held()
	}
	if !alive || err != nil && clustertest.ErrorCode(err) != "session_lost" {
		return
	}
	for i, name := range r.names {
		token := g.tokens[i]
		if !slices.ContainsFunc(holds, func(h clustertest.Hold) bool { return h.Name == name && h.Token == token && h.State == "held" }) {
			text := fmt.Sprintf("its hold of %s with token %d has ended without a release; the session has %v (%v)", name, token, holds, err)
			w.notify(event{Violation: text, Unless: holdID{name, token}})
		}
	}
}

// cleanupTimeout is how long an ended request may stay in a queue. It is much longer than any fault.
const cleanupTimeout = time.Minute

// checkNothingHeld checks that a session whose requests have all ended neither holds nor waits.
func (w *worker) checkNothingHeld(ctx context.Context, s session) {
	limited, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	id, _ := s.state()
	var holds []clustertest.Hold
	if !clustertest.PollEvery(limited, pauseAfterError, func() bool {
		holds, _ = w.rest.SessionHolds(ctx, id) // a session that has ended holds nothing
		return len(holds) == 0
	}) && ctx.Err() == nil {
		w.violation("%v after its requests were refused or released, its session still has %v", cleanupTimeout, holds)
	}
}
