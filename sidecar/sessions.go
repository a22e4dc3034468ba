package sidecar

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// maxFormerSessions is the number of former sessions that the sidecar remembers. An older one has long expired.
const maxFormerSessions = 4096

// A sessionHistory distinguishes the sidecar's sessions from the application's own. The cluster may still have a session
// that the sidecar has given up: after an outage, each session gets a whole TTL again.
type sessionHistory struct {
	mu     sync.Mutex
	latest *sdk.Session
	former []string        // ids, oldest first
	others map[string]bool // ids that checkNotInherited has found to be of other clients
}

// add records a new session. All earlier ones have ended.
func (h *sessionHistory) add(s *sdk.Session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.latest != nil {
		h.former = append(h.former[max(0, len(h.former)+1-maxFormerSessions):], h.latest.ID().String())
	}
	h.latest = s
}

// find returns the sidecar's live session if it has this id, and errSessionLost for a session that the sidecar no longer
// renews. For any other id, both results are nil.
func (h *sessionHistory) find(id string) (*sdk.Session, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	isLatest := h.latest != nil && h.latest.ID().String() == id
	switch {
	case isLatest && h.latest.Err() == nil:
		return h.latest, nil
	case isLatest, slices.Contains(h.former, id):
		return nil, errSessionLost
	}
	return nil, nil
}

func (h *sessionHistory) isOther(id string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.others[id]
}

func (h *sessionHistory) addOther(id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.others == nil || len(h.others) >= maxFormerSessions {
		h.others = map[string]bool{}
	}
	h.others[id] = true
}

// identity names this sidecar in the records of its sessions. A restart keeps it, and no other running sidecar has it.
func (s *sidecar) identity() string {
	host, _ := os.Hostname() // the address alone then decides
	sum := sha256.Sum256([]byte(host + " " + s.cfg.Listen))
	return fmt.Sprintf("sidecar/%x", sum[:6])
}

// checkNotInherited returns errSessionLost if a session is one that the sidecar had before its restart. The cluster keeps
// such a session for a TTL after a crash, but no process renews or watches it.
func (s *sidecar) checkNotInherited(ctx context.Context, id string) error {
	if id == "" || s.sessions.isOther(id) {
		return nil
	}
	result := s.exchange(ctx, newSessionRead(id))
	if result.isUnsettled() {
		return &uncertainError{fmt.Errorf("read the session %s: %w", id, result.failure())}
	}
	var session struct{ Client string }
	_ = json.Unmarshal(result.resp.body, &session) // a session that the account cannot read is not the sidecar's
	if strings.HasSuffix(session.Client, " "+s.identity()) {
		return errSessionLost
	}
	if result.succeeded() {
		s.sessions.addOther(id)
	}
	return nil
}

// newSessionRead returns the request that reads a session.
func newSessionRead(id string) *proxyRequest {
	path := "/v1/sessions/" + url.PathEscape(id)
	return &proxyRequest{method: http.MethodGet, path: path, query: "consistency=linearizable", repeatable: true}
}
