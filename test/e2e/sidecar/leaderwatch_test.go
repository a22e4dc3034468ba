//go:build linux

package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// An observation is a response of a sidecar that says that it leads.
type observation struct {
	by             *sidecar
	token          int64
	sent, received time.Time
}

// A leaderWatch constantly asks sidecars whether they lead.
type leaderWatch struct {
	mu           sync.Mutex
	observations []observation // in the order of their recording
	requests     int
}

const (
	pollers   = 2 // for each sidecar: one sends requests while the other waits for a response
	pollEvery = 5 * time.Millisecond
)

// startWatch watches sidecars until the test ends. It then fails the test if two have led at once.
func startWatch(t *testing.T, sidecars ...*sidecar) *leaderWatch {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	w := &leaderWatch{}
	var wg sync.WaitGroup
	for _, s := range sidecars {
		for range pollers {
			wg.Go(func() { w.poll(ctx, s) })
		}
	}
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		w.checkObservations(t)
	})
	return w
}

func (w *leaderWatch) poll(ctx context.Context, s *sidecar) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		var answer struct{ Token int64 }
		sent := time.Now()
		status, err := s.ask(ctx, http.MethodGet, "/leader", "", &answer)
		received := time.Now()
		w.mu.Lock()
		w.requests++
		if err == nil && status == http.StatusOK {
			w.observations = append(w.observations, observation{s, answer.Token, sent, received})
		}
		w.mu.Unlock()
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// checkObservations fails the test if two sidecars have led at once.
func (w *leaderWatch) checkObservations(t *testing.T) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	wrong, terms := conflicts(w.observations)
	for _, problem := range wrong {
		t.Error(problem)
	}
	t.Logf("%d requests, %d of them answered by a leader, %d terms", w.requests, len(w.observations), terms)
}

// conflicts finds responses with a token that is lower than one already received when the request was sent.
// Then two sidecars have led at once, or a token did not grow. It also finds tokens that two sidecars have
// used. terms is the number of tokens.
func conflicts(seen []observation) (wrong []string, terms int) {
	bySent, byReceived := slices.Clone(seen), slices.Clone(seen)
	slices.SortFunc(bySent, func(a, b observation) int { return a.sent.Compare(b.sent) })
	slices.SortFunc(byReceived, func(a, b observation) int { return a.received.Compare(b.received) })
	var highest observation
	owner, i := map[int64]*sidecar{}, 0
	for _, x := range bySent {
		for ; i < len(byReceived) && byReceived[i].received.Before(x.sent); i++ {
			if byReceived[i].token > highest.token {
				highest = byReceived[i]
			}
		}
		if x.token < highest.token {
			wrong = append(wrong, fmt.Sprintf("%s reports to lead with token %d, in answer to a request sent %v after %s had reported token %d", x.by.name, x.token, x.sent.Sub(highest.received), highest.by.name, highest.token))
		}
		if o := owner[x.token]; o != nil && o != x.by {
			wrong = append(wrong, fmt.Sprintf("%s and %s both lead with token %d", o.name, x.by.name, x.token))
		}
		owner[x.token] = x.by
	}
	return wrong, len(owner)
}

func TestConflictsFindsOverlappingLeaders(t *testing.T) {
	t.Parallel()
	a, b, zero := &sidecar{name: "a"}, &sidecar{name: "b"}, time.Now()
	at := func(by *sidecar, token int64, sent, received int) observation {
		return observation{by, token, zero.Add(time.Duration(sent)), zero.Add(time.Duration(received))}
	}
	for name, x := range map[string]struct {
		seen  []observation
		wrong int
	}{
		"one leader after the other":             {[]observation{at(a, 1, 0, 1), at(b, 2, 2, 3), at(b, 2, 4, 5), at(a, 3, 6, 7)}, 0},
		"a late response of an old leader":       {[]observation{at(b, 2, 2, 4), at(a, 1, 3, 9)}, 0},
		"two leaders at once":                    {[]observation{at(a, 1, 0, 1), at(b, 2, 2, 3), at(a, 1, 4, 5)}, 1},
		"two leaders, recorded in another order": {[]observation{at(a, 1, 4, 5), at(b, 2, 2, 3)}, 1},
		"a falling token":                        {[]observation{at(a, 2, 0, 1), at(a, 1, 2, 3)}, 1},
		"one token of two sidecars":              {[]observation{at(a, 1, 0, 1), at(b, 1, 2, 3)}, 1},
	} {
		if wrong, _ := conflicts(x.seen); len(wrong) != x.wrong {
			t.Errorf("%s: conflicts = %q; want %d", name, wrong, x.wrong)
		}
	}
}

// last returns the latest observation.
func (w *leaderWatch) last() (x observation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, y := range w.observations {
		if y.received.After(x.received) {
			x = y
		}
	}
	return x
}

// leader waits for a leader that was asked later than since, and returns the observation.
func (w *leaderWatch) leader(t *testing.T, since time.Time) (x observation) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "a sidecar leads", func() bool {
		x = w.last()
		return x.sent.After(since)
	})
	return x
}

// next waits until a sidecar leads with a higher token than before. It returns the first such observation and
// the time without a leader before it.
func (w *leaderWatch) next(t *testing.T, before observation) (first observation, gap time.Duration) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "a sidecar leads with a higher token", func() bool { return w.last().token > before.token })
	w.mu.Lock()
	defer w.mu.Unlock()
	until := before.received
	for _, x := range w.observations {
		switch {
		case x.token == before.token && x.received.After(until):
			until = x.received
		case x.token > before.token && (first.by == nil || x.received.Before(first.received)):
			first = x
		}
	}
	return first, first.received.Sub(until)
}

// longestGap returns the longest time without a leader after since.
func (w *leaderWatch) longestGap(since time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sorted := slices.Clone(w.observations)
	slices.SortFunc(sorted, func(a, b observation) int { return a.received.Compare(b.received) })
	last := since
	for _, x := range sorted {
		if x.received.After(since) {
			longest = max(longest, x.received.Sub(last))
			last = x.received
		}
	}
	return longest
}
