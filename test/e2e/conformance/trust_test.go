//go:build linux

package conformance

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
)

// tlsProxy returns the address of a proxy in front of a member, which presents this chain of certificates.
func (s *scene) tlsProxy(chain, key []byte) netip.AddrPort {
	pair, err := tls.X509KeyPair(chain, key)
	s.require(err)
	server := httptest.NewUnstartedServer(s.reverseProxy(func(*http.Request) {}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // some handshakes are meant to fail
	server.StartTLS()
	s.t.Cleanup(server.Close)
	return netip.MustParseAddrPort(server.Listener.Addr().String())
}

// issuingCA gives the clients an intermediate CA without its root. They must trust that CA, and no other below the root.
func issuingCA(s *scene) {
	root := certtest.NewCA(s.t, "root")
	issuing := root.NewCA(s.t, "issuing")
	signedBy := func(ca *certtest.CA, rest ...*certtest.CA) string {
		chain, key := ca.Issue(s.t, "member")
		for _, next := range rest {
			chain = slices.Concat(chain, next.PEM())
		}
		return "https://" + s.tlsProxy(chain, key).String()
	}
	sibling, namesake := root.NewCA(s.t, "sibling"), certtest.NewCA(s.t, "issuing")
	cases := []struct {
		name, endpoint string
		trusted        bool
	}{
		{"the certificate alone", signedBy(issuing), true},
		{"the whole chain", signedBy(issuing, issuing, root), true},
		{"a sibling CA", signedBy(sibling, sibling, issuing, root), false},
		{"another CA with the same name", signedBy(namesake, namesake), false},
	}
	eachClient(func(s *scene, c client) {
		for _, each := range cases {
			s.run(each.name, func(s *scene) {
				d := s.launch(c, newTrace(s.t, c.name), "LOCKKEEPER_ENDPOINTS="+each.endpoint, "LOCKKEEPER_CA_FILE="+s.file(issuing.PEM()))
				d.connect(longTTL).done()
				if each.trusted {
					d.hold(lock().within(patience())).stillHeld()
				} else {
					d.explains("certificate")
				}
			})
		}
	})(s)
}
