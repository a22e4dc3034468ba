//go:build linux

package operations

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestProtectARunningCluster follows the steps of "Protect a running cluster" in docs/cluster/security.md, and then replaces
// both CAs as 'lockkeeper cert renew --help' describes. Clients of each kind work meanwhile. No request may fail.
func TestProtectARunningCluster(t *testing.T) {
	t.Parallel()
	p := &protection{certs: t.TempDir()}
	create := exec.CommandContext(t.Context(), clustertest.Binary(t), "cert", "create", p.certs,
		"--member", "m1=127.0.0.1", "--member", "m2=127.0.0.1", "--member", "m3=127.0.0.1")
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("cert create: %v\n%s", err, out)
	}
	p.cluster = clustertest.Start(t, 3, clustertest.Options{Certs: p.certs})
	c := p.cluster
	secret := strings.TrimSpace(c.MustRun(t, "account", "create", "billing", "--role", "user", "--names", "orders",
		"--endpoints", "unix:"+filepath.Join(c.Members[0].DataDir, "admin.sock")))
	p.files = memberhttp.Files{CA: filepath.Join(p.certs, "http-ca.crt"), Secret: filepath.Join(t.TempDir(), "secret")}
	if err := os.WriteFile(p.files.Secret, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}

	p.startREST(t)
	p.startSDK(t)
	p.startCommands(t)
	plain := p.startZooKeeper(t, "plain", nil)
	for _, m := range c.Members {
		own := filepath.Join(p.certs, m.Name)
		m.AddFlags("--http-cert-file", filepath.Join(own, "http.crt"), "--http-key-file", filepath.Join(own, "http.key"), "--anonymous", "user")
	}
	p.restartAll(t)

	p.startZooKeeper(t, "TLS", []byte("billing:"+secret))
	plain.stop()
	c.MustRun(t, "cert", "renew", p.certs, "--new-ca", "add")
	for _, m := range c.Members {
		m.AddFlags("--anonymous", "")
	}
	p.restartAll(t)
	for _, m := range c.Members {
		if r := c.Run(t, "locks", "--endpoints", "https://"+m.HTTP, "--ca-file", p.files.CA); !strings.Contains(r.Err, "unauthenticated") {
			t.Errorf("%s serves a client without an account: exit code %d, %s", m.Name, r.Code, r.Err)
		}
	}

	shown := func() []string {
		return strings.Split(c.MustRun(t, "cert", "show", c.Members[0].Peer)+c.MustRun(t, "cert", "show", c.Members[0].HTTP), "\n")
	}
	before := shown()
	c.MustRun(t, "cert", "renew", p.certs, "--new-ca", "use")
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "a member shows its new certificates without a restart", func() bool {
		return !slices.ContainsFunc(shown(), func(line string) bool { return strings.Contains(line, "CN=m1") && slices.Contains(before, line) })
	})
	c.MustRun(t, "cert", "renew", p.certs, "--new-ca", "only")
	p.restartAll(t)
	for _, l := range p.loads {
		l.stop()
	}
}

// A protection is a cluster that gets certificates, and its clients.
type protection struct {
	cluster *clustertest.Cluster
	certs   string           // directory of 'cert create'
	files   memberhttp.Files // of the clients
	loads   []*repetition
}

// endpoints returns two URLs for each member, because a client cannot know when a member gets its certificate.
func (p *protection) endpoints() (urls []string) {
	for _, m := range p.cluster.Members {
		urls = append(urls, "https://"+m.HTTP, "http://"+m.HTTP)
	}
	return urls
}

// restartAll restarts one member after the other. Between two restarts, each client must succeed several times.
func (p *protection) restartAll(t *testing.T) {
	t.Helper()
	for _, m := range p.cluster.Members {
		m.Stop(t)
		m.Restart(t)
		clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, m.Name+" is ready", func() bool {
			return p.cluster.Run(t, "health", "--ready", "--endpoints", "https://"+m.HTTP, "--ca-file", p.files.CA).Code == 0
		})
		var want []int64
		for _, l := range p.loads {
			want = append(want, l.done.Load()+2)
		}
		for i, l := range p.loads {
			clustertest.Eventually(t, clustertest.WaitTimeout, "the client "+l.name+" succeeds", func() bool {
				return t.Failed() || l.ctx.Err() != nil || l.done.Load() >= want[i]
			})
		}
	}
}

