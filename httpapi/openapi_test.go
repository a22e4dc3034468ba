package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/spectest"
)

// loadSpec parses the OpenAPI description, and makes its responses strict.
var loadSpec = sync.OnceValues(func() (*openapi3.T, error) { return spectest.Load(openAPI()) })

func TestResponsesAreCheckedStrictly(t *testing.T) {
	route, _ := findOperation(t, http.MethodPost, "/v1/locks/a/acquire")
	schema := route.Operation.Responses.Status(http.StatusLocked).Value.Content.Get("application/problem+json").Schema.Value
	for field, valid := range map[string]bool{"detail": true, "code": false, "undescribed": false} {
		problem := map[string]any{"type": problemURN + "lock_held", "title": "", "status": 423.0, "code": "lock_held", "detail": ""}
		problem[field] = "internal"
		if err := schema.VisitJSON(problem, openapi3.EnableJSONSchema2020()); (err == nil) != valid {
			t.Errorf("%v with status 423: error %v; want valid = %v", problem, err, valid)
		}
	}
}

func TestSpecIsValid(t *testing.T) {
	doc, err := loadSpec()
	if err != nil {
		t.Fatalf("load: %v", err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatalf("Validate: %v", err)
	}
}

func TestSpecHasEveryRoute(t *testing.T) {
	doc, err := loadSpec()
	if err != nil {
		t.Fatal(err)
	}
	var served, described []string
	for _, r := range routes() {
		served = append(served, r.method+" "+r.pattern)
	}
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			described = append(described, method+" "+path)
		}
	}
	slices.Sort(served)
	slices.Sort(described)
	if !slices.Equal(served, described) {
		t.Errorf("served routes: %q\ndescribed routes: %q", served, described)
	}
}

func TestSpecHasEveryCode(t *testing.T) {
	doc, err := loadSpec()
	if err != nil {
		t.Fatal(err)
	}
	var described []string
	for _, v := range doc.Components.Schemas["Problem"].Value.Properties["code"].Value.Enum {
		described = append(described, v.(string))
	}
	known := append(sidecarCodes(t), "too_many_connections")
	for _, p := range problems {
		known = append(known, p.code)
	}
	slices.Sort(described)
	slices.Sort(known)
	if known = slices.Compact(known); !slices.Equal(described, known) {
		t.Errorf("described codes %q\nknown codes %q", described, known)
	}
}

// A specPattern is a path of the OpenAPI description, such as /v1/locks/{name}.
type specPattern struct {
	pattern string
	param   string // the name of the first parameter, or ""
	match   *regexp.Regexp
}

// specPatterns returns the paths of the description, longest first: the longest matching pattern is the right
// one, because an action follows the name. Call it only if loadSpec has succeeded.
var specPatterns = sync.OnceValue(func() (list []specPattern) {
	doc, _ := loadSpec()
	toRegexp := strings.NewReplacer("{name}", "(.*)", "{ticket}", "(.*)", "{id}", "([^/]+)", ".", `\.`)
	for _, pattern := range slices.SortedFunc(maps.Keys(doc.Paths.Map()), func(a, b string) int { return len(b) - len(a) }) {
		_, rest, _ := strings.Cut(pattern, "{")
		param, _, _ := strings.Cut(rest, "}")
		list = append(list, specPattern{pattern, param, regexp.MustCompile("^" + toRegexp.Replace(pattern) + "$")})
	}
	return list
})

// findOperation returns the description of a request. It has its own routing, so that it also tests that of the
// API.
func findOperation(t testing.TB, method, path string) (*routers.Route, map[string]string) {
	t.Helper()
	doc, err := loadSpec()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range specPatterns() {
		item := doc.Paths.Value(p.pattern)
		op := item.GetOperation(method)
		if op == nil {
			continue
		}
		found := p.match.FindStringSubmatch(path)
		if found == nil {
			continue
		}
		r := &routers.Route{Spec: doc, Path: p.pattern, PathItem: item, Method: method, Operation: op}
		if p.param == "" {
			return r, nil
		}
		return r, map[string]string{p.param: found[1]}
	}
	return nil, nil
}

