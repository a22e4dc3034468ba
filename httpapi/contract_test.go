package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// Each operation, as a request to the REST API and as one to the stream API. Without a kind, streams have no such
// request.
var contract = []struct {
	operation  string // a method of service.Service
	rest, body string
	frame      wire.Frame
}{
	{
		"Acquire", "POST /v1/locks/a/acquire", `{"session":"7","generation":3,"owner":"o","reason":"r","metadata":{"k":"v"},"request_id":"q","wait":"2s","mode":"write","lock_delay":"3s","deadlock":"report","compat":"all","max_queue":5,"last_token":9}`,
		wire.Frame{Kind: wire.Acquire, Owner: "o", Reason: "r", Metadata: map[string]string{"k": "v"}, RequestID: "q", WaitMS: 2000, Mode: "write", LockDelayMS: 3000, Deadlock: "report", Compat: "all", MaxQueue: 5, LastToken: 9},
	},
	{"Enqueue", "POST /v1/locks/a/enqueue", `{"session":"7","generation":3,"reentrant":true}`, wire.Frame{Kind: wire.Enqueue, Reentrant: true}},
	{"Await", "GET /v1/tickets/t?wait=2s", "", wire.Frame{Kind: wire.Await, Ticket: "t", WaitMS: 2000}},
	{"Leave", "DELETE /v1/tickets/t", "", wire.Frame{Kind: wire.Leave, Ticket: "t"}},
	{"Release", "POST /v1/locks/a/release", `{"session":"7","generation":3,"token":9,"request_id":"q"}`, wire.Frame{Kind: wire.Release, Token: 9, RequestID: "q"}},
	{"Release", "POST /v1/locks/a/release", `{"force":true,"reason":"r"}`, wire.Frame{Kind: wire.Release, Force: true, Reason: "r"}},
	{"KeepAlive", "POST /v1/locks/a/keepalive", `{"session":"7"}`, wire.Frame{}}, // streams have TOUCH for all sessions
	{"Downgrade", "POST /v1/locks/a/downgrade", `{"session":"7","generation":3,"token":9}`, wire.Frame{Kind: wire.Downgrade, Token: 9}},
	{"AcquireAll", "POST /v1/multilocks/acquire", `{"names":["a","b"],"session":"7","generation":3,"wait":"2s"}`, wire.Frame{Kind: wire.AcquireAll, Names: []string{"a", "b"}, WaitMS: 2000}},
	{"ReleaseAll", "POST /v1/multilocks/release", `{"names":["a","b"],"session":"7","generation":3,"token":9}`, wire.Frame{Kind: wire.ReleaseAll, Names: []string{"a", "b"}, Token: 9}},
	{"Queue", "GET /v1/locks/a?consistency=linearizable", "", wire.Frame{Kind: wire.Queue, Limit: 9}},
	{"History", "GET /v1/history/a?consistency=linearizable", "", wire.Frame{}},
	{"Deadlocks", "GET /v1/deadlocks", "", wire.Frame{Kind: wire.Deadlocks}},
	{"Blockers", "GET /v1/locks/a/blockers?session=0000000000000007&consistency=linearizable", "", wire.Frame{Kind: wire.Blockers}},
	{"Fence", "GET /v1/fences/a?consistency=linearizable", "", wire.Frame{Kind: wire.Fence}},
	{"CheckFence", "POST /v1/fences/a/check", `{"token":9}`, wire.Frame{Kind: wire.Check, Token: 9}},
	{"AcquirePermits", "POST /v1/semaphores/a/acquire", `{"session":"7","generation":3,"permits":2,"limit":4,"wait":"2s"}`, wire.Frame{Kind: wire.AcquirePermits, Permits: 2, PermitLimit: 4, WaitMS: 2000}},
	{"EnqueuePermits", "POST /v1/semaphores/a/enqueue", `{"session":"7","generation":3,"permits":2}`, wire.Frame{Kind: wire.EnqueuePermits, Permits: 2}},
	{"ReleasePermits", "POST /v1/semaphores/a/release", `{"session":"7","generation":3,"token":9}`, wire.Frame{Kind: wire.ReleasePermits, Token: 9}},
	{"KeepPermitsAlive", "POST /v1/semaphores/a/keepalive", `{"session":"7"}`, wire.Frame{}},
	{"Semaphore", "GET /v1/semaphores/a?consistency=linearizable", "", wire.Frame{Kind: wire.Semaphore, Limit: 9}},
	{"SetLimit", "PUT /v1/semaphores/a", `{"limit":5}`, wire.Frame{Kind: wire.SetLimit, PermitLimit: 5}},
	{"Barrier", "GET /v1/barriers/a", "", wire.Frame{Kind: wire.Barrier}},
	{"SetBarrier", "PUT /v1/barriers/a", `{"owner":"o"}`, wire.Frame{Kind: wire.SetBarrier, Owner: "o"}},
	{"RemoveBarrier", "DELETE /v1/barriers/a", "", wire.Frame{Kind: wire.RemoveBarrier}},
	{"WaitBarrier", "POST /v1/barriers/a/wait", `{"wait":"2s"}`, wire.Frame{Kind: wire.AwaitBarrier, WaitMS: 2000}},
	{
		"EnterBarrier", "POST /v1/double-barriers/a/enter", `{"session":"7","generation":3,"count":3,"id":"p1","owner":"o","wait":"2s"}`,
		wire.Frame{Kind: wire.Enter, Count: 3, Participant: "p1", Owner: "o", WaitMS: 2000},
	},
	{"LeaveBarrier", "POST /v1/double-barriers/a/leave", `{"session":"7","generation":3,"id":"p1","wait":"2s"}`, wire.Frame{Kind: wire.Exit, Participant: "p1", WaitMS: 2000}},
	{"DoubleBarrier", "GET /v1/double-barriers/a", "", wire.Frame{Kind: wire.Barrier, Limit: 100}},
	{"DeleteFence", "DELETE /v1/fences/a", "", wire.Frame{}},
	{"GetValue", "GET /v1/data/a", "", wire.Frame{Kind: wire.GetValue}},
	{"PutValue", "PUT /v1/data/a?if_token=9&lock=l&version=3", "bytes", wire.Frame{Kind: wire.PutValue, Data: []byte("bytes"), Token: 9, Lock: "l", DataVersion: 3}},
	{"DeleteValue", "DELETE /v1/data/a?if_token=9&lock=l", "", wire.Frame{Kind: wire.DeleteValue, Token: 9, Lock: "l", DataVersion: -1}},
	{
		"Campaign", "POST /v1/elections/a/campaign", `{"session":"7","generation":3,"value":"v","priority":2,"wait":"2s","lock_delay":"3s"}`,
		wire.Frame{Kind: wire.Campaign, Value: "v", Priority: 2, WaitMS: 2000, LockDelayMS: 3000},
	},
	{"EnqueueCandidate", "POST /v1/elections/a/enqueue", `{"session":"7"}`, wire.Frame{}},
	{"Candidates", "GET /v1/elections/a?consistency=linearizable", "", wire.Frame{Kind: wire.Candidates, Limit: 9}},
	{"Proclaim", "POST /v1/elections/a/proclaim", `{"session":"7","generation":3,"token":9,"value":"v"}`, wire.Frame{Kind: wire.Proclaim, Token: 9, Value: "v"}},
	{"HandOver", "POST /v1/elections/a/handover", `{"session":"7","generation":3,"token":9,"candidate":11}`, wire.Frame{Kind: wire.HandOver, Token: 9, Candidate: 11}},
	{"OpenSession", "POST /v1/sessions", `{"ttl":"15s"}`, wire.Frame{Kind: wire.Open, TTLMS: 15000}},
}

