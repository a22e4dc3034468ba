//go:build linux

package holds

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// The parts of the SDK and of the REST API that need no action, because they neither take, change nor end a hold, or
// because another action has the same effect.
const (
	// The actions use these to create their objects.
	constructors = `Client.Mutex Client.RWMutex Client.MultiLock Client.Semaphore Client.Election Client.DoubleBarrier Client.Session
		Session.Mutex Session.RWMutex Session.MultiLock Session.Semaphore Session.Election Session.DoubleBarrier
		WithMetadata WithLimit OnState`

	readers = `Client.Owner Client.Endpoint Client.ClusterID Client.Queue Client.Blockers Client.Deadlocks Client.Events
		Session.ID Session.TTL Session.Grace Session.Context Session.Lost Session.Err Session.Deadline
		Hold.Name Hold.Permits Hold.Token Hold.Since Hold.Session Hold.Context Hold.Lost Hold.Err Hold.Deadline Hold.State
		MultiHold.Holds MultiHold.Token MultiHold.Context MultiHold.Lost MultiHold.Session MultiHold.Deadline MultiHold.Err
		Term.Name Term.Token Term.Value Term.Context Term.Lost Term.Err Term.State Term.Deadline Term.Hold Term.Asked
		Ticket.Name Ticket.Token Ticket.Position Ticket.ExpectedWait Ticket.Blockers
		Mutex.Name RWMutex.Name Semaphore.Name Semaphore.View DoubleBarrier.Name DoubleBarrier.State
		Election.Name Election.Leader Election.Candidates Election.Observe Observation.Next Observation.All
		Subscription.Next Subscription.All Contender.Who Link.Who Queue.Holder Client.LastRun Run.Hold`

	// Barriers, data and fences belong to no session. The REST actions apply the first two to the names and znodes of holds.
	withoutSession = `Client.Barrier Barrier.Name Barrier.Set Barrier.Remove Barrier.Wait Barrier.Closed
		Client.Data Data.Get Data.Put Data.Delete Hold.Put Client.Fence Fence.Name Fence.Check Fence.Highest WithLastToken
		Run.Finish Run.RecordFailedStart Mutex.RecordFailedStart WithExpect WithForget`

	// Only a sidecar can call these. Each request of applicationActions passes the first, and each watch of a grant the second.
	forSidecar = `Client.Forward WithNewGrant`

	readingRoutes = `/v1/sessions /v1/sessions/{id} /v1/sessions/{id}/holds /v1/names /v1/jobs /v1/locks /v1/locks/{name}
		/v1/locks/{name}/blockers
		/v1/deadlocks /v1/semaphores /v1/semaphores/{name} /v1/fences /v1/fences/{name} /v1/barriers /v1/barriers/{name}
		/v1/double-barriers /v1/double-barriers/{name} /v1/data/{name} /v1/elections /v1/elections/{name} /v1/elections/{name}/observe
		/v1/events /v1/history/{name} /v1/stream /v1/status /v1/snapshot /v1/diagnosis /v1/notices /v1/members /v1/whoami /v1/accounts
		/v1/accounts/{id} /healthz /readyz /metrics /openapi.yaml /commands /commands/{name} /v1/stored /v1/prune`
)

var otherRoutes = []string{
	"POST /v1/sessions", "POST /v1/barriers/{name}/wait", "POST /v1/fences/{name}/check", "DELETE /v1/fences/{name}",
	"DELETE /v1/stored/{name}", "POST /v1/prune", // they delete nothing that a session owns
	"POST /v1/defrag", "POST /v1/members", "DELETE /v1/members/{id}", "POST /v1/members/{id}/promote", "POST /v1/members/{id}/lead",
	"POST /v1/login", "DELETE /v1/login", "PUT /v1/accounts/{id}", "DELETE /v1/accounts/{id}", "POST /v1/accounts/{id}/secrets",
}

func TestQuickEachCallOfTheSDKHasAnAction(t *testing.T) {
	exempt := strings.Fields(constructors + " " + readers + " " + withoutSession + " " + forSidecar)
	for _, o := range lockOptions {
		exempt = append(exempt, o.name)
	}
	checkCovered(t, sdkCalls(t), exempt)
}

func TestQuickEachRouteHasAnAction(t *testing.T) {
	exempt := slices.Clone(otherRoutes)
	for path := range strings.FieldsSeq(readingRoutes) {
		exempt = append(exempt, "GET "+path)
	}
	checkCovered(t, routes(t), exempt)
}

func checkCovered(t *testing.T, names, exempt []string) {
	t.Helper()
	for _, name := range names {
		if !slices.Contains(exempt, name) && !slices.ContainsFunc(actions, func(a action) bool { return a.name == name }) {
			t.Errorf("%s has no action: add one if it can take, change or end a hold, and else list it in coverage_test.go", name)
		}
	}
	for _, name := range exempt {
		if !slices.Contains(names, name) {
			t.Errorf("%s does not exist: remove it from its list", name)
		}
	}
}

// sdkCalls returns the SDK's lock options and its exported methods, except those of errors and those that print.
func sdkCalls(t *testing.T) (names []string) {
	t.Helper()
	paths, err := filepath.Glob(repository + "/sdk/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range where(paths, func(path string) bool { return !strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && callName(f) != "" {
				names = append(names, callName(f))
			}
		}
	}
	return names
}

func callName(f *ast.FuncDecl) string {
	switch {
	case !f.Name.IsExported() || f.Name.Name == "String":
	case f.Recv != nil:
		receiver := strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")
		if ast.IsExported(receiver) && !strings.HasSuffix(receiver, "Error") {
			return receiver + "." + f.Name.Name
		}
	case f.Type.Results != nil && types.ExprString(f.Type.Results.List[0].Type) == "LockOption":
		return f.Name.Name
	}
	return ""
}

// routes returns the list of routes with which a member answers a request for an unknown path.
func routes(t *testing.T) []string {
	t.Helper()
	url := clustertest.Start(t, 1, clustertest.Options{}).Members[0].URL() + "/v1/unknown"
	response := httpcall.MustSend(t, httpcall.Request{URL: url})
	var problem struct{ Routes []string }
	if err := json.Unmarshal(response.Body, &problem); err != nil {
		t.Fatal(err)
	}
	return problem.Routes
}
