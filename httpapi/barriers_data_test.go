package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// A fakeBarriers records the arguments of its calls and returns fixed results.
type fakeBarriers struct {
	fail  error
	name  string
	owner string
	wait  time.Duration
	entry barrier.Entry
	exit  barrier.Exit
	left  int // number of participants that remain after Leave
}

var _ service.Barriers = (*fakeBarriers)(nil)

func (f *fakeBarriers) state(name string, closed bool) (barrier.State, error) {
	f.name = name
	return barrier.State{Name: name, Closed: closed, Owner: f.owner, Revision: 105, Repeated: true}, f.fail
}

func (f *fakeBarriers) Set(_ context.Context, name, owner, _ string) (barrier.State, error) {
	f.owner = owner
	return f.state(name, true)
}

func (f *fakeBarriers) Remove(_ context.Context, name string) (barrier.State, error) {
	return f.state(name, false)
}

func (f *fakeBarriers) Wait(_ context.Context, name string, wait time.Duration, _ func()) (barrier.State, error) {
	f.wait = wait
	return f.state(name, false)
}

func (f *fakeBarriers) Get(_ context.Context, name string, _ lock.Read) (barrier.State, error) {
	s, err := f.state(name, true)
	s.Owner, s.Since, s.Repeated = "ann", noon, false
	return s, err
}

func (f *fakeBarriers) Enter(_ context.Context, r barrier.Entry, wait time.Duration) (barrier.ParticipantState, error) {
	f.entry, f.wait = r, wait
	return barrier.ParticipantState{Name: r.Name, ID: "p1", Session: 7, Open: true, Count: r.Count, Participants: 3, TTL: 15 * time.Second, Deadline: noon, OneShot: true, Revision: 106}, f.fail
}

func (f *fakeBarriers) Leave(_ context.Context, x barrier.Exit, wait time.Duration) (barrier.ParticipantState, error) {
	f.exit, f.wait = x, wait
	return barrier.ParticipantState{Name: x.Name, ID: x.ID, Session: x.Session, Participants: f.left, Revision: 107, Repeated: true}, f.fail
}

func (f *fakeBarriers) DoubleBarrier(_ context.Context, name string, _ int, _ lock.Read) (barrier.DoubleBarrierState, error) {
	return barrier.DoubleBarrierState{Name: name, Count: 3, Total: 2, Revision: 108, Participants: []barrier.Participant{
		{ID: "p1", Session: 7, Count: 3, Owner: "ann", Protocol: "rest", Since: noon}, {ID: "p2", Session: 8, Protocol: "zookeeper", Since: noon},
	}}, f.fail
}

// A fakeValues records the arguments of its calls and returns fixed results.
type fakeValues struct {
	fail    error
	data    string
	version int32
	guard   data.Guard
}

var _ service.Values = (*fakeValues)(nil)

func (f *fakeValues) Get(_ context.Context, name string, _ lock.Read) (data.Value, error) {
	return data.Value{Name: name, Data: []byte("\x00bytes\n"), Version: 3, Created: noon, Modified: noon, Czxid: 4, Mzxid: 5, Revision: 109}, f.fail
}

func (f *fakeValues) Put(_ context.Context, name string, content []byte, version int32, g data.Guard) (data.Value, error) {
	f.data, f.version, f.guard = string(content), version, g
	return data.Value{Name: name, Version: 4, Created: noon, Modified: noon, Czxid: 4, Mzxid: 6, Revision: 110}, f.fail
}

func (f *fakeValues) Delete(_ context.Context, _ string, version int32, g data.Guard) (int64, error) {
	f.version, f.guard = version, g
	return 111, f.fail
}