// Both APIs turn the same request into the same call of a service, and return its name, token and revision.
func TestBothAPIsDoTheSame(t *testing.T) {
	tested := map[string]bool{}
	for _, tt := range contract {
		tested[tt.operation] = true
		t.Run(tt.operation, func(t *testing.T) {
			overREST, restElections := newContractFixture()
			method, path, _ := strings.Cut(tt.rest, " ")
			media := "application/json"
			if strings.HasPrefix(path, "/v1/data/") {
				media = "application/octet-stream"
			}
			rec := do(t, overREST.start(t), method, path, strings.ReplaceAll(tt.body, `"7"`, `"0000000000000007"`), "Content-Type", media)
			if rec.Code >= 300 {
				t.Fatalf("REST: %d %s", rec.Code, rec.Body)
			}
			if tt.frame.Kind == 0 {
				return
			}
			overStream, streamElections := newContractFixture()
			answer := requestOverStream(t, overStream.start(t), tt.frame)
			normal := cmp.Options{
				cmp.AllowUnexported(fakeLocks{}, fakeBarriers{}, fakeValues{}, contractElections{}),
				cmp.FilterPath(func(p cmp.Path) bool { // what tells the APIs apart
					last := p.Last().String()
					return last == ".Protocol" || last == ".ClientKeepsAlive" || last == ".OnWait" || last == ".Sender"
				}, cmp.Ignore()),
				cmpopts.EquateEmpty(),
			}
			for _, pair := range [][2]any{
				{overREST.locks, overStream.locks}, {overREST.barriers, overStream.barriers}, {overREST.values, overStream.values}, {restElections, streamElections},
			} {
				if diff := cmp.Diff(pair[0], pair[1], normal...); diff != "" {
					t.Errorf("the services were called differently (-REST +stream)\n%s", diff)
				}
			}
			var result struct{ Token, Revision int64 }
			if media == "application/json" {
				if err := json.Unmarshal(rec.Body.Bytes(), &result); err != nil {
					t.Fatal(err)
				}
			} else {
				_, _ = fmt.Sscan(rec.Header().Get("Lockkeeper-Revision"), &result.Revision)
			}
			if result.Revision != answer.Revision || result.Token != 0 && result.Token != answer.Token {
				t.Errorf("results: %+v over REST; token %d and revision %d over a stream", result, answer.Token, answer.Revision)
			}
		})
	}
	for m := range reflect.TypeFor[*service.Service]().Methods() {
		// An operation takes a Request. A method Begin… is only the first half of an operation.
		isOperation := m.Type.NumIn() == 3 && m.Type.In(2) == reflect.TypeFor[*service.Request]() && !strings.HasPrefix(m.Name, "Begin")
		if isOperation && !tested[m.Name] {
			t.Errorf("add the operation %s to the contract", m.Name)
		}
	}
}

