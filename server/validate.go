package server

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// Validate returns the problems of the settings, joined. Each begins with the flag to change. It reads no files
// except the CAs of clients and members: [Run] reports all else, such as a port that is in use.
func (c *Config) Validate() error {
	var errs []error
	bad := func(flag, format string, args ...any) {
		errs = append(errs, fmt.Errorf("--%s: "+format, append([]any{flag}, args...)...))
	}
	if c.Name == "" || c.Name == "default" || strings.ContainsAny(c.Name, "/,= \t\n") {
		bad("name", "%q is not a member name; use letters, digits, dots and dashes, but not the word default", c.Name)
	}
	if c.DataDir == "" {
		bad("data-dir", "is empty; give a directory for the member's data")
	}
	c.validateListeners(bad)
	c.validateCluster(bad)
	c.validateTLS(bad)
	c.validateClientAccess(bad)
	c.validateMetricsPrefixes(bad)
	if c.Heartbeat < 10*time.Millisecond {
		bad("heartbeat", "%v is too short; use at least 10ms, usually 100ms", c.Heartbeat)
	}
	if c.Election < 5*c.Heartbeat || c.Election > 50*time.Second {
		bad("election", "%v is out of range; use at least five times --heartbeat (%v) and at most 50s", c.Election, c.Heartbeat)
	}
	if c.FirstTokenAbove < 0 || c.FirstTokenAbove > store.MaxTokensAbove {
		bad("first-token-above", "%d is not a token; use the highest token that any fence has accepted, from 0 to %d", c.FirstTokenAbove, store.MaxTokensAbove)
	}
	if c.DrainDelay < 0 {
		bad("drain-delay", "%v is negative; use 0 for no delay", c.DrainDelay)
	}
	if c.DrainTimeout <= 0 {
		bad("drain-timeout", "%v is not greater than 0; use for example 10s", c.DrainTimeout)
	}
	switch lock.DeadlockMode(c.Deadlocks) {
	case lock.DeadlockRefuse, lock.DeadlockReport, lock.DeadlockOff:
	default:
		bad("deadlocks", "%q is not supported; use refuse, report or off", c.Deadlocks)
	}
	c.Limits.validate(bad)
	c.ZooKeeper.validate(bad)
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	q := c.quorumConfig()
	return q.Validate() // the embedded etcd cannot use some combinations of settings that are valid one by one
}

// An addProblem adds a problem with a flag to the result of [Config.Validate].
type addProblem func(flag, format string, args ...any)

func requirePositive[T int | int64 | time.Duration](bad addProblem, flag string, value T) {
	if value <= 0 {
		bad(flag, "must be greater than 0")
	}
}

func (c *Config) validateListeners(bad addProblem) {
	type listener struct {
		flag, address string
		forMembers    bool   // other members dial it, so it needs a fixed port and, off loopback, TLS
		advertise     string // the address that other members dial
	}
	listeners := []listener{{flag: "http-listen", address: c.HTTPListen}}
	for _, address := range c.zooKeeperAddresses() {
		if address == Off {
			bad("zookeeper-listen", "%q has off in a list; give either addresses or off", c.ZooKeeperListen)
		}
		listeners = append(listeners, listener{flag: "zookeeper-listen", address: address})
	}
	seen := map[string]string{}
	for _, l := range append(listeners, []listener{
		{flag: "client-listen", address: c.ClientListen, forMembers: true, advertise: c.AdvertiseClient},
		{flag: "peer-listen", address: c.PeerListen, forMembers: true, advertise: c.AdvertisePeer},
		{flag: "status-listen", address: c.StatusListen},
	}...) {
		if l.address == Off {
			if l.forMembers {
				bad(l.flag, "cannot be off, because other members use it; give host:port")
			}
			continue
		}
		host, port, err := splitAddress(l.address)
		switch {
		case err != nil:
			bad(l.flag, "%q %w", l.address, err)
			continue
		case l.forMembers && port == 0:
			bad(l.flag, "%q has port 0, which other members cannot dial; choose a port", l.address)
		case l.forMembers && host != "" && host != "localhost" && net.ParseIP(host) == nil:
			bad(l.flag, "%q has a host name; give an IP address here, and the name with --advertise-%s",
				l.address, strings.TrimSuffix(l.flag, "-listen"))
			continue
		case l.forMembers && isWildcard(host) && l.advertise == "":
			bad(l.flag, "%q means every address, which other members cannot dial; give a dialable address with --advertise-%s",
				l.address, strings.TrimSuffix(l.flag, "-listen"))
		}
		if l.forMembers && !isLoopback(host) && !c.TLS.Enabled() && !c.InsecureClientListen {
			bad(l.flag, "%q can be reached from other machines and has no TLS; give --tls-cert-file, --tls-key-file and --tls-ca-file, "+
				"or --insecure-client-listen, for both listeners, on a network that only the members can reach", l.address)
		}
		if other, taken := seen[l.address]; taken && port != 0 {
			bad(l.flag, "%q is also the address of --%s; choose another one", l.address, other)
		}
		seen[l.address] = l.flag
	}
	if text := c.AdvertiseHTTP; text != "" {
		scheme, address, found := strings.Cut(strings.TrimSuffix(text, "/"), "://")
		if !found {
			scheme, address = "http", strings.TrimSuffix(text, "/")
		}
		u, err := url.Parse(scheme + "://" + address)
		if err != nil || scheme != "http" && scheme != "https" || u.Host != address || isWildcard(u.Hostname()) {
			bad("advertise-http", "%q is not a URL that clients can open; give for example http://lock1.example.com:7070", text)
		}
	}
	for _, a := range []struct{ flag, address string }{
		{"advertise-client", c.AdvertiseClient}, {"advertise-peer", c.AdvertisePeer},
	} {
		if a.address == "" {
			continue
		}
		if host, port, err := splitAddress(a.address); err != nil {
			bad(a.flag, "%q %w", a.address, err)
		} else if port == 0 || isWildcard(host) {
			bad(a.flag, "%q cannot be dialled; give a host and a port", a.address)
		}
	}
}