func TestBarrierAndDataRoutes(t *testing.T) {
	const id = "0000000000000007"
	tests := []struct {
		name, method, path, body string
		status                   int
		revision, contains       string
	}{
		{"get a barrier", "GET", "/v1/barriers/a/b?consistency=linearizable", "", 200, "105", `{"name":"a/b","state":"closed","owner":"ann","since":"2026-03-04T12:00:00.0000005Z","revision":105}`},
		{"close a barrier", "PUT", "/v1/barriers/a/b", "", 200, "105", `"state":"closed","repeated":true`},
		{"close a barrier with an owner", "PUT", "/v1/barriers/a/b", `{"owner":"ben"}`, 200, "105", `"owner":"ben"`},
		{"close a barrier with an owner in the query", "PUT", "/v1/barriers/a/b?owner=ben", "", 200, "105", `"owner":"ben"`},
		{"open a barrier", "DELETE", "/v1/barriers/a/b", "", 200, "105", `"state":"open"`},
		{"wait at a barrier", "POST", "/v1/barriers/a/b/wait?wait=5s", "", 200, "105", `"name":"a/b","state":"open"`},
		{"get a double barrier", "GET", "/v1/double-barriers/a/b?limit=2", "", 200, "108", `"state":"closed","count":3,"total":2,"participants":[{"id":"p1","session":"` + id + `","count":3,`},
		{"enter a double barrier", "POST", "/v1/double-barriers/a/b/enter?count=3&wait=5s", "", 200, "106", `{"name":"a/b","id":"p1","state":"entered","session":"` + id + `","count":3,"participants":3,"ttl":"15s","ttl_ms":15000,"deadline":`},
		{"enter with all fields", "POST", "/v1/double-barriers/a/b/enter", `{"count":3,"id":"p1","session":"` + id + `","generation":2,"wait":"forever","owner":"ann"}`, 200, "106", `"entered"`},
		{"leave a double barrier", "POST", "/v1/double-barriers/a/b/leave?id=p1&session=" + id, "", 200, "107", `"state":"left"`},
		{"write data", "PUT", "/v1/data/a/b", "bytes", 200, "110", `{"name":"a/b","version":4,"czxid":4,"mzxid":6,`},
		{"write data with a guard", "PUT", "/v1/data/a/b?if_token=9&lock=orders/42&version=3", "bytes", 200, "110", `"version":4`},
		{"delete data", "DELETE", "/v1/data/a/b?if_token=9&lock=orders/42", "", 200, "111", `{"name":"a/b","state":"deleted","revision":111}`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			header := []string{}
			if strings.HasPrefix(tt.path, "/v1/data/") {
				header = []string{"Content-Type", "application/octet-stream"}
			}
			rec := do(t, newFixture().start(t), tt.method, tt.path, tt.body, header...)
			if rec.Code != tt.status || !strings.Contains(rec.Body.String(), tt.contains) {
				t.Errorf("response = %d %s; want %d with %s", rec.Code, rec.Body, tt.status, tt.contains)
			}
			if got := rec.Header().Get("Lockkeeper-Revision"); got != tt.revision {
				t.Errorf("Lockkeeper-Revision = %q; want %q", got, tt.revision)
			}
		})
	}
}

func TestLeaveReturns202WhileOthersRemain(t *testing.T) {
	b := newFixture()
	b.barriers.left = 2
	rec := do(t, b.start(t), http.MethodPost, "/v1/double-barriers/a/leave?id=p1&session=0000000000000007", "")
	if rec.Code != http.StatusAccepted || !strings.Contains(rec.Body.String(), `"participants":2`) {
		t.Errorf("leave = %d %s; want 202 with 2 participants", rec.Code, rec.Body)
	}
}

func TestDataIsReturnedAsRawBytes(t *testing.T) {
	rec := do(t, newFixture().start(t), http.MethodGet, "/v1/data/a/b?min_revision=5", "")
	if rec.Code != http.StatusOK || rec.Body.String() != "\x00bytes\n" {
		t.Errorf("data = %d %q; want 200 with the raw bytes", rec.Code, rec.Body)
	}
	want := map[string]string{
		"Content-Type": "application/octet-stream", "X-Content-Type-Options": "nosniff", "Lockkeeper-Revision": "109",
		"Lockkeeper-Version": "3", "Lockkeeper-Czxid": "4", "Lockkeeper-Mzxid": "5", "Lockkeeper-Created": "2026-03-04T12:00:00.0000005Z",
	}
	for key, v := range want {
		if got := rec.Header().Get(key); got != v {
			t.Errorf("%s = %q; want %q", key, got, v)
		}
	}
}

func TestWriteGuardIsParsed(t *testing.T) {
	b := newFixture()
	a := b.start(t)
	do(t, a, http.MethodPut, "/v1/data/a?if_token=9&lock=orders/42&version=0", "{not JSON", "Content-Type", "application/octet-stream")
	if diff := cmp.Diff(fakeValues{data: "{not JSON", guard: data.Guard{Lock: "orders/42", Token: 9}}, *b.values, cmp.AllowUnexported(fakeValues{})); diff != "" {
		t.Errorf("write (-want +got):\n%s", diff)
	}
	do(t, a, http.MethodPut, "/v1/data/a", "", "Content-Type", "application/octet-stream")
	if diff := cmp.Diff(fakeValues{version: data.AnyVersion}, *b.values, cmp.AllowUnexported(fakeValues{})); diff != "" {
		t.Errorf("write (-want +got):\n%s", diff)
	}
	for path, field := range map[string]string{
		"/v1/data/a?if_token=9":         "lock",
		"/v1/data/a?lock=orders/42":     "if_token",
		"/v1/data/a?lock=x&if_token=x":  "if_token",
		"/v1/data/a?version=-1":         "version",
		"/v1/data/a?version=9999999999": "version",
		"/v1/data/a?token=9":            "token",
		"/v1/data/zookeeper/x":          "name",
		"/v1/data/a//b":                 "name",
		"/v1/data/a?lock=" + strings.Repeat("x", 2000) + "&if_token=1": "lock",
	} {
		m := wantProblem(t, do(t, a, http.MethodDelete, path, ""), http.StatusBadRequest, "bad_request")
		if m["field"] != field {
			t.Errorf("%s: problem = %v; want field %s", path, m, field)
		}
	}
}

