package sidecar

import (
	"context"
	"maps"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// The sidecar watches a new hold without asking whether it still exists. The stream reports each loss, but none of the
// application's own releases. So the sidecar itself notes the releases that overlap a request. See docs/adr/0051.

// A pendingGrant is one name of a running request whose answer may return a hold. requestHolds.mu guards its fields.
type pendingGrant struct {
	request    *proxyRequest
	overlapped bool        // a release of the name has been running at some time since the request began
	adopting   *holdReport // the hold whose watch is starting; nil: none
	ended      bool        // that hold has ended meanwhile
}

// expectGrant records a request before it is sent. Call done after approveGrant has seen the response.
func (h *requestHolds) expectGrant(p *proxyRequest) (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range p.names {
		h.pending[name] = append(h.pending[name], &pendingGrant{request: p, overlapped: len(h.releasesLocked(name)) > 0})
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, name := range p.names {
			h.pending[name] = slices.DeleteFunc(h.pending[name], func(g *pendingGrant) bool { return g.request == p })
			if len(h.pending[name]) == 0 {
				delete(h.pending, name)
			}
		}
	}
}

// beginAdoption records that the watch of a hold in the answer to p is starting. sent is for [sdk.WithNewGrant]. It is zero
// if the leader must confirm the hold.
func (h *requestHolds) beginAdoption(p *proxyRequest, r *holdReport) (g *pendingGrant, sent restframe.Epoch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.pending[r.Name], func(g *pendingGrant) bool { return g.request == p })
	if i < 0 { // the route is unknown, and so are its names
		return &pendingGrant{}, restframe.Epoch{}
	}
	g = h.pending[r.Name][i]
	g.adopting = r
	isNew := p.route.effect.joinsQueue() && !r.Repeated && r.Count <= 1 // an older hold may have been released before the request
	// A member may take another program's resignation for the application's own, if the candidate has only a value.
	unmarked := p.route.kind == Election && p.text("owner") == ""
	if !isNew || g.overlapped || unmarked {
		return g, restframe.Epoch{}
	}
	return g, r.epoch
}

// endAdoptionsLocked records the end of the matching holds of a name, if their watches are starting.
func (h *requestHolds) endAdoptionsLocked(name string, matches func(*holdReport) bool) {
	for _, g := range h.pending[name] {
		g.ended = g.ended || g.adopting != nil && matches(g.adopting)
	}
}

// beginRelease records a request that may end holds of these names. Call done after noteRelease has seen the response.
func (h *requestHolds) beginRelease(names []string) (done func()) {
	finished := make(chan struct{})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releases[finished] = names
	for _, name := range names {
		for _, g := range h.pending[name] {
			g.overlapped = true
		}
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.releases, finished)
		close(finished)
	}
}

func (h *requestHolds) numReleases() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.releases)
}

// releasingNames returns the names of all running releases.
func (h *requestHolds) releasingNames() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Concat(slices.Collect(maps.Values(h.releases))...)
}

// awaitReleases waits for the requests that beginRelease has recorded so far for one of the names, for up to --retry-timeout.
func (h *requestHolds) awaitReleases(ctx context.Context, names []string) error {
	h.mu.Lock()
	running := h.releasesLocked(names...)
	h.mu.Unlock()
	return h.sidecar.await(ctx, running...)
}

// releasesLocked returns the channels of the running releases that have one of the names.
func (h *requestHolds) releasesLocked(names ...string) (running []<-chan struct{}) {
	for finished, released := range h.releases {
		if slices.ContainsFunc(released, func(name string) bool { return slices.Contains(names, name) }) {
			running = append(running, finished)
		}
	}
	return running
}
