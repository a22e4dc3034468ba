package sdk

import (
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// defaultPort is the default port of a member's HTTP API (--http-listen).
const defaultPort = "7070"

// ParseEndpoints returns the full URLs of endpoints, without duplicates. It accepts what [Dial] accepts:
// "lock1.example.com:7070" becomes "http://lock1.example.com:7070". Unix sockets remain "unix:PATH". The error is an
// [*InputError] that says what to write instead.
func ParseEndpoints(endpoints []string) ([]string, error) {
	var urls []string
	for i, text := range endpoints {
		full, err := parseEndpoint(text)
		if err != nil && !strings.Contains(text, "@") && slices.ContainsFunc(endpoints[i+1:], mayEndPassword) {
			return nil, &InputError{
				Field: "endpoint", Problem: fmt.Sprintf("number %d is not valid, and may have a part of a password", i+1),
				Fix: "in a password, write %2C for a comma",
			}
		}
		if err != nil {
			return nil, err
		}
		if !slices.Contains(urls, full) {
			urls = append(urls, full)
		}
	}
	if len(urls) == 0 {
		return nil, &InputError{Field: "endpoints", Problem: "is empty", Fix: "write at least one member, such as http://127.0.0.1:" + defaultPort}
	}
	return urls, nil
}

// mayEndPassword reports whether text may be the rest of an endpoint that was split at a comma in its password.
func mayEndPassword(text string) bool {
	return strings.Contains(text, "@") && !strings.Contains(text, "://")
}

// maxSocketPath returns the longest path of a unix socket on this system, in bytes.
func maxSocketPath() int {
	switch runtime.GOOS {
	case "darwin", "dragonfly", "freebsd", "netbsd", "openbsd":
		return 103
	}
	return 107
}

// parseEndpoint returns the URL of one member, "http://host:port" or "unix:PATH". text may leave out the scheme, and
// also the host: ":7070" is a member on this machine.
func parseEndpoint(text string) (string, error) {
	invalid := func(problem, fix string) (string, error) {
		return "", &InputError{Field: "endpoint", Problem: fmt.Sprintf("%q %s", withoutUser(text), problem), Fix: fix}
	}
	if path, ok := strings.CutPrefix(strings.TrimSpace(text), memberhttp.SocketPrefix); ok {
		switch {
		case path == "":
			return invalid("has no path", "write unix:PATH, such as unix:/var/lib/lockkeeper/admin.sock")
		case len(path) > maxSocketPath():
			return invalid(fmt.Sprintf("has a path of more than %d bytes, which unix sockets do not support", maxSocketPath()), "write a relative path, or that of a symbolic link")
		}
		return memberhttp.SocketPrefix + filepath.Clean(path), nil
	}
	scheme, host, found := strings.Cut(strings.TrimSpace(text), "://")
	if !found {
		scheme, host = "http", scheme
	}
	scheme, host = strings.ToLower(scheme), strings.TrimRight(host, "/")
	if _, err := netip.ParseAddr(host); err == nil && strings.Contains(host, ":") {
		return invalid("is an IPv6 address without brackets", "add them, as in http://[::1]:"+defaultPort)
	}
	if strings.HasPrefix(host, ":") && host != ":" { // only a port, as in --http-listen
		host = "127.0.0.1" + host
	}
	full := scheme + "://" + host
	u, err := url.Parse(full)
	switch {
	case scheme != "http" && scheme != "https":
		return invalid("has an unknown scheme", "write http://host:port or https://host:port")
	case strings.Contains(host, "@") && (err != nil || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")):
		return invalid("is not a valid URL", "in a password, write %2F for /, %23 for #, and so on")
	case err != nil || u.Host == "" || u.Hostname() == "":
		return invalid("is not the URL of a member", "write http://host:port")
	case u.Path != "" || u.RawQuery != "" || u.Fragment != "":
		return invalid("contains more than a host and a port", "write "+scheme+"://"+u.Host)
	}
	if port, err := strconv.Atoi(u.Port()); u.Port() != "" && (err != nil || port < 1 || port > 65535) {
		return invalid("has an invalid port", "write one from 1 to 65535; members use "+defaultPort+" by default")
	}
	return full, nil
}

// withoutUser hides the user and password of an endpoint, which need not be a valid URL.
func withoutUser(endpoint string) string {
	at := strings.LastIndex(endpoint, "@")
	if at < 0 || strings.HasPrefix(endpoint, memberhttp.SocketPrefix) {
		return endpoint
	}
	return "[hidden]" + endpoint[at:]
}

// lacksPort reports whether an endpoint is a URL without a port. Then the scheme's port applies, 80 or 443. A
// load balancer may listen there, but by default a member does not.
func lacksPort(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && u.Host != "" && u.Port() == ""
}
