package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// An accountServer serves the API of a real member on two listeners: one that asks for accounts, and one for local
// admins.
type accountServer struct {
	t            *testing.T
	url, adminAt string
	header       http.Header // for each request
}

func newAccountServer(t *testing.T, tweaks ...func(*Config)) (accountServer, *membertest.Member) {
	t.Helper()
	a, m := newMemberAPI(t, tweaks...)
	return accountServer{t: t, url: serveWithPolicy(t, a, access.Policy{RequireAccount: true}), adminAt: serveWithPolicy(t, a, access.Policy{LocalAdmin: true})}, m
}

// serveWithPolicy serves a on a listener with a policy, and returns its URL.
func serveWithPolicy(t *testing.T, a *API, p access.Policy) string {
	t.Helper()
	s := httptest.NewUnstartedServer(a.Handler())
	s.Config.BaseContext = func(net.Listener) context.Context { return access.WithPolicy(context.Background(), p) }
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

// send sends a request and returns the status and the decoded response. secret is empty for a client without an account.
func (s accountServer) send(secret, method, path, body string) (status int, response map[string]any) {
	s.t.Helper()
	base := s.url
	if secret == "admin" {
		base, secret = s.adminAt, ""
	}
	header := http.Header{}
	maps.Copy(header, s.header)
	if secret != "" {
		header.Set("Authorization", "Bearer "+secret)
	}
	resp, err := httpcall.Open(s.t.Context(), httpcall.Request{Method: method, URL: base + path, Body: body, Header: header})
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, nil // it does not end
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	if strings.HasPrefix(path, "/v1/accounts") || strings.HasPrefix(path, "/v1/history") || strings.HasPrefix(path, "/v1/fences") && resp.StatusCode == http.StatusOK || path == "/v1/whoami" {
		checkResponse(s.t, resp.Request, body, resp.StatusCode, resp.Header, text)
	}
	if resp.StatusCode == http.StatusOK && (strings.HasPrefix(path, "/v1/stored") || strings.HasPrefix(path, "/v1/prune")) {
		checkResponse(s.t, resp.Request, body, resp.StatusCode, resp.Header, text)
	}
	_ = json.Unmarshal(text, &response) // stays nil for other formats
	return resp.StatusCode, response
}

// newAccount creates an account, and returns its secret.
func (s accountServer) newAccount(name, body string) (secret string) {
	s.t.Helper()
	if status, r := s.send("admin", "PUT", "/v1/accounts/"+name, body); status != http.StatusOK {
		s.t.Fatalf("PUT the account %s: %d %v", name, status, r)
	}
	status, r := s.send("admin", "POST", "/v1/accounts/"+name+"/secrets", "")
	secret, _ = r["secret"].(string)
	if status != http.StatusOK || !strings.HasPrefix(secret, "lk_"+name+"_") {
		s.t.Fatalf("POST a secret: %d %v", status, r)
	}
	return secret
}

// These routes tell each client with an account about the cluster, or about objects that it may read.
var forEveryAccount = []string{
	"GET /v1/whoami", "GET /v1/status", "GET /v1/members", "GET /v1/diagnosis", "GET /v1/notices", "GET /metrics",
	"GET /v1/locks", "GET /v1/fences", "GET /v1/stored",
	"GET /v1/names", "GET /v1/jobs", "GET /v1/semaphores", "GET /v1/barriers", "GET /v1/double-barriers", "GET /v1/elections",
	"GET /v1/events", "GET " + wire.Path,
}

func TestEachRouteRefusesClientsWithoutTheRight(t *testing.T) {
	s, m := newAccountServer(t)
	viewer := s.newAccount("viewer", `{"role":"viewer","names":["other"]}`)
	held, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range routes() {
		if r.public {
			continue
		}
		path := strings.NewReplacer("{name}", "a", "{ticket}", held.Ticket, "{id}", "0000000000000007").Replace(r.pattern)
		if status, body := s.send("", r.method, path, ""); status != http.StatusUnauthorized || body["code"] != "unauthenticated" || body["fix"] == nil {
			t.Errorf("%s %s without an account: %d %v; want 401", r.method, path, status, body)
		}
		if status, _ := s.send("lk_viewer_wrong", r.method, path, ""); status != http.StatusUnauthorized {
			t.Errorf("%s %s with a wrong secret: %d; want 401", r.method, path, status)
		}
		if slices.Contains(forEveryAccount, r.method+" "+r.pattern) {
			continue
		}
		body := ""
		if strings.Contains(path, "multilocks") {
			body = `{"names":["a"]}`
		}
		if status, body := s.send(viewer, r.method, path, body); status != http.StatusForbidden || body["code"] != "not_permitted" || body["needs"] == nil {
			t.Errorf("%s %s of another account's name: %d %v; want 403", r.method, path, status, body)
		}
	}
}

func TestRefusalAdvisesNoPromotionToAdmin(t *testing.T) {
	s, _ := newAccountServer(t)
	user := s.newAccount("billing", `{"role":"user","names":["orders"]}`)
	for request, want := range map[string]string{
		"GET /v1/snapshot": "use the secret or certificate of an account with the role admin",
		"POST /v1/defrag":  "use the secret or certificate of an account with the role admin",
		"GET /v1/accounts": "use the secret or certificate of an account with the role admin",
		"GET /v1/sessions": "lockkeeper account set billing --role operator",
	} {
		method, path, _ := strings.Cut(request, " ")
		_, body := s.send(user, method, path, "")
		if fix, _ := body["fix"].(string); !strings.HasPrefix(fix, want) {
			t.Errorf("%s: the fix is %q; want %q", request, fix, want)
		}
	}
}

func TestAccountReplacesAZnodeThatIsNone(t *testing.T) {
	s, m := newAccountServer(t)
	create := func() {
		t.Helper()
		out, err := m.Store.Do(t.Context(), &znode.Request{
			Auth: []znode.Credential{{Scheme: "super"}},
			Ops:  []znode.Op{{Kind: znode.OpCreate, Path: znode.AccountsPath + "/billing", Data: []byte("x"), ACL: znode.OpenACL, Parents: true}},
		})
		if err != nil || out.Code != znode.OK {
			t.Fatal(out.Code, err)
		}
	}
	create()
	if status, r := s.send("admin", "DELETE", "/v1/accounts/billing", ""); status != http.StatusOK {
		t.Errorf("DELETE: %d %v", status, r)
	}
	create()
	s.newAccount("billing", `{"role":"user","names":["orders"]}`)
}

func TestAccountLearnsThatAPathOrMethodIsWrong(t *testing.T) {
	s, _ := newAccountServer(t)
	secret := s.newAccount("billing", `{"role":"user","names":["orders"]}`)
	if status, body := s.send(secret, "GET", "/v1/nothing", ""); status != http.StatusNotFound {
		t.Errorf("unknown path: %d %v; want 404", status, body)
	}
	if status, body := s.send(secret, "GET", "/v1/locks/orders/acquire", ""); status != http.StatusMethodNotAllowed {
		t.Errorf("acquire without POST: %d %v; want 405", status, body)
	}
	if status, body := s.send("", "GET", "/v1/nothing", ""); status != http.StatusUnauthorized {
		t.Errorf("unknown path without an account: %d %v; want 401", status, body)
	}
}

func TestEachStreamRequestRefusesClientsWithoutTheRight(t *testing.T) {
	s, _ := newAccountServer(t)
	secret := s.newAccount("viewer", `{"role":"viewer","names":["other"]}`)
	conn, _, err := websocket.Dial(t.Context(), s.url+wire.Path, &websocket.DialOptions{
		HTTPClient: http.DefaultClient, Subprotocols: []string{wire.Subprotocol}, HTTPHeader: http.Header{"Authorization": {"Bearer " + secret}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	allowed := []wire.Kind{wire.Hello, wire.Touch, wire.Subscribe, wire.Unsubscribe} // Touch is for the stream's own sessions, and a subscription has only events that the client may see
	for kind := wire.Hello; kind <= wire.MaxRequest; kind++ {
		if !kind.IsRequest() || kind == wire.Cancel || kind == wire.Body || kind == wire.Ack {
			continue
		}
		f := wire.Frame{Kind: kind, ID: uint64(kind), Name: "a", Session: 7, Holds: []wire.HoldID{{Session: 7, Name: "a", Token: 1}}}
		f.Method, f.URI = http.MethodGet, []byte("/v1/locks/a")
		if err := conn.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &f)); err != nil {
			t.Fatal(err)
		}
		answer := readFrame(t, t.Context(), conn)
		if answer.Code == wire.CodeUnknownKind {
			continue
		}
		refused := answer.Code == wire.CodeNotPermitted || answer.Status == http.StatusForbidden
		if refused == slices.Contains(allowed, kind) {
			t.Errorf("kind %d: %+v", kind, answer)
		}
		if len(answer.Holds) > 0 {
			t.Errorf("kind %d reveals that a hold of a forbidden name has ended", kind)
		}
	}
}

func TestAccountsWithTheSameNameCannotUseEachOthersTickets(t *testing.T) {
	s, _ := newAccountServer(t)
	a, b := s.newAccount("a", `{"role":"user","names":["orders"]}`), s.newAccount("b", `{"role":"user","names":["orders"]}`)
	_, hold := s.send(a, "POST", "/v1/locks/orders/enqueue", `{"ttl":"30s"}`)
	_, other := s.send(b, "POST", "/v1/locks/orders/enqueue", `{"ttl":"30s"}`)
	ticket, _ := hold["ticket"].(string)
	end := strings.LastIndexByte(ticket, '.')
	session, _ := other["session"].(string)
	for forged, want := range map[string]int{ticket: http.StatusForbidden, ticket[:end]: http.StatusBadRequest, ticket[:end+1] + session: http.StatusNotFound} {
		if status, body := s.send(b, "GET", "/v1/tickets/"+forged, ""); status != want {
			t.Errorf("GET another account's ticket %s: %d %v; want %d", forged, status, body, want)
		}
	}
	for _, method := range []string{"GET", "DELETE", "DELETE"} { // the second one repeats the first
		if status, body := s.send(a, method, "/v1/tickets/"+ticket, ""); status != http.StatusOK {
			t.Errorf("%s its own ticket: %d %v", method, status, body)
		}
	}
}

func TestListOfLocksNamesNoOthers(t *testing.T) {
	s, m := newAccountServer(t)
	secret := s.newAccount("billing", `{"role":"viewer","names":["b","d"]}`)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		if _, err := m.Locks.Enqueue(t.Context(), lock.Request{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	for after, want := range map[string]string{"": `[map[name:b]]b`, "b": `[map[name:d]] <nil>`, "d": `[] <nil>`} {
		_, page := s.send(secret, "GET", "/v1/locks?limit=1&after="+after, "")
		locks, _ := page["locks"].([]any)
		for _, l := range locks {
			maps.DeleteFunc(l.(map[string]any), func(key string, _ any) bool { return key != "name" })
		}
		if got := fmt.Sprint(locks, page["next"]); got != want {
			t.Errorf("locks after %q = %s; want %s", after, got, want)
		}
	}
}

func TestAccountUsesItsOwnNames(t *testing.T) {
	s, _ := newAccountServer(t)
	billing, other := s.newAccount("billing", `{"role":"user","names":["orders"]}`), s.newAccount("other", `{"role":"user","names":["stock"]}`)
	status, hold := s.send(billing, "POST", "/v1/locks/orders/42/acquire", `{"ttl":"30s"}`)
	if status != http.StatusOK {
		t.Fatalf("acquire: %d %v", status, hold)
	}
	session := hold["session"].(string)
	for _, r := range []struct{ method, path, body string }{ // the leader checks none of these
		{"POST", "/v1/sessions/" + session + "/keepalive", ""},
		{"POST", "/v1/locks/stock/keepalive", `{"session":"` + session + `"}`},
		{"GET", "/v1/sessions/" + session, ""},
		{"GET", "/v1/sessions/" + session + "/holds", ""},
	} {
		if status, body := s.send(other, r.method, r.path, r.body); status != http.StatusForbidden {
			t.Errorf("%s %s with another account's session: %d %v; want a refusal", r.method, r.path, status, body)
		}
	}
	if status, body := s.send(other, "DELETE", "/v1/sessions/"+session, ""); status != http.StatusForbidden {
		t.Errorf("another account closed the session: %d %v", status, body)
	}
	if status, body := s.send(billing, "POST", "/v1/locks/orders/42/release", `{"force":true}`); status != http.StatusForbidden || body["needs"] != "operator" {
		t.Errorf("forced release as a user: %d %v", status, body)
	}
	if status, body := s.send(billing, "POST", "/v1/locks/orders/42/release", `{"session":"`+session+`"}`); status != http.StatusOK {
		t.Errorf("release: %d %v", status, body)
	}
	if status, body := s.send(billing, "POST", "/v1/locks/orders/42/release", `{"session":"`+session+`","token":`+fmt.Sprint(int64(hold["token"].(float64)))+`}`); status != http.StatusOK || body["repeated"] != true {
		t.Errorf("repeated release: %d %v", status, body)
	}
	if _, list := s.send(other, "GET", "/v1/locks", ""); len(list["locks"].([]any)) != 0 {
		t.Errorf("another account sees the locks %v", list)
	}
}

func TestSessionOfTheAdminSocketNeedsAnOperator(t *testing.T) {
	a, m := newMemberAPI(t)
	s := accountServer{
		t: t, url: serveWithPolicy(t, a, access.Policy{RequireAccount: true, Anonymous: znode.User}),
		adminAt: serveWithPolicy(t, a, access.Policy{LocalAdmin: true}),
	}
	user, operator := s.newAccount("app", `{"role":"user","names":["*"]}`), s.newAccount("ops", `{"role":"operator","names":["*"]}`)
	_, hold := s.send("admin", "POST", "/v1/locks/a/acquire?ttl=1h", "")
	session := hold["session"].(string)
	for _, secret := range []string{user, ""} {
		for _, r := range [][2]string{
			{"POST", "/v1/locks/a/release?session=" + session},
			{"POST", "/v1/locks/b/acquire?session=" + session},
			{"POST", "/v1/sessions/" + session + "/keepalive"},
			{"GET", "/v1/sessions/" + session},
			{"DELETE", "/v1/sessions/" + session},
		} {
			if status, body := s.send(secret, r[0], r[1], ""); status != http.StatusForbidden || body["needs"] != "operator" {
				t.Errorf("%s %s as a user: %d %v; want a refusal", r[0], r[1], status, body)
			}
		}
	}
	if status, body := s.send(operator, "DELETE", "/v1/sessions/"+session, ""); status != http.StatusOK {
		t.Errorf("an operator closes the session: %d %v", status, body)
	}

	earlier, err := m.Sessions.Open(t.Context(), lease.Options{TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	if status, body := s.send(user, "DELETE", "/v1/sessions/"+sessionText(earlier.Session.ID), ""); status != http.StatusOK {
		t.Errorf("a user closes a session from before the accounts: %d %v", status, body)
	}
}

// With --insecure-no-accounts, a client can acquire a lock through the admin socket, and release it at the other listener.
func TestReleaseInASessionOfTheAdminSocketIsNotForced(t *testing.T) {
	a, _ := newMemberAPI(t)
	s := accountServer{
		t: t, url: serveWithPolicy(t, a, access.Policy{RequireAccount: true, Anonymous: znode.Operator}),
		adminAt: serveWithPolicy(t, a, access.Policy{LocalAdmin: true}),
	}
	for _, secret := range []string{"admin", ""} {
		_, hold := s.send("admin", "POST", "/v1/locks/a/acquire?ttl=1h", "")
		if status, body := s.send(secret, "POST", fmt.Sprint("/v1/locks/a/release?session=", hold["session"]), ""); status != http.StatusOK {
			t.Fatalf("release as %q: %d %v", secret, status, body)
		}
		if _, history := s.send("admin", "GET", "/v1/history/a", ""); strings.Contains(fmt.Sprint(history), "forced") {
			t.Fatalf("after a release as %q, the history is %v; want no forced release", secret, history)
		}
	}
}

func TestEventsNameTheAccount(t *testing.T) {
	s, _ := newAccountServer(t)
	billing := s.newAccount("billing", `{"role":"user","names":["orders"]}`)
	status, hold := s.send(billing, "POST", "/v1/locks/orders/42/acquire", `{"ttl":"30s"}`)
	if status != http.StatusOK {
		t.Fatalf("acquire: %d %v", status, hold)
	}
	if status, body := s.send("admin", "DELETE", "/v1/sessions/"+hold["session"].(string), ""); status != http.StatusOK {
		t.Fatalf("close the session: %d %v", status, body)
	}
	_, history := s.send(billing, "GET", "/v1/history/orders/42", "")
	events, _ := history["events"].([]any)
	if len(events) != 2 {
		t.Fatalf("the history is %v; want two events", history)
	}
	for _, e := range events {
		if account := e.(map[string]any)["account"]; account != "billing" {
			t.Errorf("the account of %v is %v; want billing", e, account)
		}
	}
}

func TestRotatedSecretReplacesTheOldOne(t *testing.T) {
	s, _ := newAccountServer(t)
	old := s.newAccount("job", `{"role":"viewer","names":["*"]}`)
	_, r := s.send("admin", "POST", "/v1/accounts/job/secrets", `{"grace":"0s"}`)
	if status, _ := s.send(old, "GET", "/v1/whoami", ""); status != http.StatusUnauthorized {
		t.Errorf("the old secret still works: %d", status)
	}
	status, who := s.send(r["secret"].(string), "GET", "/v1/whoami", "")
	if status != http.StatusOK || who["role"] != "viewer" || who["proof"] != "secret" {
		t.Errorf("whoami with the new secret: %d %v", status, who)
	}
	if _, account := s.send("admin", "GET", "/v1/accounts/job", ""); len(account["secrets"].([]any)) != 1 || strings.Contains(jsonText(account), "lk_") {
		t.Errorf("the account is %v; want one secret, without its text", account)
	}
}

func jsonText(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// Clients of a listener that requires no account could otherwise prepare an account for later.
func TestPlainListenersDoNotManageAccounts(t *testing.T) {
	a, _ := newMemberAPI(t)
	for _, r := range []string{"GET /v1/accounts", "PUT /v1/accounts/me", "DELETE /v1/accounts/me", "POST /v1/accounts/me/secrets"} {
		method, path, _ := strings.Cut(r, " ")
		body := ""
		if method == "PUT" || method == "POST" {
			body = `{"role":"admin"}`
		}
		if strings.HasSuffix(path, "/secrets") {
			body = "{}"
		}
		if rec := do(t, a, method, path, body); rec.Code != http.StatusForbidden || !strings.Contains(rec.Body.String(), "admin.sock") {
			t.Errorf("%s: %d %s; want 403, and the socket that accepts the request", r, rec.Code, rec.Body)
		}
	}
	if rec := do(t, a, "GET", "/v1/whoami", ""); rec.Code != http.StatusOK || !strings.Contains(rec.Body.String(), `"open":true`) {
		t.Errorf("whoami: %d %s", rec.Code, rec.Body)
	}
}

func TestInvalidAccountsAreRejected(t *testing.T) {
	s, _ := newAccountServer(t)
	for body, field := range map[string]string{
		`{}`:                             "role",
		`{"role":"root"}`:                "role",
		`{"role":"user"}`:                "names",
		`{"role":"user","names":["/a"]}`: "names",
		`{"role":"user","names":["a/"]}`: "names",
		`{"role":"user","name":["a"]}`:   "name",
		`{"role":"admin","names":null}`:  "names",
		`{"role":"user","names":["` + strings.Repeat("a", 20000) + `"]}`: "names",
	} {
		if status, r := s.send("admin", "PUT", "/v1/accounts/x", body); status != http.StatusBadRequest || r["field"] != field || r["fix"] == nil {
			t.Errorf("%.60s: %d %v; want 400 for the field %s", body, status, r, field)
		}
	}
	if status, r := s.send("admin", "PUT", "/v1/accounts/a%20b", `{"role":"admin"}`); status != http.StatusBadRequest || r["field"] != "account" {
		t.Errorf("a name with a space: %d %v", status, r)
	}
}

// A chain of waits can lead to locks of other accounts.
func TestBlockersHideForbiddenNames(t *testing.T) {
	s, m := newAccountServer(t)
	secret := s.newAccount("a", `{"role":"viewer","names":["a"]}`)
	first, second := membertest.OpenSession(t, m), membertest.OpenSession(t, m)
	for _, r := range []lock.Request{{Name: "secret", Session: first}, {Name: "a", Session: second}, {Name: "secret", Session: second}, {Name: "a"}} {
		if _, err := m.Locks.Enqueue(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	_, chain := s.send(secret, "GET", "/v1/locks/a/blockers", "")
	if text := jsonText(chain); strings.Contains(text, `"secret"`) || !strings.Contains(text, "not permitted") {
		t.Errorf("the chain is %s; want the other lock without its name", text)
	}
}

func TestConditionalChangesOfAnAccount(t *testing.T) {
	s, _ := newAccountServer(t)
	change := func(method, path, body, header, value string, want int) (response map[string]any) {
		t.Helper()
		s := s
		s.header = http.Header{header: {value}}
		status, response := s.send("admin", method, "/v1/accounts/ci"+path, body)
		if status != want {
			t.Fatalf("%s with %s %s: %d %v; want %d", method, header, value, status, response, want)
		}
		return response
	}
	tag := func(account map[string]any) string { return fmt.Sprintf(`"%.0f"`, account["version"]) }
	const viewer, admin, failed = `{"role":"viewer","names":["a"],"new_secret":true}`, `{"role":"admin"}`, http.StatusPreconditionFailed
	change("PUT", "", admin, "If-Match", "*", failed)
	first := change("PUT", "", viewer, "If-None-Match", "*", http.StatusOK)
	change("PUT", "", admin, "If-None-Match", "*", failed)
	if _, who := s.send(first["secret"].(string), "GET", "/v1/whoami", ""); who["role"] != "viewer" {
		t.Errorf("the secret of the first create has %v; want the role viewer", who)
	}
	second := change("POST", "/secrets", "", "If-Match", "W/"+tag(first), http.StatusOK)
	change("PUT", "", admin, "If-Match", tag(first), failed)
	change("POST", "/secrets", "", "If-Match", tag(first), failed)
	change("DELETE", "", "", "If-Match", tag(first), failed)
	change("PUT", "", admin, "If-Match", "yesterday", http.StatusBadRequest)
	change("DELETE", "", "", "If-Match", tag(second), http.StatusOK)
	change("PUT", "", admin, "If-Match", tag(second), failed) // it would bring the account back
	change("PUT", "", viewer, "If-None-Match", "*", http.StatusOK)
	change("PUT", "", admin, "If-Match", tag(first), failed) // the version of an earlier account of this name
}

func TestValueIsCreatedOnlyOnce(t *testing.T) {
	m := membertest.StartOne(t)
	a := newAPIOf(t, m, nil)
	s := accountServer{t: t, adminAt: serveWithPolicy(t, a, access.Policy{LocalAdmin: true})}
	for _, want := range []int{http.StatusOK, http.StatusPreconditionFailed} {
		if status, r := s.send("admin", "PUT", "/v1/data/once?version=none", "x"); status != want || r["version"] != 0.0 {
			t.Errorf("%d %v; want %d and the version 0", status, r, want)
		}
	}
	if status, r := s.send("admin", "DELETE", "/v1/data/once?version=none", ""); status != http.StatusBadRequest {
		t.Errorf("DELETE: %d %v; want 400", status, r)
	}
}
