package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// oddNames look like actions of the API, or have other scripts.
var oddNames = []string{"a/events", "a/acquire", "a/holds", "注文/42", "заказы"}

// namesIn returns the names of the objects in a list of a response.
func namesIn(response map[string]any, list string) (names []string) {
	objects, _ := response[list].([]any)
	for _, o := range objects {
		names = append(names, fmt.Sprint(o.(map[string]any)["name"]))
	}
	return names
}

func TestLocksAreListedByWaitHoldOrQueue(t *testing.T) {
	a, m := newMemberAPI(t)
	for _, name := range oddNames {
		for _, owner := range []string{"holder", "waiter"} {
			if _, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: name, Owner: owner}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, order := range []string{"waiting", "held", "queue"} {
		response := wantFields(t, do(t, a, "GET", "/v1/locks?consistency=linearizable&limit=20&order="+order, ""), http.StatusOK, nil)
		locks, _ := response["locks"].([]any)
		if len(locks) != len(oddNames) {
			t.Fatalf("order=%s: %v; want %q", order, locks, oddNames)
		}
		for _, l := range locks {
			l := l.(map[string]any)
			holder, waiter := l["holder"].(map[string]any), l["first_waiter"].(map[string]any)
			if holder["owner"] != "holder" || waiter["owner"] != "waiter" || waiter["position"] != 1.0 || l["waiting"] != 1.0 {
				t.Errorf("order=%s: %v; want its holder and its waiter", order, l)
			}
		}
	}
	if response := decodeJSON(t, do(t, a, "GET", "/v1/locks?order=queue&prefix=a/e&limit=1", "")); strings.Join(namesIn(response, "locks"), " ") != "a/events" {
		t.Errorf("with a prefix: %v; want a/events", response)
	}
	for limit, want := range map[int]any{len(oddNames) - 1: true, len(oddNames): nil} {
		response := decodeJSON(t, do(t, a, "GET", fmt.Sprint("/v1/locks?order=held&limit=", limit), ""))
		if len(namesIn(response, "locks")) != limit || response["more"] != want {
			t.Errorf("limit=%d: %v; want more: %v", limit, response, want)
		}
	}
	for query, field := range map[string]string{"order=longest": "order", "order=held&after=a": "after", "order=held&limit=0": "limit"} {
		if problem := wantProblem(t, do(t, a, "GET", "/v1/locks?"+query, ""), http.StatusBadRequest, "bad_request"); problem["field"] != field || problem["fix"] == "" {
			t.Errorf("%s: %v; want an error for %s", query, problem, field)
		}
	}
}

func TestListOfLocksHasTheValueOfALeader(t *testing.T) {
	a, m := newMemberAPI(t)
	if _, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: "cron", Candidacy: &lock.Candidacy{Value: "a1", Priority: 1}}); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/v1/locks", "/v1/locks?contains=cron", "/v1/locks/cron"} {
		if body := do(t, a, "GET", path, "").Body.String(); !strings.Contains(body, `"value":"a1"`) {
			t.Errorf("%s: %s; want the value, because the leader has no owner", path, body)
		}
	}
}