func (c *Config) validateCluster(bad addProblem) {
	if len(c.InitialCluster) > 1 && c.Join != "" {
		bad("join", "cannot be combined with an --initial-cluster of several members; use --join for a running cluster, and --initial-cluster for a new one")
	}
	for name, address := range c.ClusterURLs() {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") || strings.Trim(u.Path, "/") != "" {
			bad("initial-cluster", "%q of member %q is not a peer URL; use name=http://host:port", address, name)
			continue
		}
		if (u.Scheme == "https") != c.TLS.Enabled() {
			bad("initial-cluster", "%q of member %q does not match the --tls-… flags; use https with TLS and http without", address, name)
		}
	}
	if len(c.InitialCluster) > 0 {
		switch own, ok := c.ClusterURLs()[c.Name]; {
		case !ok:
			bad("initial-cluster", "does not name this member %q (--name); list every member, this one included", c.Name)
		case own != c.AdvertisePeerURL():
			bad("initial-cluster", "has %s for this member, which is at %s; change it, --peer-listen or --advertise-peer", own, c.AdvertisePeerURL())
		}
	}
	if c.Join == "" {
		return
	}
	for address := range strings.SplitSeq(c.Join, ",") {
		bare := strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(address), "http://"), "https://")
		if _, _, err := splitAddress(bare); err != nil {
			bad("join", "%q %w", address, err)
		}
	}
}

func (c *Config) validateTLS(bad addProblem) {
	if !c.TLS.Enabled() {
		return
	}
	for _, f := range []struct{ flag, file string }{
		{"tls-cert-file", c.TLS.CertFile}, {"tls-key-file", c.TLS.KeyFile}, {"tls-ca-file", c.TLS.CAFile},
	} {
		if f.file == "" {
			bad(f.flag, "is missing; TLS between members needs --tls-cert-file, --tls-key-file and --tls-ca-file")
		}
	}
}

// maxMetricsPrefixes limits the series of a member: each prefix adds 33.
const maxMetricsPrefixes = 32

// validateMetricsPrefixes also rejects prefixes that would count nothing without any sign of the mistake.
func (c *Config) validateMetricsPrefixes(bad addProblem) {
	const flag = "metrics-prefixes"
	if c.MetricsPrefixes == "" {
		return
	}
	prefixes := strings.Split(c.MetricsPrefixes, ",")
	if n := len(prefixes); n > maxMetricsPrefixes {
		bad(flag, "has %d prefixes; list at most %d, for example by replacing several with their common beginning", n, maxMetricsPrefixes)
		return
	}
	for i, prefix := range prefixes {
		problem := znode.PathProblem("/" + prefix + "x") // a prefix can end with a slash, or within a part
		switch {
		case prefix == "":
			bad(flag, "prefix %d is empty; remove it, or the extra comma", i+1)
		case strings.HasPrefix(prefix, "/"):
			bad(flag, "%.100q begins with a slash; remove it, as in orders/ for the znodes below /orders", prefix)
		case strings.HasSuffix(prefix, "*"):
			bad(flag, "%.100q ends with *, which is no wildcard here; remove it, as in orders/ for all names that begin with orders/", prefix)
		case problem != "":
			bad(flag, "%.100q %s; write the beginnings of names, separated by commas, such as orders/,jobs/", prefix, problem)
		case slices.Contains(prefixes[:i], prefix):
			bad(flag, "%.100q is given twice; remove one", prefix)
		}
	}
}

// minStreamFrameBytes is the smallest MaxFrameBytes that package stream accepts.
const minStreamFrameBytes = 64 << 10

