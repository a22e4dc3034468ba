package server

import (
	"crypto/x509"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
)

// validConfig returns the default configuration with the one setting that it lacks.
func validConfig() Config {
	cfg := DefaultConfig()
	cfg.DataDir = "unused"
	return cfg
}

func TestDefaultConfigIsValid(t *testing.T) {
	cfg := validConfig()
	if err := cfg.Validate(); err != nil {
		t.Errorf("Validate() = %v", err)
	}
}

// Each case changes one setting of a valid configuration. The error must begin with the flag.
func TestValidateNamesTheFlagToChange(t *testing.T) {
	tls := TLS{CertFile: "c", KeyFile: "k", CAFile: "a"}
	for _, tc := range []struct {
		name   string
		change func(c *Config)
		flag   string // empty: the configuration stays valid
	}{
		{"client listeners off", func(c *Config) { c.HTTPListen, c.ZooKeeperListen = Off, Off }, ""},
		{"several ZooKeeper addresses", func(c *Config) { c.ZooKeeperListen = "127.0.0.1:2181, 127.0.0.1:2281" }, ""},
		{"a ZooKeeper address twice", func(c *Config) { c.ZooKeeperListen = "127.0.0.1:2181,127.0.0.1:2181" }, "zookeeper-listen"},
		{"a port alone in a list", func(c *Config) { c.ZooKeeperListen = "127.0.0.1:2181,2281" }, "zookeeper-listen"},
		{"off in a list", func(c *Config) { c.ZooKeeperListen = "127.0.0.1:2181,off" }, "zookeeper-listen"},
		{"no ZooKeeper address", func(c *Config) { c.ZooKeeperListen = "" }, "zookeeper-listen"},
		{"free port", func(c *Config) { c.HTTPListen = "127.0.0.1:0" }, ""},
		{"all addresses", func(c *Config) { c.HTTPListen = ":7070" }, "http-listen"},
		{"a second ZooKeeper address for other machines", func(c *Config) { c.ZooKeeperListen += ",192.0.2.1:2181" }, "zookeeper-listen"},
		{"all addresses, with accounts", func(c *Config) { c.HTTPListen, c.RequireAccount = ":7070", true }, ""},
		{"all addresses, without accounts by choice", func(c *Config) { c.HTTPListen, c.InsecureNoAccounts = ":7070", true }, ""},
		{"probes at all addresses", func(c *Config) { c.StatusListen = ":7072" }, ""},
		{"accounts and no accounts", func(c *Config) { c.RequireAccount, c.InsecureNoAccounts = true, true }, "insecure-no-accounts"},
		{"no accounts and a role", func(c *Config) { c.Anonymous, c.InsecureNoAccounts = "viewer", true }, "insecure-no-accounts"},
		{"join and a list of only this member", func(c *Config) {
			c.Join, c.InitialCluster = "127.0.0.1:3379", map[string]string{c.Name: c.PeerListen}
		}, ""},
		{"IPv6 loopback", func(c *Config) { c.ClientListen = "[::1]:2379" }, ""},
		{"reachable from other machines, with TLS", func(c *Config) { c.ClientListen, c.TLS = "10.0.0.1:2379", tls }, ""},
		{"reachable from other machines, plain text allowed", func(c *Config) {
			c.ClientListen, c.PeerListen, c.InsecureClientListen = "10.0.0.1:2379", "10.0.0.1:2380", true
		}, ""},
		{"wildcard, advertised", func(c *Config) {
			c.ClientListen, c.AdvertiseClient, c.TLS = "0.0.0.0:2379", "a.example:2379", tls
		}, ""},
		{"wildcards without a host, advertised", func(c *Config) {
			c.ClientListen, c.AdvertiseClient, c.TLS = ":2379", "a.example:2379", tls
			c.PeerListen, c.AdvertisePeer = ":2380", "a.example:2380"
		}, ""},
		{"cluster", func(c *Config) {
			c.InitialCluster = map[string]string{"member1": "http://127.0.0.1:2380", "b": "http://127.0.0.1:3380"}
		}, ""},
		{"cluster without schemes", func(c *Config) {
			c.InitialCluster = map[string]string{"member1": "127.0.0.1:2380", "b": "127.0.0.1:3380"}
		}, ""},
		{"join", func(c *Config) { c.Join = "http://127.0.0.1:2379, 10.0.0.1:2379" }, ""},
		{"certificate for clients", func(c *Config) { c.HTTPTLS, c.Anonymous = TLS{CertFile: "c", KeyFile: "k"}, "viewer" }, ""},
		{"certificates of clients", func(c *Config) { c.HTTPTLS = TLS{CertFile: "c", KeyFile: "k", CAFile: "a"} }, ""},
		{"accounts without a certificate", func(c *Config) { c.RequireAccount, c.Anonymous = true, "operator" }, ""},
		{"an unknown value of --audit", func(c *Config) { c.Audit = "some" }, "audit"},
		{"status listener", func(c *Config) { c.StatusListen = ":9090" }, ""},

		{"no name", func(c *Config) { c.Name = "" }, "name"},
		{"name with a comma", func(c *Config) { c.Name = "a,b" }, "name"},
		{"no data directory", func(c *Config) { c.DataDir = "" }, "data-dir"},
		{"no port", func(c *Config) { c.HTTPListen = "127.0.0.1" }, "http-listen"},
		{"port too high", func(c *Config) { c.ZooKeeperListen = "127.0.0.1:70000" }, "zookeeper-listen"},
		{"client off", func(c *Config) { c.ClientListen = Off }, "client-listen"},
		{"client port 0", func(c *Config) { c.ClientListen = "127.0.0.1:0" }, "client-listen"},
		{"client address with a host name", func(c *Config) { c.ClientListen, c.TLS = "a.example:2379", tls }, "client-listen"},
		{"client address without TLS, reachable from other machines", func(c *Config) { c.ClientListen = "10.0.0.1:2379" }, "client-listen"},
		{"wildcard, not advertised", func(c *Config) { c.PeerListen, c.TLS = ":2380", tls }, "peer-listen"},
		{"only the peer address can be reached from other machines", func(c *Config) { c.PeerListen, c.TLS = "10.0.0.1:2380", tls }, "client-listen"},
		{"two listeners on one address", func(c *Config) { c.PeerListen = c.ClientListen }, "peer-listen"},
		{"advertised HTTP wildcard", func(c *Config) { c.AdvertiseHTTP = "http://[::]:7070" }, "advertise-http"},
		{"advertised HTTP path", func(c *Config) { c.AdvertiseHTTP = "http://lock1.example.com:7070/v1" }, "advertise-http"},
		{"advertised HTTP scheme", func(c *Config) { c.AdvertiseHTTP = "ftp://lock1.example.com" }, "advertise-http"},
		{"advertised wildcard", func(c *Config) { c.AdvertisePeer = "0.0.0.0:1" }, "advertise-peer"},
		{"advertised port 0", func(c *Config) { c.AdvertiseClient = "h:0" }, "advertise-client"},
		{"cluster without this member", func(c *Config) { c.InitialCluster = map[string]string{"b": "http://h:1"} }, "initial-cluster"},
		{"cluster with another URL for this member", func(c *Config) { c.InitialCluster = map[string]string{"member1": "http://h:1"} }, "initial-cluster"},
		{"cluster with a path", func(c *Config) {
			c.InitialCluster = map[string]string{"member1": "http://127.0.0.1:2380", "b": "http://h:1/x"}
		}, "initial-cluster"},
		{"cluster with a mix of http and https", func(c *Config) {
			c.InitialCluster = map[string]string{"member1": "http://127.0.0.1:2380", "b": "https://h:1"}
		}, "initial-cluster"},
		{"join without a port", func(c *Config) { c.Join = "h" }, "join"},
		{"TLS without a CA", func(c *Config) { c.TLS.CertFile, c.TLS.KeyFile = "c", "k" }, "tls-ca-file"},
		{"certificate for clients without a key", func(c *Config) { c.HTTPTLS.CertFile = "c" }, "http-key-file"},
		{"key without a certificate for clients", func(c *Config) { c.HTTPTLS.KeyFile = "k" }, "http-cert-file"},
		{"certificates of clients without one of the member", func(c *Config) { c.HTTPTLS.CAFile = "a" }, "http-ca-file"},
		{"role without an effect", func(c *Config) { c.Anonymous = "viewer" }, "anonymous"},
		{"administrators without an account", func(c *Config) { c.RequireAccount, c.Anonymous = true, "admin" }, "anonymous"},
		{"issuer", func(c *Config) { c.RequireAccount, c.OIDC.Issuer = true, "https://issuer.example.com/realm" }, ""},
		{"issuer without an effect", func(c *Config) { c.OIDC.Issuer = "https://issuer.example.com" }, "oidc-issuer"},
		{"issuer without TLS", func(c *Config) { c.RequireAccount, c.OIDC.Issuer = true, "http://issuer.example.com" }, "oidc-issuer"},
		{"issuer without a scheme", func(c *Config) { c.RequireAccount, c.OIDC.Issuer = true, "issuer.example.com:443" }, "oidc-issuer"},
		{"JWTs without an audience", func(c *Config) { c.RequireAccount, c.OIDC = true, OIDC{Issuer: "https://issuer.example.com"} }, "oidc-audience"},
		{"CA without an issuer", func(c *Config) { c.OIDC.CAFile = "a" }, "oidc-ca-file"},
		{"a negative number of series", func(c *Config) { c.Limits.MaxJobSeries = -1 }, "max-job-series"},
		{"no status port", func(c *Config) { c.StatusListen = "127.0.0.1" }, "status-listen"},
		{"status listener on a used address", func(c *Config) { c.StatusListen = c.HTTPListen }, "status-listen"},
		{"first token above the maximum", func(c *Config) { c.FirstTokenAbove = store.MaxTokensAbove + 1 }, "first-token-above"},
		{"heartbeat of 0", func(c *Config) { c.Heartbeat = 0 }, "heartbeat"},
		{"election timeout too short", func(c *Config) { c.Election = 2 * c.Heartbeat }, "election"},
		{"limit of 0", func(c *Config) { c.Limits.MaxInFlight = 0 }, "max-in-flight"},
		{"timeout of 0", func(c *Config) { c.Limits.WriteTimeout = 0 }, "write-timeout"},
		{"read timeout too short", func(c *Config) { c.Limits.ReadTimeout = c.Limits.RequestTimeout + c.Limits.HeaderTimeout }, "read-timeout"},
		{"stream messages too small", func(c *Config) { c.Limits.MaxStreamFrameBytes = 1000 }, "max-stream-frame-bytes"},
		{"less unsent output than two stream messages", func(c *Config) { c.Limits.MaxStreamUnsentBytes = c.Limits.MaxStreamFrameBytes }, "max-stream-unsent-bytes"},
		{"maximum TTL below the minimum", func(c *Config) { c.Limits.MaxTTL = c.Limits.MinTTL - time.Second }, "min-ttl"},
		{"maximum ZooKeeper timeout below the minimum", func(c *Config) { c.ZooKeeper.MinSessionTimeout = c.ZooKeeper.MaxSessionTimeout + 1 }, "zookeeper-min-session-timeout"},
		{"ZooKeeper timeout too short", func(c *Config) { c.ZooKeeper.MinSessionTimeout = time.Second }, "zookeeper-min-session-timeout"},
		{"ZooKeeper buffer too large", func(c *Config) { c.ZooKeeper.MaxBufferBytes = 1 << 30 }, "zookeeper-max-buffer-bytes"},
		{"negative number of ZooKeeper connections", func(c *Config) { c.ZooKeeper.MaxClientCnxns = -1 }, "zookeeper-max-client-cnxns"},
		{"unknown four-letter word", func(c *Config) { c.ZooKeeper.FourLetterWords = "ruok,what" }, "zookeeper-4lw-whitelist"},
		{"negative free disk space", func(c *Config) { c.Limits.MinFreeDisk = -1 }, "min-free-disk"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cfg := validConfig()
			tc.change(&cfg)
			err := cfg.Validate()
			switch {
			case tc.flag == "" && err != nil:
				t.Errorf("Validate() = %v; want nil", err)
			case tc.flag != "" && (err == nil || !strings.HasPrefix(err.Error(), "--"+tc.flag+": ") || strings.Contains(err.Error(), "\n")):
				t.Errorf("Validate() = %v; want one problem that begins with --%s", err, tc.flag)
			}
		})
	}
}

