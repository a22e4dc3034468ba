package httpapi

import (
	"net/http"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A member that is cut off returns its old state only for lists, and for reads that ask for it.
func TestMemberThatIsCutOffRefusesReadsOfOneName(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 3)[0]
	a := newAPIOf(t, m, nil, func(c *Config) { c.Limits.RequestTimeout = 50 * time.Millisecond })
	hold, err := m.Locks.Acquire(t.Context(), lock.Request{Name: "a", TTL: time.Hour}, 0)
	if err != nil {
		t.Fatal(err)
	}
	membertest.Isolate(m)
	session := "sessions/" + lease.FormatID(hold.Session)
	for _, path := range []string{"locks/a", "elections/a", "semaphores/b", "fences/a", "barriers/c", session} {
		wantProblem(t, do(t, a, http.MethodGet, "/v1/"+path, ""), http.StatusServiceUnavailable, "unavailable")
	}
	for _, path := range []string{"locks/a?consistency=local", "elections/a?consistency=local", "locks?prefix=a"} {
		wantFields(t, do(t, a, http.MethodGet, "/v1/"+path, ""), http.StatusOK, nil)
	}
}