func TestLongestWaitsNameNoForbiddenLocks(t *testing.T) {
	s, m := newAccountServer(t)
	secret := s.newAccount("billing", `{"role":"viewer","names":["b"]}`)
	for _, name := range []string{"a", "a", "b", "b"} {
		if _, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	if _, response := s.send(secret, "GET", "/v1/locks?order=waiting&limit=1", ""); strings.Join(namesIn(response, "locks"), " ") != "b" {
		t.Errorf("a viewer of b sees %v", response)
	}
}

func TestSemaphoresAreListedByTheirLongestWaits(t *testing.T) {
	s, m := newAccountServer(t)
	all := s.newAccount("all", `{"role":"viewer","names":["*"]}`)
	limited := s.newAccount("billing", `{"role":"viewer","names":["b"]}`)
	application := map[string]string{"lifetime": "application"}
	for _, r := range []lock.Request{
		{Name: "standbys", Metadata: application},
		{Name: "standbys", Metadata: application},
		{Name: "a"},
		{Name: "b"},
		{Name: "c"},
		{Name: "c", Owner: "ann"},
		{Name: "b", Owner: "bob"},
		{Name: "c", Owner: "eve"},
	} {
		if _, err := m.Locks.EnqueuePermits(t.Context(), lock.PermitRequest{Request: r, Permits: 2, Limit: 2}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Millisecond) // waits are compared in milliseconds
	}
	for _, tt := range []struct{ secret, query, want string }{
		{all, "", "c ann 2, b bob 1, <nil>"},
		{all, "&limit=1", "c ann 2, true"},
		{all, "&prefix=b", "b bob 1, <nil>"},
		{limited, "&limit=1", "b bob 1, <nil>"},
	} {
		_, response := s.send(tt.secret, "GET", "/v1/semaphores?order=waiting"+tt.query, "")
		got := ""
		for _, entry := range response["semaphores"].([]any) {
			entry := entry.(map[string]any)
			got += fmt.Sprint(entry["name"], " ", entry["first_waiter"].(map[string]any)["owner"], " ", entry["waiting"], ", ")
		}
		if got += fmt.Sprint(response["more"]); got != tt.want || response["next"] != nil {
			t.Errorf("%q: %v; want %s", tt.query, response, tt.want)
		}
	}
	for _, query := range []string{"order=held", "order=waiting&after=a", "order=waiting&owner=ann"} {
		if _, response := s.send(all, "GET", "/v1/semaphores?"+query, ""); response["code"] != "bad_request" {
			t.Errorf("%s: %v; want bad_request", query, response)
		}
	}
}

func TestHoldsOfASessionAreListed(t *testing.T) {
	a, m := newMemberAPI(t)
	id := membertest.OpenSession(t, m)
	path := "/v1/sessions/" + lease.FormatID(id) + "/holds"
	wantFields(t, do(t, a, "GET", path, ""), http.StatusOK, map[string]any{"session": lease.FormatID(id), "total": 0, "holds": "[]"})
	for _, r := range []lock.Request{{Name: "a/holds", Session: id, Owner: "me"}, {Name: "заказы"}, {Name: "заказы", Session: id}} {
		if _, err := m.Locks.Enqueue(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	for _, permits := range []int{2, 3} { // the second request waits
		if _, err := m.Locks.EnqueuePermits(t.Context(), lock.PermitRequest{Request: lock.Request{Name: "encoders", Session: id}, Permits: permits, Limit: 4}); err != nil {
			t.Fatal(err)
		}
	}
	response := wantFields(t, do(t, a, "GET", path+"?consistency=linearizable", ""), http.StatusOK, map[string]any{"total": 4})
	var got []string
	for _, h := range response["holds"].([]any) {
		h := h.(map[string]any)
		got = append(got, fmt.Sprint(h["name"], " ", h["kind"], " ", h["state"], " ", h["position"]))
	}
	want := []string{"a/holds lock held 0", "encoders semaphore held 0", "encoders semaphore waiting 1", "заказы lock waiting 1"}
	if !slices.Equal(got, want) {
		t.Errorf("holds = %q; want %q", got, want)
	}
	if response := wantFields(t, do(t, a, "GET", path+"?limit=1", ""), http.StatusOK, map[string]any{"total": 4}); len(response["holds"].([]any)) != 1 {
		t.Errorf("with limit=1: %v", response)
	}
	wantProblem(t, do(t, a, "GET", "/v1/sessions/00000000000000ff/holds", ""), http.StatusGone, "session_lost")
	wantProblem(t, do(t, a, "GET", "/v1/sessions/7/holds", ""), http.StatusBadRequest, "bad_request")
}

func TestHistoryOfANameIsListed(t *testing.T) {
	a, m := newMemberAPI(t)
	for _, name := range oddNames {
		first, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: name, Owner: "me"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Locks.Release(t.Context(), lock.Release{Name: name, Force: true, Reason: "host a1 is gone"}); err != nil {
			t.Fatal(err)
		}
		response := wantFields(t, do(t, a, "GET", "/v1/history/"+name+"?limit=20&consistency=linearizable", ""), http.StatusOK, map[string]any{"name": name, "complete": true})
		events := response["events"].([]any)
		if len(events) != 2 {
			t.Fatalf("history of %q: %v; want 2 events", name, events)
		}
		lost, acquired := events[0].(map[string]any), events[1].(map[string]any)
		if lost["kind"] != "lost" || lost["reason"] != "host a1 is gone" || acquired["kind"] != "acquired" || acquired["owner"] != "me" || acquired["token"] != float64(first.Token) || acquired["id"] == nil {
			t.Errorf("history of %q: %v", name, events)
		}
	}
	wantFields(t, do(t, a, "GET", "/v1/history/a", ""), http.StatusOK, map[string]any{"name": "a", "events": "[]"})
	wantProblem(t, do(t, a, "GET", "/v1/history/", ""), http.StatusBadRequest, "bad_request")
}

func TestClientsSeeOnlyTheirNamesInHoldsAndHistories(t *testing.T) {
	s, m := newAccountServer(t)
	secret := s.newAccount("billing", `{"role":"user","names":["orders"]}`)
	id := membertest.OpenSession(t, m) // without an account, so that every client may use it
	for _, name := range []string{"orders", "secret"} {
		if _, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: name, Session: id}); err != nil {
			t.Fatal(err)
		}
	}
	_, holds := s.send(secret, "GET", "/v1/sessions/"+lease.FormatID(id)+"/holds", "")
	if got := namesIn(holds, "holds"); !slices.Equal(got, []string{"orders"}) || holds["total"] != 1.0 {
		t.Errorf("a user of orders sees the holds %v", holds)
	}
	if status, _ := s.send(secret, "GET", "/v1/history/orders", ""); status != http.StatusOK {
		t.Errorf("history of its own name: %d", status)
	}
	if status, _ := s.send(secret, "GET", "/v1/history/secret", ""); status != http.StatusForbidden {
		t.Errorf("history of another name: %d; want 403", status)
	}
}
