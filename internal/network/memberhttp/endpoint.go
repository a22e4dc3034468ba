package memberhttp

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// SocketPrefix is the start of an endpoint that is a unix socket, such as unix:/run/lockkeeper/admin.sock.
const SocketPrefix = "unix:"

// socketHost is the start of a host that stands for a unix socket. No real host contains a tilde. The rest of the
// host is the socket's path, because net/http reuses connections by host. The path is in hexadecimal, because a host
// cannot contain slashes.
const socketHost = "unix~"

// sharedChances is the number of connections that the endpoints of a short list share.
const sharedChances = 4

// Chances returns how many connections a client tries at once at each of n endpoints. A short list suggests that an
// endpoint stands for several members, as a name or a load balancer does. Then each connection is a new chance.
func Chances(n int) int { return max(1, sharedChances/max(n, 1)) }

// URL returns the URL at which a client from [NewClient] reaches an endpoint.
func URL(endpoint string) string {
	if path, ok := strings.CutPrefix(endpoint, SocketPrefix); ok {
		return "http://" + socketHost + hex.EncodeToString([]byte(path))
	}
	return endpoint
}

// socketPath returns the path of the unix socket that a host or an address with a port stands for. It returns ""
// for other hosts.
func socketPath(address string) string {
	encoded, ok := strings.CutPrefix(address, socketHost)
	if !ok {
		return ""
	}
	encoded, _, _ = strings.Cut(encoded, ":")
	path, _ := hex.DecodeString(encoded) // URL has encoded it
	return string(path)
}

// ProxyExceptSockets returns a function for [http.Transport.Proxy] that is like proxy, but connects to unix sockets
// directly.
func ProxyExceptSockets(proxy func(*http.Request) (*url.URL, error)) func(*http.Request) (*url.URL, error) {
	return func(r *http.Request) (*url.URL, error) {
		if socketPath(r.URL.Host) != "" {
			return nil, nil
		}
		return proxy(r)
	}
}

// checkEncrypted returns an error if requests to an endpoint would cross a network unencrypted. It accepts such an
// http:// endpoint if the same address is also listed with https://, as while a member changes to HTTPS. The client
// then sends the secret only over HTTPS.
func checkEncrypted(endpoints []string) error {
	for _, endpoint := range endpoints {
		host, plain := strings.CutPrefix(endpoint, "http://")
		u, err := url.Parse(endpoint)
		if plain && (err != nil || !mayGetSecret(u)) && !slices.Contains(endpoints, "https://"+host) {
			return &Error{
				Field: "endpoints", Problem: fmt.Sprintf("%q would get the secret unencrypted over the network", endpoint),
				Fix: "write https://" + host + ", or leave out the secret file if the member requires no account",
			}
		}
	}
	return nil
}

func isLoopbackHost(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && net.IP(ip.AsSlice()).IsLoopback()
}

// mayGetSecret reports whether a request to u is encrypted or stays on this machine.
func mayGetSecret(u *url.URL) bool {
	return u.Scheme == "https" || socketPath(u.Host) != "" || isLoopbackHost(u.Hostname())
}

// WantsHTTPS reports whether the body of a response with status 400 says that the server uses HTTPS. The server's
// net/http sends that response itself, so no member has executed the request.
func WantsHTTPS(status int, body []byte) bool {
	return status == http.StatusBadRequest && bytes.Contains(body, []byte("HTTP request to an HTTPS server"))
}

// SidecarAgent, followed by a session's id, is the User-Agent with which a sidecar forwards its application's requests.
// Members then know that the sidecar sees the response. It grants no rights.
const SidecarAgent = "lockkeeper-sidecar/"
