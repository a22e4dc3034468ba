package httpapi

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestInvalidInputNamesItsField(t *testing.T) {
	const acquire, release, keepalive = "POST /v1/locks/a/acquire", "POST /v1/locks/a/release", "POST /v1/locks/a/keepalive"
	tests := []struct {
		name, request, body string
		field, detail       string // detail: part of the problem's detail
	}{
		{"invalid JSON", acquire, `{"ttl"`, "body", "not JSON"},
		{"text after the object", acquire, `{} {}`, "body", "not JSON"},
		{"form of curl -d", acquire, "ttl=30s", "body", "is a form, not JSON; send JSON, or put the fields into the query: ?ttl=30s"},
		{"array", acquire, `[1]`, "body", "not a JSON object"},
		{"unknown field", acquire, `{"tll":"30s"}`, "tll", "not a field of this request"},
		{"field in upper case", acquire, `{"TTL":"30s"}`, "TTL", "not a field of this request"},
		{"field of another request", acquire, `{"token":1}`, "token", "not a field of this request"},
		{"duplicate field", acquire, `{"ttl":"30s","ttl":"40s"}`, "ttl", "twice"},
		{"null", acquire, `{"ttl":null}`, "ttl", "is null"},
		{"duration as a number", acquire, `{"ttl":30}`, "ttl", `"30s"`},
		{"duration without a unit", acquire, `{"ttl":"30"}`, "ttl", `"30s"`},
		{"wait as a number", acquire, `{"wait":0}`, "wait", `"30s"`},
		{"negative wait", acquire, `{"wait":"-1s"}`, "wait", "not a duration"},
		{"wait above the limit", acquire, `{"wait":"2h"}`, "wait", "1h0m0s"},
		{"number for a string", acquire, `{"owner":7}`, "owner", "not a string"},
		{"short session id", acquire, `{"session":"7"}`, "session", "not a session id"},
		{"session id in upper case", acquire, `{"session":"19A0000000000000"}`, "session", "not a session id"},
		{"session with a ttl", acquire, `{"session":"0000000000000007","ttl":"5s"}`, "session", "cannot be combined with ttl"},
		{"owner above the limit", acquire, `{"owner":"` + strings.Repeat("x", 1025) + `"}`, "owner", "1025 bytes"},
		{"request id above the limit", acquire, `{"request_id":"` + strings.Repeat("x", 129) + `"}`, "request_id", "129 bytes"},
		{"labels above the limit", acquire, `{"labels":{"k":"` + strings.Repeat("x", 4096) + `"}}`, "labels", "4097 bytes"},
		{"metadata above the limit", acquire, `{"metadata":{"k":"` + strings.Repeat("x", 8192) + `"}}`, "metadata", "8193 bytes"},
		{"labels of numbers", acquire, `{"labels":{"k":1}}`, "labels", "object of strings"},
		{"labels as text", acquire, `{"labels":"k"}`, "labels", "object of strings"},
		{"query with a body", acquire + "?ttl=5s", `{"wait":"1s"}`, "query", "cannot be combined with a body"},
		{"query with a broken body", acquire + "?ttl=5s", `{]`, "query", "cannot be combined with a body"},
		{"unknown parameter", acquire + "?tll=5s", "", "tll", "not a parameter"},
		{"duplicate parameter", acquire + "?ttl=5s&ttl=6s", "", "ttl", "more than once"},
		{"labels in the query", acquire + "?labels=a", "", "labels", "not a parameter"},
		{"invalid escape in the query", acquire + "?ttl=%zz", "", "query", "well formed"},
		{"release without a session", release, "", "session", "missing"},
		{"reason without force", release, `{"session":"0000000000000007","reason":"x"}`, "reason", "forced release"},
		{"force as a string", release, `{"force":"true"}`, "force", "neither true nor false"},
		{"token as a string", release, `{"session":"0000000000000007","token":"9"}`, "token", "not a number"},
		{"token with a fraction", release, `{"session":"0000000000000007","token":9.5}`, "token", "whole number"},
		{"token above the limit", release, `{"session":"0000000000000007","token":9007199254740992}`, "token", "whole number"},
		{"keepalive without a session", keepalive, "", "session", "missing"},
		{"fence check without a token", "POST /v1/fences/a/check", "", "token", "missing"},
		{"acquire without a name", "POST /v1/locks//acquire", "", "name", "missing"},
		{"read without a name", "GET /v1/locks/", "", "name", "missing"},
		{"name with a double slash", "POST /v1/locks/a//b/acquire", "", "name", "two slashes in a row"},
		{"name with a dot segment", "POST /v1/locks/a/../acquire", "", "name", `the part ".."`},
		{"name with a trailing slash", "GET /v1/locks/a/", "", "name", "ends with a slash"},
		{"name with a control character", "GET /v1/locks/a%00", "", "name", "U+0000, which is not allowed"},
		{"name with invalid UTF-8", "GET /v1/locks/a%ff", "", "name", "0xFF, which is not valid UTF-8"},
		{"name with an emoji", "POST /v1/locks/deploy%F0%9F%98%80/acquire", "", "name", "U+1F600, which is not allowed"},
		{"reserved name", "POST /v1/locks/zookeeper/quota/acquire", "", "name", "reserved"},
		{"name above the limit", "GET /v1/locks/" + strings.Repeat("x", 1025), "", "name", "1025 bytes"},
		{"invalid session id", "GET /v1/sessions/xyz", "", "id", "not a session id"},
		{"prefix with a leading slash", "GET /v1/locks?prefix=/a", "", "prefix", "slash"},
		{"page of no entries", "GET /v1/locks?limit=-1", "", "limit", "from 1 to 1000"},
		{"page of size 0", "GET /v1/sessions?limit=0", "", "limit", "from 1 to 1000"},
		{"unknown consistency", "GET /v1/locks/a?consistency=strong", "", "consistency", "unknown"},
		{"invalid revision", "GET /v1/locks/a?min_revision=x", "", "min_revision", "not a revision"},
		{"invalid event id", "GET /v1/events?last_event_id=7", "", "last_event_id", "not the id"},
		{"query on a route without parameters", "DELETE /v1/tickets/t?wait=1s", "", "wait", "not a parameter"},
		{"missing ticket", "GET /v1/tickets/", "", "ticket", "missing"},
	}
	a := newFixture().start(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			method, path, _ := strings.Cut(tt.request, " ")
			m := wantProblem(t, do(t, a, method, path, tt.body), http.StatusBadRequest, "bad_request")
			if m["field"] != tt.field || !strings.Contains(m["detail"].(string), tt.detail) || m["fix"] == "" {
				t.Errorf("problem = %v; want field %q and %q in its detail", m, tt.field, tt.detail)
			}
		})
	}
}