func TestInvalidBarrierRequestsAreRejected(t *testing.T) {
	a := newFixture().start(t)
	const enter, leave = "/v1/double-barriers/a/enter", "/v1/double-barriers/a/leave"
	for _, tt := range []struct{ path, body, field string }{
		{enter, ``, "count"},
		{enter, `{"count":0}`, "count"},
		{enter, `{"count":-2}`, "count"},
		{enter, `{"count":"2"}`, "count"},
		{enter, `{"count":2.5}`, "count"},
		{enter, `{"count":2,"session":"0000000000000007","ttl":"5s"}`, "session"},
		{enter, `{"count":2,"id":"` + strings.Repeat("x", 200) + `"}`, "id"},
		{leave, `{"count":2}`, "count"},
		{"/v1/barriers/a/wait", `{"wait":5}`, "wait"},
	} {
		m := wantProblem(t, do(t, a, http.MethodPost, tt.path, tt.body), http.StatusBadRequest, "bad_request")
		if m["field"] != tt.field {
			t.Errorf("%s %s: problem = %v; want field %s", tt.path, tt.body, m, tt.field)
		}
	}
}

func TestDataHasItsOwnSizeLimit(t *testing.T) {
	b := newFixture()
	b.Limits.MaxBodyBytes, b.Limits.MaxValueBytes = 10, 100
	a := b.start(t)
	exact := strings.Repeat("x", 100)
	if rec := do(t, a, http.MethodPut, "/v1/data/a", exact, "Content-Type", "application/octet-stream"); rec.Code != http.StatusOK || b.values.data != exact {
		t.Errorf("data of exactly the limit: %d %s; want 200 and the data stored", rec.Code, rec.Body)
	}
	rec := do(t, a, http.MethodPut, "/v1/data/a", exact+"x", "Content-Type", "application/octet-stream")
	wantProblem(t, rec, http.StatusRequestEntityTooLarge, "body_too_large")
}

func TestBarrierAndDataErrorsHaveDetails(t *testing.T) {
	holder := lock.Contender{Token: 11, Session: 8, State: lock.Held, Owner: "ben"}
	for _, tt := range []struct {
		err          error
		method, path string
		want         map[string]any
	}{
		{&barrier.ClosedError{Name: "a", Owner: "ann", Since: noon, Revision: 55}, "POST", "/v1/barriers/a/wait", map[string]any{"name": "a", "owner": "ann", "since": "2026-03-04T12:00:00.0000005Z", "revision": 55.0}},
		{&barrier.ClosedError{Name: "a", Count: 3, Participants: 2, Revision: 55}, "POST", "/v1/double-barriers/a/enter?count=3", map[string]any{"name": "a", "count": 3.0, "participants": 2.0, "revision": 55.0}},
		{&barrier.CountError{Name: "a", Count: 3, Others: 2}, "POST", "/v1/double-barriers/a/enter?count=3", map[string]any{"name": "a", "count": 2.0, "revision": 99.0}},
		{&data.NotHolderError{Lock: "l", Token: 9, Holder: holder, Revision: 55}, "DELETE", "/v1/data/a", map[string]any{
			"name": "l", "token": 9.0, "revision": 55.0, "holder": map[string]any{"token": 11.0, "session": "0000000000000008", "state": "held", "position": 0.0, "owner": "ben"},
		}},
		{&data.NotHolderError{Lock: "l", Token: 9, Revision: 55}, "DELETE", "/v1/data/a", map[string]any{"name": "l", "token": 9.0, "revision": 55.0}},
		{&data.VersionError{Name: "a", Version: 3, Actual: 4, Revision: 55}, "DELETE", "/v1/data/a", map[string]any{"name": "a", "version": 4.0, "revision": 55.0}},
		{&data.VersionError{Name: "a", Version: 3, Actual: -1, Revision: 55}, "DELETE", "/v1/data/a", map[string]any{"name": "a", "revision": 55.0}},
	} {
		b := newFixture()
		b.barriers.fail, b.values.fail = tt.err, tt.err
		m := decodeJSON(t, do(t, b.start(t), tt.method, tt.path, ""))
		for _, key := range []string{"type", "title", "status", "code", "detail"} {
			delete(m, key)
		}
		if diff := cmp.Diff(tt.want, m); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.err, diff)
		}
	}
}
