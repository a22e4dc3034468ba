//go:build linux

package zkclients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// nettyClasses are further classes that Java's client needs for TLS.
const nettyClasses = ":/usr/share/java/netty-resolver.jar:/usr/share/java/netty-codec.jar"

// The account of TestAccountsWithTLS, which a secret and a certificate prove.
const (
	accountLogin = "billing:lk_billing_secret"
	certSubject  = "CN=client"
)

// TestAccountsWithTLS runs each client twice: with a certificate, and with a secret. Each takes a lock within its
// account, is refused another name, and uses an ACL with the name of the certificate. Debian's C client has no TLS.
func TestAccountsWithTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	ca := certtest.NewCA(t, "CA")
	certtest.Write(t, file("ca.pem"), ca.PEM())
	for _, name := range []string{"member", "client"} {
		cert, key := ca.Issue(t, name)
		certtest.Write(t, file(name+".crt"), cert)
		certtest.Write(t, file(name+".key"), key)
		certtest.Write(t, file(name+".pem"), append(key, cert...))
	}
	certtest.Write(t, file("super"), []byte(zktest.SuperDigest))
	cfg := server.DefaultConfig()
	ports := freeport.Ports(t, 2)
	cfg.ClientListen, cfg.PeerListen = fmt.Sprintf("127.0.0.1:%d", ports[0]), fmt.Sprintf("127.0.0.1:%d", ports[1])
	cfg.DataDir, cfg.HTTPListen, cfg.ZooKeeperListen = file("data"), server.Off, "127.0.0.1:0"
	cfg.HTTPTLS = server.TLS{CertFile: file("member.crt"), KeyFile: file("member.key"), CAFile: file("ca.pem")}
	cfg.ZooKeeper.SuperDigestFile = file("super")
	ctx, cancel := context.WithCancel(context.Background())
	ready, result := make(chan server.Addresses, 1), make(chan error, 1)
	go func() { result <- server.Run(ctx, cfg, func(at server.Addresses) { ready <- at }) }()
	t.Cleanup(func() {
		cancel()
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
	var address string
	select {
	case at := <-ready:
		address = at.ZooKeeper
	case err := <-result:
		result <- err
		t.FailNow()
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.Cert)
	pair, err := tls.LoadX509KeyPair(file("client.crt"), file("client.key"))
	if err != nil {
		t.Fatal(err)
	}
	super := dialWithTLS(t, address, "super:test", &tls.Config{RootCAs: roots})
	account := createAccount(t, super)

	t.Run("go-zookeeper", func(t *testing.T) {
		a := dialWithTLS(t, address, "", &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}})
		b := dialWithTLS(t, address, accountLogin, &tls.Config{RootCAs: roots})
		for _, c := range []*zk.Conn{a, b} {
			l := startGoLock(c, "/billing/go")
			l.wait(t)
			l.release(t)
			if err := zk.NewLock(c, "/other/go", zk.WorldACL(zk.PermAll)).Lock(); !errors.Is(err, zk.ErrNoAuth) {
				t.Errorf("a lock outside of the account: %v", err)
			}
		}
		if _, err := a.Create("/billing/go-own", nil, 0, []zk.ACL{{Perms: zk.PermAll, Scheme: "x509", ID: certSubject}}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := a.Get("/billing/go-own"); err != nil {
			t.Error(err)
		}
		if _, _, err := b.Get("/billing/go-own"); !errors.Is(err, zk.ErrNoAuth) {
			t.Errorf("with another identity than that in the ACL: %v", err)
		}
		session := b.SessionID()
		if _, err := super.Set(znode.AccountsPath+"/billing", account, -1); err != nil { // closes the connections of a and b
			t.Fatal(err)
		}
		clustertest.Eventually(t, waitTimeout, "the client continues after a change of its account", func() bool {
			_, err := b.Create("/billing/later", nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
			return err == nil || errors.Is(err, zk.ErrNodeExists)
		})
		if b.SessionID() != session {
			t.Error("the change of its account has cost the client its session")
		}
	})
	runProgram := func(t *testing.T, command []string, files ...string) {
		t.Helper()
		args := slices.Concat(command[1:], []string{address, accountLogin, certSubject}, files)
		out, err := exec.CommandContext(t.Context(), command[0], args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "done") {
			t.Errorf("%v: %s", err, out)
		}
	}
	t.Run("kazoo", func(t *testing.T) {
		needKazoo(t)
		runProgram(t, []string{python, "-B", "testdata/python/accounts.py"}, file("ca.pem"), file("client.crt"), file("client.key"))
	})
	t.Run("Curator", func(t *testing.T) {
		runProgram(t, javaCommand(compileCuratorPrograms(t)+nettyClasses,
			"-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
			"-Dzookeeper.ssl.trustStore.location="+file("ca.pem"), "-Dzookeeper.ssl.keyStore.location="+file("client.pem"), "Accounts"))
	})
}

// dialWithTLS connects go-zookeeper. login is for the scheme digest; empty: none.
func dialWithTLS(t *testing.T, address, login string, cfg *tls.Config) *zk.Conn {
	t.Helper()
	dialer := func(network, address string, timeout time.Duration) (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, cfg)
	}
	c, _, err := zk.Connect([]string{address}, 10*time.Second, zk.WithDialer(dialer), zk.WithLogger(quietLog{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if login != "" {
		if err := c.AddAuth("digest", []byte(login)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// createAccount creates the account, and returns the data of its znode.
func createAccount(t *testing.T, super *zk.Conn) []byte {
	t.Helper()
	_, secret, _ := strings.Cut(accountLogin, ":")
	account, err := json.Marshal(znode.Account{
		Role: znode.User, Names: []string{"billing"}, Certificates: []string{certSubject}, Secrets: []znode.Secret{{SHA256: access.HashSecret(secret)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, err = super.Create(znode.AccountsPath, nil, 0, zk.WorldACL(zk.PermAll))
	if err == nil {
		_, err = super.Create(znode.AccountsPath+"/billing", account, 0, zk.WorldACL(zk.PermAll))
	}
	if err != nil {
		t.Fatal(err)
	}
	return account
}