func TestErrorsSuggestAPathOrNameALimit(t *testing.T) {
	a := newFixture().start(t)
	for _, tc := range []struct{ path, body, fix string }{
		{"/v1/locks/orders/42/acquir", "", `did you mean "acquire" instead of "acquir"?`},
		{"/v1/locks/orders/42/renew", "", `did you mean "keepalive" instead of "renew"?`},
		{"/v1/semaphores/a/extend", "", `did you mean "keepalive" instead of "extend"?`},
		{"/v1/sessions/3f0a6c1b52e9d705/renew", "", `did you mean "keepalive" instead of "renew"?`},
		{"/v1/locks/a/unlock", "", `did you mean "release" instead of "unlock"?`},
		{"/v1/elections/a/release", "", `did you mean "resign" instead of "release"?`},
		{"/v1/lock/orders/42/acquire", "", `did you mean "locks" instead of "lock"?`},
		{"/v1/locks/a/acquire", strings.Repeat(" ", a.limits.MaxBodyBytes+1), "raise --max-body-bytes"},
	} {
		if fix, _ := decodeJSON(t, do(t, a, http.MethodPost, tc.path, tc.body))["fix"].(string); !strings.Contains(fix, tc.fix) {
			t.Errorf("%s: the fix is %q; want %q", tc.path, fix, tc.fix)
		}
	}
}

func TestErrorsSuggestNoActionThatTheCollectionLacks(t *testing.T) {
	a := newFixture().start(t)
	for _, path := range []string{"/v1/fences/a/renew", "/v1/fences/a/acquire", "/v1/locks/renew", "/renew"} {
		if fix := decodeJSON(t, do(t, a, http.MethodPost, path, ""))["fix"]; fix != nil {
			t.Errorf("%s: the fix is %q; want none", path, fix)
		}
	}
}

// Without the rejected field, or with force, each of these requests could end another hold or skip a check.
func TestErrorsAdviseNoUnsafeStep(t *testing.T) {
	const release = "POST /v1/locks/a/release"
	unsafe := regexp.MustCompile(`leave .*out|omit|remove|no body|set force`)
	a := newFixture().start(t)
	for _, tt := range []struct{ request, body, fix string }{
		{release, `{"token":null}`, "do not send this one"},
		{release, `{"session":null}`, "do not send this one"},
		{release, `{"request_id":null}`, "give it a value"},
		{release, `{"generation":null}`, "give it a value"},
		{release, `{"token":}`, "JSON object"},
		{release, `[9]`, "an object"},
		{release, `{"Token":9}`, "token"},
		{release, `{"token":9}`, "give the session"},
		{release + "?tokn=9", "", "token"},
		{release + "?token=null", "", "earlier response"},
		{"POST /v1/semaphores/a/release", `{"token":9}`, "give the session"},
		{"POST /v1/locks/a/keepalive", `{"token":null}`, "do not send this one"},
		{"POST /v1/locks/a/acquire", `{"last_token":null}`, "give it a value"},
		{"POST /v1/locks/a/acquire", `{"owner":null,"reentrant":true}`, "give it a value"},
		{"DELETE /v1/data/a?token=9", "", "if_token"},
		{"DELETE /v1/data/a?version=null", "", "earlier response"},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		fix, _ := wantProblem(t, do(t, a, method, path, tt.body), http.StatusBadRequest, "bad_request")["fix"].(string)
		if unsafe.MatchString(fix) || !strings.Contains(fix, tt.fix) {
			t.Errorf("%s %s: the fix is %q; want a safe one with %q", tt.request, tt.body, fix, tt.fix)
		}
	}
}