func (l *Limits) validate(bad addProblem) {
	requirePositive(bad, "max-body-bytes", l.MaxBodyBytes)
	requirePositive(bad, "max-name-bytes", l.MaxNameBytes)
	requirePositive(bad, "max-text-bytes", l.MaxTextBytes)
	requirePositive(bad, "max-request-id-bytes", l.MaxRequestIDBytes)
	requirePositive(bad, "max-label-bytes", l.MaxLabelBytes)
	requirePositive(bad, "max-metadata-bytes", l.MaxMetadataBytes)
	requirePositive(bad, "max-conns", l.MaxConns)
	requirePositive(bad, "max-in-flight", l.MaxInFlight)
	if l.CommitWindow != 0 { // programs that fill in Limits themselves may not know the field
		requirePositive(bad, "commit-window", l.CommitWindow)
	}
	requirePositive(bad, "max-waiting", l.MaxWaiting)
	requirePositive(bad, "max-event-streams", l.MaxEventStreams)
	requirePositive(bad, "max-streams", l.MaxStreams)
	requirePositive(bad, "max-stream-in-flight", l.MaxStreamInFlight)
	requirePositive(bad, "max-stream-waiting", l.MaxStreamWaiting)
	requirePositive(bad, "max-stream-sessions", l.MaxStreamSessions)
	requirePositive(bad, "max-stream-subscriptions", l.MaxStreamSubscriptions)
	requirePositive(bad, "max-stream-frame-bytes", l.MaxStreamFrameBytes)
	requirePositive(bad, "max-stream-unsent-bytes", l.MaxStreamUnsentBytes)
	requirePositive(bad, "stream-silence", l.StreamSilence)
	requirePositive(bad, "page-limit", l.PageLimit)
	if l.MaxJobSeries != 0 {
		requirePositive(bad, "max-job-series", l.MaxJobSeries)
	}
	if l.AccountShare < 0 || l.AccountShare > 100 {
		bad("account-share", "%d%% is not from 1%% to 100%%", l.AccountShare)
	}
	requirePositive(bad, "max-sessions", l.MaxSessions)
	requirePositive(bad, "max-waiters", l.MaxWaiters)
	requirePositive(bad, "max-permits", l.MaxPermits)
	requirePositive(bad, "max-lock-names", l.MaxNames)
	requirePositive(bad, "max-reentrant", l.MaxEntries)
	requirePositive(bad, "max-lock-delay", l.MaxLockDelay)
	requirePositive(bad, "deadlock-search-limit", l.DeadlockSearch)
	requirePositive(bad, "deadlock-report-after", l.DeadlockReport)
	requirePositive(bad, "max-database-bytes", l.MaxDatabaseBytes)
	requirePositive(bad, "max-wait", l.MaxWait)
	requirePositive(bad, "request-timeout", l.RequestTimeout)
	requirePositive(bad, "header-timeout", l.HeaderTimeout)
	requirePositive(bad, "read-timeout", l.ReadTimeout)
	requirePositive(bad, "write-timeout", l.WriteTimeout)
	requirePositive(bad, "idle-timeout", l.IdleTimeout)
	requirePositive(bad, "event-heartbeat", l.EventHeartbeat)
	requirePositive(bad, "min-free-disk", l.MinFreeDisk)
	requirePositive(bad, "max-participants", l.MaxParticipants)
	requirePositive(bad, "max-value-bytes", l.MaxValueBytes)
	if l.ReadTimeout <= l.RequestTimeout+l.HeaderTimeout {
		bad("read-timeout", "%v must be longer than the sum of --request-timeout (%v) and --header-timeout (%v)", l.ReadTimeout, l.RequestTimeout, l.HeaderTimeout)
	}
	if n := l.MaxStreamFrameBytes; n > 0 && n < minStreamFrameBytes {
		bad("max-stream-frame-bytes", "%d is too small; use at least %d", n, minStreamFrameBytes)
	}
	if n := l.MaxStreamUnsentBytes; n > 0 && n < 2*l.MaxStreamFrameBytes {
		bad("max-stream-unsent-bytes", "%d is too small; use at least twice --max-stream-frame-bytes (%d)", n, l.MaxStreamFrameBytes)
	}
	ttls := []time.Duration{lease.MinTTL, l.MinTTL, l.MaxTTL, lease.MaxTTL}
	if !slices.IsSorted(ttls) {
		bad("min-ttl", "%v and --max-ttl %v must be from %v to %v, and --min-ttl not above --max-ttl", l.MinTTL, l.MaxTTL, lease.MinTTL, lease.MaxTTL)
	}
}

// splitAddress splits host:port. Its error is the end of a sentence that begins with the address.
func splitAddress(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, errors.New("is not host:port")
	}
	port, err = strconv.Atoi(text)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, errors.New("does not have a port from 0 to 65535")
	}
	return host, port, nil
}
