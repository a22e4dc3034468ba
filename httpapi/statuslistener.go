package httpapi

import (
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/lockkeeper/lockkeeper/internal/access"
)

// statusPaths are the paths that a listener for probes and Prometheus serves.
var statusPaths = []string{"/healthz", "/readyz", "/metrics"}

// checkListener rejects requests that their listener does not serve.
func (a *API) checkListener(g *gin.Context) {
	if access.PolicyOf(g.Request.Context()).StatusOnly && !slices.Contains(statusPaths, g.Request.URL.Path) {
		a.serve(g, a.metrics.unmatched(func(*call) error { return errStatusOnly }), "")
		g.Abort()
	}
}

// errStatusOnly rejects a request for a path that is not in statusPaths.
var errStatusOnly error = &fixError{
	text: "--status-listen serves only " + strings.Join(statusPaths, ", "),
	fix:  "send the request to the address of --http-listen",
}
