package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A browser sends the requests of a page, with the cookie that it has.
type browser struct {
	t      *testing.T
	cookie *http.Cookie // nil: not logged in
}

// send sends a request, and returns the status and the fields of the response. header has names and values.
func (b *browser) send(method, url, body string, header ...string) (status int, response map[string]any) {
	b.t.Helper()
	r := http.Request{Header: http.Header{"Sec-Fetch-Site": {"same-origin"}}}
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	if b.cookie != nil {
		r.AddCookie(b.cookie)
	}
	resp := httpcall.MustSend(b.t, httpcall.Request{Method: method, URL: url, Body: body, Header: r.Header})
	if path := resp.Request.URL.Path; path == "/v1/login" || path == "/v1/whoami" {
		checkResponse(b.t, resp.Request, body, resp.StatusCode, resp.Header, resp.Body)
	}
	for _, cookie := range resp.Cookies() {
		if b.cookie = cookie; cookie.MaxAge < 0 {
			b.cookie = nil
		}
	}
	if err := json.Unmarshal(resp.Body, &response); err != nil {
		b.t.Fatalf("%s %s: %s is not JSON: %v", method, url, resp.Body, err)
	}
	return resp.StatusCode, response
}

func TestLoginWorksAtEveryMemberUntilItsSecretIsReplaced(t *testing.T) {
	members := membertest.Start(t, 3)
	var urls []string
	for _, m := range members {
		named := func(c *Config) { c.Cluster = func() string { return "c1" } }
		urls = append(urls, serveWithPolicy(t, newAPIOf(t, m, nil, named), access.Policy{RequireAccount: true}))
	}
	s := accountServer{t: t, url: urls[0], adminAt: serveWithPolicy(t, newAPIOf(t, members[0], nil), access.Policy{LocalAdmin: true})}
	secret := s.newAccount("billing", `{"role":"user","names":["orders"]}`)

	b := &browser{t: t}
	status, response := b.send("POST", urls[1]+"/v1/login", `{"secret":"`+secret+`\n"}`)
	if status != http.StatusOK || response["role"] != "user" || response["expires"] == nil || b.cookie == nil {
		t.Fatalf("login: %d %v, cookie %v", status, response, b.cookie)
	}
	if c := b.cookie; c.Name != "__Host-lockkeeper-c1" || !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteStrictMode || c.Path != "/" || c.Domain != "" || c.MaxAge != 12*60*60 {
		t.Errorf("the cookie is %+v", c)
	}
	if secret := secret[len("lk_billing_"):]; strings.Contains(b.cookie.Value, secret) {
		t.Error("the cookie shows the secret")
	}
	for _, url := range urls {
		if status, who := b.send("GET", url+"/v1/whoami", ""); status != http.StatusOK || who["role"] != "user" {
			t.Errorf("whoami at %s: %d %v", url, status, who)
		}
	}
	if status, hold := b.send("POST", urls[2]+"/v1/locks/orders/42/acquire", `{"ttl":"30s"}`); status != http.StatusOK {
		t.Errorf("acquire: %d %v", status, hold)
	}
	if status, hold := b.send("POST", urls[2]+"/v1/locks/stock/acquire", `{"ttl":"30s"}`); status != http.StatusForbidden || hold["account"] != "billing" {
		t.Errorf("acquire another account's name: %d %v", status, hold)
	}

	if status, r := s.send("admin", "POST", "/v1/accounts/billing/secrets", `{"grace":"0s"}`); status != http.StatusOK {
		t.Fatalf("rotate: %d %v", status, r)
	}
	if err := members[2].Store.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if status, r := b.send("GET", urls[2]+"/v1/whoami", ""); status != http.StatusUnauthorized || r["fix"] != "log in again" || b.cookie != nil {
		t.Errorf("whoami after the secret was replaced: %d %v, cookie %v; want 401 and no cookie", status, r, b.cookie)
	}
}

func TestLogoutRemovesTheCookie(t *testing.T) {
	s, _ := newAccountServer(t)
	b := &browser{t: t}
	b.send("POST", s.url+"/v1/login", `{"secret":"`+s.newAccount("ops", `{"role":"admin"}`)+`"}`)
	if status, r := b.send("DELETE", s.url+"/v1/login", ""); status != http.StatusOK || r["state"] != "logged_out" || b.cookie != nil {
		t.Errorf("logout: %d %v, cookie %v", status, r, b.cookie)
	}
	if status, _ := b.send("GET", s.url+"/v1/whoami", ""); status != http.StatusUnauthorized {
		t.Errorf("whoami after the logout: %d; want 401", status)
	}
}

