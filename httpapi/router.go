package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/lockkeeper/lockkeeper/internal/text/suggest"
)

// newRouter returns a gin engine that serves routes. A name can contain slashes, so only a gin wildcard can
// match it. A wildcard takes the whole rest of the path, including an action such as /acquire. So all routes with the
// same path before {name} or {ticket} share one wildcard, and a [collection] separates the name from the action.
// HEAD works like GET, without a body.
func (a *API) newRouter(routes []route) *gin.Engine {
	gin.SetMode(gin.ReleaseMode) // otherwise gin prints every route to standard output
	e := gin.New()
	e.RedirectTrailingSlash = false // names are never corrected, only accepted or rejected
	e.RedirectFixedPath = false
	e.HandleMethodNotAllowed = true
	e.Use(a.checkListener)

	collections := map[string]collection{}
	for i := range routes {
		r := &routes[i]
		r.metrics = a.metrics.newRouteMetrics(r.method + " " + r.pattern)
		start, action, hasName := r.splitPattern()
		if !hasName {
			e.Match(methodsOf(r), strings.ReplaceAll(r.pattern, "{id}", ":id"), func(g *gin.Context) { a.serve(g, r, g.Param("id")) })
			continue
		}
		c := collections[start]
		if c == nil {
			c = collection{}
			collections[start] = c
		}
		for _, method := range methodsOf(r) {
			if !c.hasMethod(method) {
				e.Handle(method, start+"*rest", func(g *gin.Context) { a.serveCollection(g, c) })
			}
			c.add(method, action, r)
		}
	}
	e.NoRoute(a.serveUnmatched)
	e.NoMethod(func(g *gin.Context) { a.serve(g, a.metrics.unmatched(wrongMethod), "") })
	return e
}

func methodsOf(r *route) []string {
	if r.probe {
		return []string{http.MethodGet, http.MethodHead, http.MethodOptions}
	}
	if r.method == http.MethodGet {
		return []string{http.MethodGet, http.MethodHead}
	}
	return []string{r.method}
}

// splitPattern sets r.variable, and returns the parts of the pattern before and after {name} or {ticket}. ok is false
// if the pattern has neither; an {id} is only one segment, for which gin has parameters.
func (r *route) splitPattern() (start, action string, ok bool) {
	for _, r.variable = range []string{"{name}", "{ticket}"} {
		if start, action, ok = strings.Cut(r.pattern, r.variable); ok {
			return start, action, true
		}
	}
	r.variable = ""
	return "", "", false
}

// wrongMethod returns the error for a method that a path does not have. Below a collection, it lists the routes for a name.
func wrongMethod(c *call) error {
	var named []string
	for _, r := range routes() {
		if start, _, ok := r.splitPattern(); ok && strings.HasPrefix(c.r.URL.Path, start) {
			named = append(named, r.method+" "+r.pattern)
		}
	}
	choices := cmp.Or(strings.Join(named, ", "), c.w.Header().Get("Allow"))
	return &fixError{kind: errWrongMethod, text: errWrongMethod.Error(), fix: "send one of these: " + choices}
}

// actionSynonyms maps the words of other tools, of the CLI and of other collections to the actions that they may mean.
var actionSynonyms = map[string]string{
	"renew": "keepalive", "refresh": "keepalive", "extend": "keepalive", "heartbeat": "keepalive",
	"lock": "acquire", "acquire": "campaign", "elect": "campaign",
	"unlock": "release", "release": "resign",
}

// unknownRoute returns the error for a path without a route. It suggests a path if the action is a synonym of one that
// the collection has, or if one segment seems to be mistyped.
func unknownRoute(c *call) error {
	segments := strings.Split(c.r.URL.Path, "/")
	action := segments[len(segments)-1]
	var words []string
	for _, r := range routes() {
		pattern := strings.Split(r.pattern, "/") // "", "v1", the collection, the name, the action
		if len(pattern) == 5 && len(segments) >= 5 && pattern[2] == segments[2] && pattern[4] == actionSynonyms[action] {
			return mistypedRoute(action, pattern[4])
		}
		words = append(words, pattern...)
	}
	for _, i := range []int{2, len(segments) - 1} { // the collection, and the action; a name is between them
		if i >= len(segments) || segments[i] == "" || slices.Contains(words, segments[i]) {
			continue
		}
		if near := suggest.Nearest(segments[i], words); near != "" {
			return mistypedRoute(segments[i], near)
		}
	}
	return errUnknownRoute
}

func mistypedRoute(typed, meant string) error {
	return &fixError{kind: errUnknownRoute, text: errUnknownRoute.Error(), fix: fmt.Sprintf("did you mean %q instead of %q?", meant, typed)}
}

// A collection has the routes below one path, such as /v1/locks/. Its outer key is the action after the name, for
// example "/acquire", and its inner key the method. The action is empty for routes without one.
type collection map[string]map[string]*route

func (l collection) add(method, action string, r *route) {
	if l[action] == nil {
		l[action] = map[string]*route{}
	}
	l[action][method] = r
}

// hasMethod reports whether any route of the collection accepts method.
func (l collection) hasMethod(method string) bool {
	for _, routes := range l {
		if routes[method] != nil {
			return true
		}
	}
	return false
}

// serveCollection handles a request below the path of l.
func (a *API) serveCollection(g *gin.Context, l collection) {
	r, name, err := l.find(g.Request.Method, strings.TrimPrefix(g.Param("rest"), "/"), g.Writer.Header())
	if err != nil {
		r = a.metrics.unmatched(func(c *call) error {
			if errors.Is(err, errUnknownRoute) {
				return unknownRoute(c)
			}
			return err
		})
	}
	a.serve(g, r, name)
}

// find returns the route for a request and the name in its path. rest is the path below the collection. If an
// action requires another method, find sets the header Allow in response.
//
// If the last segment is an action of the collection, it is never part of the name, whatever the method. So
// "GET /v1/locks/a/acquire" fails instead of returning the lock "a/acquire": a script that forgot "-X POST"
// must not continue without a lock. If a name ends like an action, clients add a slash: "GET
// /v1/locks/a/acquire/" returns the lock "a/acquire". For a name of one segment, the slash is optional.
func (l collection) find(method, rest string, response http.Header) (r *route, name string, err error) {
	nameRoute := l[""][method]
	if name, ok := strings.CutSuffix(rest, "/"); ok && nameRoute != nil {
		if last := name[strings.LastIndexByte(name, '/')+1:]; l["/"+last] != nil {
			return nameRoute, name, nil
		}
	}
	i := strings.LastIndexByte(rest, '/')
	switch {
	case i >= 0 && l[rest[i:]][method] != nil:
		return l[rest[i:]][method], rest[:i], nil
	case i >= 0 && l[rest[i:]] != nil:
		allow := slices.Sorted(maps.Keys(l[rest[i:]]))
		response.Set("Allow", strings.Join(allow, ", "))
		fix := fmt.Sprintf("send it as %s (curl -X %s)", allow[0], allow[0])
		if nameRoute != nil { // the method is valid for a name without an action
			fix += fmt.Sprintf("; if %q is the whole name, end the path with a slash", shorten(rest))
		}
		return nil, "", &fixError{kind: errWrongMethod, text: rest[i+1:] + " requires " + allow[0], fix: fix}
	case nameRoute == nil: // the action is missing or unknown
		return nil, "", errUnknownRoute
	}
	return nameRoute, rest, nil
}
