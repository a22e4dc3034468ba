package sidecar

import (
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"
)

func TestEachRouteOfAMemberHasARow(t *testing.T) {
	t.Parallel()
	var problem struct{ Routes []string }
	must(0, json.Unmarshal([]byte(request(t, http.MethodGet, member+"/v1/unknown", "").text), &problem))
	variable, rows := regexp.MustCompile(`{\w+}`), 0
	for _, name := range problem.Routes {
		method, pattern, _ := strings.Cut(name, " ")
		if !strings.HasPrefix(pattern, "/v1/") {
			continue
		}
		rows++
		if r, _ := findRoute(method, variable.ReplaceAllString(pattern, "a/release/b")); r.pattern != pattern {
			t.Errorf("%s gets the row %q; give it its own in routes", name, r.pattern)
		}
	}
	if rows != len(routes) {
		t.Errorf("the table has %d rows, but a member has %d routes", len(routes), rows)
	}
}

func TestEachRouteThatGrantsCanBeUndone(t *testing.T) {
	t.Parallel()
	for _, r := range routes {
		if !r.effect.joinsQueue() && r.effect != enters {
			continue
		}
		if undo, _ := findRoute(http.MethodPost, path.Join(path.Dir(r.pattern), r.undo)); !undo.effect.givesUp() || undo.kind != r.kind {
			t.Errorf("%s is undone by %+v", r.pattern, undo)
		}
	}
}

func TestUnknownRouteIsTreatedWithCaution(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]route{
		"POST /v1/locks/a/new":   {effect: reports, kind: Lock},
		"POST /v1/members/1/new": {effect: onlyAtMembers},
		"POST /v1/new/keepalive": {},
		"GET /v1/new":            {repeat: readOnly},
	} {
		method, at, _ := strings.Cut(name, " ")
		if got, _ := findRoute(method, at); got != want {
			t.Errorf("%s has the route %+v; want %+v", name, got, want)
		}
	}
}