// Browsers send the cookie also for pages whose origin differs only in the port or in a part of the host name.
func TestOtherPagesCannotUseTheLogin(t *testing.T) {
	s, _ := newAccountServer(t)
	b := &browser{t: t}
	secret := s.newAccount("ops", `{"role":"admin"}`)
	b.send("POST", s.url+"/v1/login", `{"secret":"`+secret+`"}`)
	cookie := b.cookie
	for _, tc := range []struct {
		method, path string
		header       []string
		status       int
	}{
		{"GET", "/v1/locks", []string{"Sec-Fetch-Site", "same-site"}, 401},
		{"GET", "/v1/locks", []string{"Sec-Fetch-Site", "none"}, 200}, // the user has opened the address
		{"POST", "/v1/locks/a/enqueue", []string{"Sec-Fetch-Site", "same-site"}, 401},
		{"POST", "/v1/locks/a/enqueue", []string{"Sec-Fetch-Site", "", "Origin", "https://wiki.example.com"}, 403}, // an old browser
		{"POST", "/v1/locks/a/enqueue", []string{"Origin", s.url}, 200},
		{"DELETE", "/v1/login", []string{"Sec-Fetch-Site", "cross-site"}, 403},
	} {
		if status, r := b.send(tc.method, s.url+tc.path, "", tc.header...); status != tc.status {
			t.Errorf("%s %s with %q: %d %v; want %d", tc.method, tc.path, tc.header, status, r, tc.status)
		}
		if b.cookie != cookie {
			t.Fatalf("%s %s with %q has changed the cookie", tc.method, tc.path, tc.header)
		}
	}
	b.cookie = nil
	if status, _ := b.send("POST", s.url+"/v1/login", `{"secret":"`+secret+`"}`, "Sec-Fetch-Site", "cross-site"); status != http.StatusForbidden || b.cookie != nil {
		t.Errorf("login by a page of another site: %d, cookie %v; want 403 and none", status, b.cookie)
	}
}

func TestLoginNeedsAValidSecret(t *testing.T) {
	s, _ := newAccountServer(t)
	s.newAccount("ops", `{"role":"admin"}`)
	b := &browser{t: t}
	for body, want := range map[string]int{
		`{"secret":"lk_ops_wrong"}`:    http.StatusUnauthorized,
		`{"secret":"lk_nobody_wrong"}`: http.StatusUnauthorized,
		`{"secret":"password"}`:        http.StatusBadRequest,
		`{}`:                           http.StatusBadRequest,
		``:                             http.StatusBadRequest,
	} {
		if status, r := b.send("POST", s.url+"/v1/login", body); status != want || r["fix"] == nil || b.cookie != nil {
			t.Errorf("login with %s: %d %v; want %d and no cookie", body, status, r, want)
		}
	}
	b.cookie = &http.Cookie{Name: "__Host-lockkeeper-", Value: "AAAA"}
	if status, _ := b.send("GET", s.url+"/v1/whoami", ""); status != http.StatusUnauthorized || b.cookie != nil {
		t.Errorf("whoami with an invalid cookie: %d, cookie %v; want 401 and no cookie", status, b.cookie)
	}
}

// A member that is behind may not know the secret of a login that is valid at the others.
func TestMemberWithoutQuorumKeepsTheCookie(t *testing.T) {
	members := membertest.Start(t, 3)
	url := serveWithPolicy(t, newAPIOf(t, members[0], nil), access.Policy{RequireAccount: true})
	membertest.Isolate(members[0])
	b := &browser{t: t, cookie: &http.Cookie{Name: "__Host-lockkeeper-", Value: "AAAA"}}
	if status, _ := b.send("GET", url+"/v1/whoami", ""); status != http.StatusUnauthorized || b.cookie == nil {
		t.Errorf("whoami: %d, cookie %v; want 401, and the cookie", status, b.cookie)
	}
}

func TestListenerWithoutAccountsNeedsNoLogin(t *testing.T) {
	a, _ := newMemberAPI(t)
	rec := do(t, a, "POST", "/v1/login", `{"secret":"lk_ops_wrong"}`)
	wantFields(t, rec, http.StatusOK, map[string]any{"open": true, "expires": nil})
	if rec.Header().Get("Set-Cookie") != "" {
		t.Errorf("the response has the cookie %s", rec.Header().Get("Set-Cookie"))
	}
	wantFields(t, do(t, a, "GET", "/v1/whoami", "", "Cookie", "__Host-lockkeeper-=AAAA"), http.StatusOK, map[string]any{"open": true})
}