// With a CA for members and clients, every client could join the cluster as a member.
func TestMembersAndClientsNeedDifferentCAs(t *testing.T) {
	members, clients := certtest.NewCA(t, "ca"), certtest.NewCA(t, "ca")
	intermediate, _ := members.Issue(t, "intermediate", func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true })
	for _, tc := range []struct {
		name  string
		file  []byte // --http-ca-file
		valid bool
	}{
		{"another CA of the same name", clients.PEM(), true},
		{"a copy", append([]byte("a comment\r\n"), members.PEM()...), false},
		{"one of two", slices.Concat(clients.PEM(), members.PEM()), false},
		{"an intermediate CA", intermediate, false},
		{"not a certificate", []byte("x"), true}, // the start reports it
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			cfg := validConfig()
			cfg.TLS = TLS{CertFile: "c", KeyFile: "k", CAFile: filepath.Join(dir, "members")}
			cfg.HTTPTLS = TLS{CertFile: "c", KeyFile: "k", CAFile: filepath.Join(dir, "clients")}
			certtest.Write(t, cfg.TLS.CAFile, members.PEM())
			certtest.Write(t, cfg.HTTPTLS.CAFile, tc.file)
			if err := cfg.Validate(); (err == nil) != tc.valid || err != nil && !strings.HasPrefix(err.Error(), "--http-ca-file: ") {
				t.Errorf("Validate() = %v; want valid: %v", err, tc.valid)
			}
		})
	}
}