// do sends a request to a and checks the response against the OpenAPI description. It also checks the
// request, unless the API rejected it as invalid.
func do(t testing.TB, a *API, method, target, body string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	req := httptest.NewRequestWithContext(t.Context(), method, target, strings.NewReader(body))
	if body == "" {
		req.Body = http.NoBody
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	rec := httptest.NewRecorder()
	a.Handler().ServeHTTP(rec, req)
	checkResponse(t, req, body, rec.Code, rec.Header(), rec.Body.Bytes())
	return rec
}

// withoutAbsentFields removes the fields whose null means absent. The description says that only in its introduction,
// because a nullable field has another type in generated clients.
func withoutAbsentFields(body string) string {
	var fields map[string]json.RawMessage
	if !strings.Contains(body, "null") || json.Unmarshal([]byte(body), &fields) != nil {
		return body
	}
	maps.DeleteFunc(fields, func(name string, value json.RawMessage) bool { return onlyDescribes(name) && string(value) == "null" })
	text, _ := json.Marshal(fields)
	return string(text)
}

func checkResponse(t testing.TB, req *http.Request, body string, status int, header http.Header, answer []byte) {
	t.Helper()
	route, params := findOperation(t, req.Method, req.URL.Path)
	if route == nil {
		checkUnmatched(t, status, header, answer)
		return
	}
	again := req.Clone(t.Context())
	if isEmptyBody([]byte(body)) && !strings.HasPrefix(req.URL.Path, "/v1/data/") {
		again.Body, again.ContentLength = http.NoBody, 0
	} else if body != "" {
		body := withoutAbsentFields(body)
		again.Body = io.NopCloser(strings.NewReader(body))
		again.ContentLength = int64(len(body))
		if route.Operation.RequestBody.Value.Content.Get("application/json") != nil {
			again.Header.Set("Content-Type", "application/json")
		}
	}
	in := &openapi3filter.RequestValidationInput{
		Request: again, PathParams: params, Route: route,
		Options: &openapi3filter.Options{IncludeResponseStatus: true, AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
	}
	switch status {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusRequestTimeout:
	default:
		if err := openapi3filter.ValidateRequest(t.Context(), in); err != nil {
			t.Errorf("%s %s %s was accepted with %d, but does not match the description: %v", req.Method, req.URL, body, status, err)
		}
	}
	if route.Operation.Responses.Status(status) == nil {
		t.Errorf("%s %s: status %d is not described", req.Method, req.URL, status)
	}
	spectest.CheckResponse(t, route, req, status, header, answer)
}

// checkUnmatched checks the response to a request that matches no route.
func checkUnmatched(t testing.TB, status int, header http.Header, answer []byte) {
	t.Helper()
	if status != http.StatusNotFound && status != http.StatusMethodNotAllowed {
		t.Errorf("status = %d; want 404 or 405 for an undescribed route", status)
	}
	if got := header.Get("Content-Type"); got != "application/problem+json" {
		t.Errorf("Content-Type = %q; want application/problem+json", got)
	}
	var value any
	if err := json.Unmarshal(answer, &value); err != nil {
		t.Errorf("invalid JSON %s: %v", answer, err)
	}
	doc, _ := loadSpec()
	if err := doc.Components.Schemas["Problem"].Value.VisitJSON(value, openapi3.EnableJSONSchema2020()); err != nil {
		t.Errorf("response %s does not match the schema Problem: %v", answer, err)
	}
}

// decodeJSON returns the JSON object in a response.
func decodeJSON(t testing.TB, rec *httptest.ResponseRecorder) map[string]any {
	t.Helper()
	var m map[string]any
	d := json.NewDecoder(bytes.NewReader(rec.Body.Bytes()))
	if err := d.Decode(&m); err != nil {
		t.Fatalf("invalid JSON %s: %v", rec.Body, err)
	}
	return m
}

// wantProblem checks the status and the error code of a response, and returns its fields.
func wantProblem(t testing.TB, rec *httptest.ResponseRecorder, status int, code string) map[string]any {
	t.Helper()
	if rec.Code != status {
		t.Fatalf("status = %d %s; want %d", rec.Code, rec.Body, status)
	}
	m := decodeJSON(t, rec)
	if m["code"] != code || m["status"] != float64(status) || fmt.Sprint(m["type"]) != problemURN+code {
		t.Errorf("problem = %v; want code %q, status %d and its type", m, code, status)
	}
	return m
}

// wantFields checks the status and some fields of a response, and returns all fields.
func wantFields(t *testing.T, rec *httptest.ResponseRecorder, status int, want map[string]any) map[string]any {
	t.Helper()
	got := decodeJSON(t, rec)
	if rec.Code != status {
		t.Fatalf("status %d %s; want %d", rec.Code, rec.Body, status)
	}
	for k, v := range want {
		if fmt.Sprint(got[k]) != fmt.Sprint(v) {
			t.Errorf("%s = %v; want %v in %s", k, got[k], v, rec.Body)
		}
	}
	return got
}

// The API accepts exactly the described fields and parameters. An error for an unknown one lists those that
// are accepted.
func TestSpecHasEveryField(t *testing.T) {
	doc, err := loadSpec()
	if err != nil {
		t.Fatal(err)
	}
	b := newFixture()
	a := b.start(t)
	accepted := func(method, path, body string) []string {
		rec := httptest.NewRecorder()
		a.Handler().ServeHTTP(rec, httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body)))
		fix, _ := decodeJSON(t, rec)["fix"].(string)
		_, list, _ := strings.Cut(fix, " are ")
		if list == "" {
			return nil
		}
		return slices.Sorted(slices.Values(strings.Split(list, ", ")))
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			if !strings.HasPrefix(path, "/v1/") || path == wire.Path {
				continue
			}
			target := strings.NewReplacer("{name}", "a", "{ticket}", "t", "{id}", "0000000000000007").Replace(path)
			var query, body []string
			for _, p := range op.Parameters {
				if p.Value.In == openapi3.ParameterInQuery {
					query = append(query, p.Value.Name)
				}
			}
			// Only a sidecar accepts max_hold. It is the last parameter, because generated clients pass them by position.
			hasMaxHold := strings.HasSuffix(path, "/acquire") || strings.HasSuffix(path, "/campaign")
			if hasMaxHold {
				if last := query[len(query)-1]; last != "max_hold" {
					t.Errorf("the last parameter of %s is %s; want max_hold", path, last)
				}
				query = query[:len(query)-1]
			}
			slices.Sort(query)
			if got := accepted(method, target+"?nothing=1", ""); !slices.Equal(got, query) {
				t.Errorf("%s %s accepts the parameters %q; the description has %q", method, path, got, query)
			}
			if op.RequestBody == nil || op.RequestBody.Value.Content.Get("application/json") == nil {
				continue
			}
			body = slices.Sorted(maps.Keys(op.RequestBody.Value.Content.Get("application/json").Schema.Value.Properties))
			got := accepted(method, target, `{"nothing":1}`)
			if hasMaxHold {
				got = append(got, "max_hold")
				slices.Sort(got)
			}
			if !slices.Equal(got, body) {
				t.Errorf("%s %s accepts the fields %q; the description has %q", method, path, got, body)
			}
		}
	}
}
