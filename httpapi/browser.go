package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// checkWebPage rejects requests that web pages of other sites have sent. [http.CrossOriginProtection] compares the
// page's origin with the request's Host. That does not help if a page points its own host name to this member (DNS
// rebinding): then both are equal, and the browser lets the page read every answer. So browsers may use only host names
// that no other site can have. With TLS, any name passes: the browser has checked it against the certificate.
func (c *call) checkWebPage() error {
	if err := c.api.crossOrigin.Check(c.r); err != nil { // GET and HEAD always pass
		return &fixError{
			kind: errCrossOrigin,
			text: fmt.Sprintf("a web page of %q cannot make changes at %q", shorten(c.r.Header.Get("Origin")), shorten(c.r.Host)),
			fix:  "use a page of this member, or a program. A proxy must keep the header Host with its port (nginx: proxy_set_header Host $http_host)",
		}
	}
	if c.route.anyHost || c.r.TLS != nil || !isFromBrowser(c.r.Header) {
		return nil
	}
	if host := hostName(c.r.Host); !c.api.isOwnHost(host) {
		return &fixError{
			kind: errCrossOrigin,
			text: fmt.Sprintf("browsers cannot use this member under the name %q, because another site could have that name", shorten(host)),
			fix:  "use the IP address, or start the members with --browser-hosts " + shell.Quote(shorten(host)),
		}
	}
	return nil
}

// isFromBrowser reports whether a web page in a browser has probably sent a request over plain HTTP. It looks for
// either of two signs, in headers that a page cannot remove:
//   - Origin and User-Agent. Browsers send Origin with POST requests and WebSocket handshakes, for example.
//   - Accept-Language without Sec-Fetch-Mode. Most other HTTP clients send no Accept-Language; Node.js sends both.
//
// Over plain HTTP, browsers send Sec-Fetch-Mode only to localhost and loopback addresses. Missing those requests is
// harmless, because no other site can have these names. Deno and native macOS and iOS apps are mistaken for browsers.
func isFromBrowser(h http.Header) bool {
	has := func(name string) bool { return len(h[name]) > 0 }
	return has("Origin") && has("User-Agent") || has("Accept-Language") && !has("Sec-Fetch-Mode")
}

// hostName returns the name in a Host header, in lower case and without a port and a final dot.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// isOwnHost reports whether host cannot be the name of another site: it is an IP address, a name without a dot, which
// public DNS does not have, or one of Config.BrowserHosts.
func (a *API) isOwnHost(host string) bool {
	return !strings.Contains(host, ".") || net.ParseIP(host) != nil ||
		slices.ContainsFunc(a.cfg.BrowserHosts, func(own string) bool { return hostName(own) == host })
}