func TestUnknownRoutes(t *testing.T) {
	tests := []struct {
		name, method, path string
		status             int
		code, allow        string
	}{
		{"unknown path", "GET", "/v2", 404, "unknown_route", ""},
		{"root path", "GET", "/", 404, "unknown_route", ""},
		{"missing action", "POST", "/v1/locks/a", 404, "unknown_route", ""},
		{"unknown action", "POST", "/v1/locks/a/steal", 404, "unknown_route", ""},
		{"action of another collection", "POST", "/v1/fences/a/acquire", 404, "unknown_route", ""},
		{"trailing slash", "POST", "/v1/sessions/", 404, "unknown_route", ""},
		{"wrong method for a lock", "PUT", "/v1/locks/a", 405, "method_not_allowed", "POST, GET, HEAD"},
		{"wrong method for a list", "DELETE", "/v1/sessions", 405, "method_not_allowed", "POST, GET, HEAD"},
		{"wrong method for the health", "POST", "/healthz", 405, "method_not_allowed", "GET, HEAD, OPTIONS"},
	}
	a := newFixture().start(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rec := do(t, a, tt.method, tt.path, "")
			m := wantProblem(t, rec, tt.status, tt.code)
			if got := rec.Header().Get("Allow"); got != tt.allow {
				t.Errorf("Allow = %q; want %q", got, tt.allow)
			}
			if list, _ := m["routes"].([]any); tt.status == 404 && len(list) != len(routes()) {
				t.Errorf("routes = %v; want all routes", list)
			}
		})
	}
}

func TestBodySizeAndContentTypeAreChecked(t *testing.T) {
	b := newFixture()
	b.Limits.MaxBodyBytes = 100
	a := b.start(t)
	const path = "/v1/locks/a/acquire"
	long := `{"owner":"` + strings.Repeat("x", 100) + `"}`
	exact := `{"owner":"` + strings.Repeat("x", 88) + `"}`

	rec := do(t, a, http.MethodPost, path, long)
	wantProblem(t, rec, http.StatusRequestEntityTooLarge, "body_too_large")
	if rec.Header().Get("Connection") != "close" {
		t.Errorf("Connection = %q; want close", rec.Header().Get("Connection"))
	}
	if rec := do(t, a, http.MethodPost, path, exact); rec.Code != http.StatusOK {
		t.Errorf("body of exactly the limit: %d %s; want 200", rec.Code, rec.Body)
	}
	for media, want := range map[string]int{
		"":                                  http.StatusOK,
		"application/json":                  http.StatusOK,
		"application/json; charset=utf-8":   http.StatusOK,
		"application/x-www-form-urlencoded": http.StatusOK, // the default of curl -d
		"application/vnd.x+json":            http.StatusOK,
		"text/xml":                          http.StatusUnsupportedMediaType,
		"application/":                      http.StatusUnsupportedMediaType,
	} {
		if rec := do(t, a, http.MethodPost, path, `{}`, "Content-Type", media); rec.Code != want {
			t.Errorf("Content-Type %q: %d %s; want %d", media, rec.Code, rec.Body, want)
		}
	}
}

func TestCrossOriginChangesAreRejected(t *testing.T) {
	a := newFixture().start(t)
	rec := do(t, a, http.MethodPost, "/v1/locks/a/release?force=true", "", "Sec-Fetch-Site", "cross-site")
	wantProblem(t, rec, http.StatusForbidden, "cross_origin")
	rec = do(t, a, http.MethodPost, "/v1/locks/a/release?force=true", "", "Origin", "http://evil.example.com")
	wantProblem(t, rec, http.StatusForbidden, "cross_origin")
	if rec := do(t, a, http.MethodPost, "/v1/locks/a/acquire", "", "Sec-Fetch-Site", "same-origin"); rec.Code != http.StatusOK {
		t.Errorf("same origin: %d %s; want 200", rec.Code, rec.Body)
	}
}

func TestErrorsSayWhatToSend(t *testing.T) {
	a := newFixture().start(t)
	for request, want := range map[string]string{
		"POST /v1/locks/a/acquire?ttl=1d": "24h",
		"PUT /v1/locks/a":                 "POST /v1/locks/{name}/acquire",
		"DELETE /v1/locks/a/b":            "POST /v1/locks/{name}/release",
		"DELETE /v1/elections/a":          "POST /v1/elections/{name}/resign",
		"PUT /v1/sessions":                "POST, GET",
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := do(t, a, method, path, "").Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s: the response is %s; want a fix with %q", request, got, want)
		}
	}
}
