package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// A fakeMaintenance returns fixed results.
type fakeMaintenance struct{ fail error }

func (f *fakeMaintenance) Defrag(context.Context) (DefragResult, error) {
	return DefragResult{Member: "m1", Leader: true, Before: 9 << 20, After: 1 << 20, Took: Duration(12 * time.Millisecond), Revision: 107}, f.fail
}

func (f *fakeMaintenance) Diagnose(context.Context) (Diagnosis, error) {
	return Diagnosis{
		Member: "m1", MemberID: "000000000000000a", Version: "v1", Time: noon, Leader: "m2", Heartbeat: Duration(100 * time.Millisecond), Election: Duration(time.Second),
		FsyncMedian: Duration(time.Millisecond), FsyncWorst: Duration(2 * time.Millisecond), FreeDisk: -1, Revision: 107,
		UnprotectedListeners: []string{"http"},
		Peers:                []Peer{{Name: "m2", ID: "000000000000000b", Answers: true, RoundTrip: Duration(150 * time.Microsecond)}, {ID: "000000000000000c", Learner: true}},
	}, f.fail
}

func TestMaintenanceRoutes(t *testing.T) {
	a := newFixture().start(t)
	rec := do(t, a, http.MethodPost, "/v1/defrag", "")
	if m := decodeJSON(t, rec); rec.Code != http.StatusOK || m["bytes_after"] != 1048576.0 || m["took"] != "12ms" {
		t.Errorf("defrag = %d %v", rec.Code, m)
	}
	rec = do(t, a, http.MethodGet, "/v1/diagnosis", "")
	if m := decodeJSON(t, rec); rec.Code != http.StatusOK || m["election"] != "1s" || len(m["peers"].([]any)) != 2 {
		t.Errorf("diagnosis = %d %v", rec.Code, m)
	}
	a.diagnoses.Add(1)
	wantProblem(t, do(t, a, http.MethodGet, "/v1/diagnosis", ""), http.StatusTooManyRequests, "too_many_requests")

	b := newFixture()
	b.maintenance.fail = fmt.Errorf("no other member took over: %w", quorum.ErrCannotLead)
	wantProblem(t, do(t, b.start(t), http.MethodPost, "/v1/defrag", ""), http.StatusConflict, "cannot_lead")

	b = newFixture()
	b.Maintenance = nil
	a = b.start(t)
	wantProblem(t, do(t, a, http.MethodPost, "/v1/defrag", ""), http.StatusNotFound, "unknown_route")
	wantProblem(t, do(t, a, http.MethodGet, "/v1/diagnosis", ""), http.StatusNotFound, "unknown_route")
}