// A repetition is a client that repeats a task until stop is called.
type repetition struct {
	name string
	done atomic.Int64 // how often the task succeeded
	ctx  context.Context
	stop func() // waits for the task, and then checks what the client has held from start to end
}

// repeat starts a client that pauses after each task. An error of task or check fails the test.
func (p *protection) repeat(t *testing.T, name string, pause time.Duration, task, check func() error) *repetition {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &repetition{name: name, ctx: ctx}
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			if err := task(); err != nil {
				t.Errorf("%s: %v", name, err)
				return
			}
			l.done.Add(1)
			clustertest.Sleep(t, pause)
		}
	})
	l.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		if err := check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		t.Logf("%s: %d times", name, l.done.Load())
	})
	t.Cleanup(l.stop)
	p.loads = append(p.loads, l)
	return l
}

func (p *protection) startREST(t *testing.T) {
	t.Helper()
	http, err := memberhttp.NewClient(&http.Transport{}, p.endpoints(), p.files)
	if err != nil {
		t.Fatal(err)
	}
	client := p.cluster.Client(clustertest.ClientOptions{Endpoints: p.endpoints(), HTTP: http})
	t.Cleanup(client.Close)
	session, err := clustertest.StartSession(t.Context(), client, 20*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	p.repeat(t, "REST", roundPause, func() error {
		h, err := client.Acquire(t.Context(), "orders/rest", clustertest.Acquire{Session: session.ID})
		if err == nil {
			_, err = client.Release(t.Context(), "orders/rest", h.Session, h.Token)
		}
		return err
	}, func() error { return errors.Join(session.Err(), session.Close(context.Background())) })
}

func (p *protection) startSDK(t *testing.T) {
	t.Helper()
	client, err := sdk.Dial(t.Context(), p.endpoints(), sdk.WithCA(p.files.CA), sdk.WithSecretFile(p.files.Secret))
	if err != nil {
		t.Fatal(err)
	}
	held, err := client.Mutex("orders/held").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.repeat(t, "SDK", roundPause, func() error {
		h, err := client.Mutex("orders/sdk").Lock(t.Context())
		if err != nil {
			return err
		}
		return h.Unlock(t.Context())
	}, func() error { return errors.Join(held.Err(), client.Close(context.Background())) })
}

func (p *protection) startCommands(t *testing.T) {
	t.Helper()
	p.repeat(t, "lockkeeper lock", 4*roundPause, func() error {
		r := p.cluster.Run(t, "lock", "orders/command", "--endpoints", strings.Join(p.endpoints(), ","),
			"--ca-file", p.files.CA, "--secret-file", p.files.Secret, "--", "true")
		if r.Code != 0 {
			return fmt.Errorf("exit code %d: %s", r.Code, r.Err)
		}
		return nil
	}, func() error { return nil })
}

// startZooKeeper starts a ZooKeeper client. With a login, it uses TLS.
func (p *protection) startZooKeeper(t *testing.T, name string, login []byte) *repetition {
	t.Helper()
	var addresses []string
	for _, m := range p.cluster.Members {
		addresses = append(addresses, m.ZooKeeper)
	}
	dial := net.DialTimeout
	if login != nil {
		dial = func(network, address string, timeout time.Duration) (net.Conn, error) {
			ca, err := os.ReadFile(p.files.CA)
			if err != nil {
				return nil, err
			}
			trusted := x509.NewCertPool()
			trusted.AppendCertsFromPEM(ca)
			return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, &tls.Config{RootCAs: trusted})
		}
	}
	conn, _, err := zk.Connect(addresses, 20*time.Second, zk.WithDialer(dial), zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	if login != nil {
		if err := conn.AddAuth("digest", login); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := conn.Create("/orders", nil, 0, zk.WorldACL(zk.PermAll)); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		t.Fatal(err)
	}
	path := "/orders/zookeeper-" + name
	if _, err := conn.Create(path, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	// The znode exists only as long as the session, so this also checks the session.
	set := func() error {
		for {
			_, err := conn.Set(path, nil, -1)
			if !errors.Is(err, zk.ErrConnectionClosed) && !errors.Is(err, zk.ErrNoServer) { // ZooKeeper's clients must repeat these
				return err
			}
		}
	}
	return p.repeat(t, "ZooKeeper "+name, roundPause, set, func() error {
		defer conn.Close()
		return set()
	})
}