func newContractFixture() (*fixture, *contractElections) {
	b, e := newFixture(), &contractElections{}
	b.Elections, b.Member = e, session7.Owner.Member
	return b, e
}

// requestOverStream sends a request for the session 7 and, unless the frame has other names, for the name "a".
func requestOverStream(t *testing.T, a *API, f wire.Frame) wire.Frame {
	t.Helper()
	server := httptest.NewServer(a.Handler())
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, server.URL+wire.Path, &websocket.DialOptions{HTTPClient: http.DefaultClient, Subprotocols: []string{wire.Subprotocol}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	f.ID, f.Session = 3, uint64(session7.ID)
	if f.Names == nil && f.Ticket == "" {
		f.Name = "a"
	}
	var answer wire.Frame
	for _, request := range []wire.Frame{{Kind: wire.Hello, ID: 1}, {Kind: wire.Open, ID: 2}, f} {
		if err := conn.Write(ctx, websocket.MessageBinary, wire.AppendFrame(nil, &request)); err != nil {
			t.Fatal(err)
		}
		if answer = readFrame(t, ctx, conn); answer.Kind != wire.OK {
			t.Fatalf("stream: %+v", answer)
		}
	}
	return answer
}

// contractElections records the arguments of its calls.
type contractElections struct {
	service.Elections
	request      lock.Request
	wait         time.Duration
	proclamation election.Proclamation
	handOver     election.HandOver
	consistency  lock.Read
}

func (e *contractElections) AddSubscriber(election.Subscriber) {}

func (e *contractElections) Campaign(_ context.Context, r lock.Request, wait time.Duration) (lock.Hold, error) {
	e.request, e.wait = r, wait
	return hold9, nil
}

func (e *contractElections) Enqueue(_ context.Context, r lock.Request) (lock.Hold, error) {
	e.request = r
	return hold9, nil
}

func (e *contractElections) Candidates(_ context.Context, name string, _ int, read lock.Read) (lock.Queue, error) {
	e.request.Name, e.consistency = name, read
	return lock.Queue{Name: name, Revision: 103}, nil
}

func (e *contractElections) Proclaim(_ context.Context, p election.Proclamation) (lock.ReleaseResult, error) {
	e.proclamation = p
	return lock.ReleaseResult{Name: p.Name, Token: p.Token, Revision: 104}, nil
}

func (e *contractElections) HandOver(_ context.Context, h election.HandOver) (lock.ReleaseResult, error) {
	e.handOver = h
	return lock.ReleaseResult{Name: h.Name, Token: h.Candidate, Revision: 105}, nil
}
