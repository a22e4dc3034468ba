package probe

import (
	"net/http"
	"path"
	"strings"
)

// WithoutRedirects serves a path such as //leader as /leader. The mux alone would redirect the request, and curl -f and
// many health checks take a redirect for a success.
func WithoutRedirects(mux http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { mux.ServeHTTP(w, CleanPath(r)) })
}

// CleanPath returns r with the path to which an [http.ServeMux] would redirect it. It does not modify r.
func CleanPath(r *http.Request) *http.Request {
	clean := path.Clean("/" + r.URL.Path)
	if clean != "/" && strings.HasSuffix(r.URL.Path, "/") {
		clean += "/"
	}
	if clean != r.URL.Path {
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = clean, ""
	}
	return r
}
