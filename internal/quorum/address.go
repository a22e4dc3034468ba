package quorum

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// A resolvedConfig is a valid Config with its defaults, and with this member's addresses and those in Join parsed.
type resolvedConfig struct {
	Config
	peerListen, peerAdvertise     *url.URL
	clientListen, clientAdvertise *url.URL
	join                          []*url.URL
	etcdLog                       *slog.Logger       // Logger, with another component
	dialer                        *memberhttp.Dialer // for all connections to other members; see links.go
	start                         *startGate         // takeOverLinks opens it

	// memberList is InitialCluster, or this member alone if that is empty, in etcd's notation:
	// "m1=http://192.0.2.1:2380,m2=http://192.0.2.2:2380". It is equal at all founders.
	memberList string
}

// listenerFlags are the flags of one listener, for error messages.
type listenerFlags struct {
	listen, advertise string
}

var (
	peerListener   = listenerFlags{"--peer-listen", "--advertise-peer"}
	clientListener = listenerFlags{"--client-listen", "--advertise-client"}
)

// tlsFlags names the TLS flags, for error messages.
const tlsFlags = "--tls-cert-file, --tls-key-file and --tls-ca-file"

// resolve checks c and returns it as a resolvedConfig, or returns the first problem.
func (c *Config) resolve() (*resolvedConfig, error) {
	if err := c.checkSettings(); err != nil {
		return nil, err
	}
	r := &resolvedConfig{Config: *c, dialer: memberhttp.NewDialer(), start: newStartGate()}
	log := cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	r.Logger, r.etcdLog = log.With("component", "quorum", "member", c.Name), log.With("component", "etcd", "member", c.Name)
	r.Heartbeat = cmp.Or(c.Heartbeat, DefaultHeartbeat)
	r.Election = cmp.Or(c.Election, DefaultElection)
	r.CompactEvery = cmp.Or(c.CompactEvery, DefaultCompactEvery)
	r.KeepRevisions = cmp.Or(c.KeepRevisions, DefaultKeepRevisions)
	r.CompareEvery = cmp.Or(c.CompareEvery, DefaultCompareEvery)
	r.KeepBytes = cmp.Or(c.KeepBytes, defaultKeepBytes)

	var err error
	r.peerListen, r.peerAdvertise, err = peerListener.resolve(cmp.Or(c.PeerURL, DefaultPeerURL), c.AdvertisePeerURL, c.PeerTLS, c.InsecurePeerListen)
	if err != nil {
		return nil, err
	}
	r.clientListen, r.clientAdvertise, err = clientListener.resolve(cmp.Or(c.ClientURL, DefaultClientURL), c.AdvertiseClientURL, c.ClientTLS, c.InsecureClientListen)
	if err != nil {
		return nil, err
	}
	if !isLoopback(r.peerAdvertise.Hostname()) && isLoopback(r.clientAdvertise.Hostname()) {
		return nil, fmt.Errorf("--client-listen: other members cannot reach the loopback address %v; set this flag and --advertise-client to an address of this machine in their network", r.clientAdvertise)
	}
	for addr := range strings.SplitSeq(c.Join, ",") {
		if strings.TrimSpace(addr) == "" {
			continue
		}
		u, err := parseAddress("--join", addr, c.ClientTLS)
		if err != nil {
			return nil, err
		}
		r.join = append(r.join, u)
	}
	return r, r.resolveInitialCluster()
}

// resolveInitialCluster checks InitialCluster and sets memberList.
func (r *resolvedConfig) resolveInitialCluster() error {
	if len(r.InitialCluster) == 0 {
		r.memberList = r.Name + "=" + r.peerAdvertise.String()
		return nil
	}
	var list []string
	for name, addr := range r.InitialCluster {
		u, err := parseAddress("--initial-cluster", addr, r.PeerTLS)
		if err != nil {
			return err
		}
		if name == "" || strings.ContainsAny(name, ",=") {
			return fmt.Errorf("--initial-cluster: %q is not a valid name: it must not be empty or contain a comma or equal sign", name)
		}
		if name == r.Name && u.String() != r.peerAdvertise.String() {
			return fmt.Errorf("--initial-cluster gives %q the address %v, but this member advertises %v: correct --initial-cluster, or set --advertise-peer to the same address", name, u, r.peerAdvertise)
		}
		list = append(list, name+"="+u.String())
	}
	if _, ok := r.InitialCluster[r.Name]; !ok {
		return fmt.Errorf("--initial-cluster must include this member, %q", r.Name)
	}
	slices.Sort(list)
	r.memberList = strings.Join(list, ",")
	return nil
}

// resolve parses and checks the listen address and the advertised address of a listener. An empty
// advertise means the listen address. insecure allows plain text to other machines; the flag
// --insecure-client-listen sets it for both listeners.
func (flags listenerFlags) resolve(listen, advertise string, tls TLS, insecure bool) (l, a *url.URL, err error) {
	if l, err = parseAddress(flags.listen, listen, tls); err != nil {
		return nil, nil, err
	}
	host := l.Hostname()
	ip := net.ParseIP(host)
	if ip == nil && host != "localhost" {
		return nil, nil, fmt.Errorf("%s %v: must be an IP address or localhost; a host name belongs in %s", flags.listen, l, flags.advertise)
	}
	if !isLoopback(host) && l.Scheme != "https" && !insecure {
		return nil, nil, fmt.Errorf("%s %v can be reached from other machines and has no TLS: set "+tlsFlags+" and use https, or, in an isolated network, set --insecure-client-listen, which is for both listeners", flags.listen, l)
	}
	if l.Scheme == "https" && tls.Empty() {
		return nil, nil, fmt.Errorf("%s %v: https needs "+tlsFlags, flags.listen, l)
	}
	if advertise == "" {
		if ip != nil && ip.IsUnspecified() {
			return nil, nil, fmt.Errorf("%s must be set: other members cannot dial %v", flags.advertise, l)
		}
		return l, l, nil
	}
	if a, err = parseAddress(flags.advertise, advertise, tls); err != nil {
		return nil, nil, err
	}
	if a.Scheme != l.Scheme {
		return nil, nil, fmt.Errorf("%s %v and %s %v must have the same scheme", flags.listen, l, flags.advertise, a)
	}
	return l, a, nil
}

// parseAddress parses scheme://host:port. Without a scheme it assumes https if tls names files,
// else http.
func parseAddress(flag, s string, tls TLS) (*url.URL, error) {
	s = strings.TrimSpace(s)
	if !strings.Contains(s, "://") {
		if tls.Empty() {
			s = "http://" + s
		} else {
			s = "https://" + s
		}
	}
	u, err := url.Parse(s)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s %q: the scheme must be http or https", flag, s)
	}
	if u.Hostname() == "" || u.Port() == "" || u.Port() == "0" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return nil, fmt.Errorf("%s %q: must have the form scheme://host:port, such as http://192.0.2.1:2380, with a port other than 0", flag, s)
	}
	u.Path = ""
	return u, nil
}

func isLoopback(host string) bool {
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
