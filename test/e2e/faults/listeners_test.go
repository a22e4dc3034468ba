//go:build linux

package faults

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// withAndWithoutTLS runs a test twice, in parallel.
func withAndWithoutTLS(t *testing.T, load int, test func(t *testing.T, protected bool)) {
	t.Helper()
	for name, protected := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			runParallel(t, load)
			test(t, protected)
		})
	}
}

func freeAddress(t *testing.T) string {
	t.Helper()
	return "127.0.0.1:" + strconv.Itoa(freeport.Ports(t, 1)[0])
}

// listenersOf returns the addresses of all listeners of a member. The peer listener is the last.
func listenersOf(m *clustertest.Member, status string) []string {
	return []string{m.HTTP, m.ZooKeeper, status, filepath.Join(m.DataDir, "admin.sock"), m.Client, m.Peer}
}

// connect opens a connection to a TCP address or a socket's path, until the test ends.
func connect(t *testing.T, address string) net.Conn {
	t.Helper()
	network := "tcp"
	if filepath.IsAbs(address) {
		network = "unix"
	}
	conn, err := new(net.Dialer).DialContext(t.Context(), network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// requireAccepting fails the test unless a listener closes a connection that begins with the text of no protocol. The
// listener has then accepted all earlier connections, too.
func requireAccepting(t *testing.T, address string) {
	t.Helper()
	conn := connect(t, address)
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(clustertest.WaitTimeout))
	_, _ = io.WriteString(conn, strings.Repeat("?", 32)+"\r\n\r\n") // the member may have refused the connection already
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%s accepts no connection", address)
	}
}

func TestSilentConnectionsDoNotFailTheStop(t *testing.T) {
	t.Parallel()
	withAndWithoutTLS(t, lightLoad, func(t *testing.T, protected bool) {
		status := freeAddress(t)
		c := clustertest.Start(t, 1, clustertest.Options{Protected: protected, Flags: []string{
			"--status-listen", status, "--header-timeout=1h", "--read-timeout=2h", "--zookeeper-connect-timeout=1h", "--drain-timeout=1h",
		}})
		m := c.Members[0]
		for _, address := range listenersOf(m, status) {
			connect(t, address)
			_, _ = connect(t, address).Write([]byte{tlsHandshakeRecord}) // an error fails requireAccepting, too
			requireAccepting(t, address)
		}
		if sockets, _ := filepath.Glob(filepath.Join(m.DataDir, "*.sock")); len(sockets) != 1 {
			t.Errorf("sockets = %v; want only admin.sock, because a silent connection to etcd's would block the stop", sockets)
		}
		m.Stop(t)
	})
}

// tlsHandshakeRecord is the first byte of a TLS connection.
const tlsHandshakeRecord = 0x16

func TestListenersAcceptAgainAfterALackOfFileDescriptors(t *testing.T) {
	t.Parallel()
	withAndWithoutTLS(t, lightLoad, func(t *testing.T, protected bool) {
		status := freeAddress(t)
		c := clustertest.Start(t, 1, clustertest.Options{Protected: protected, Flags: []string{"--status-listen", status}})
		recoverFromLackOfFiles(t, c.Members[0], listenersOf(c.Members[0], status)...)
		c.MustRun(t, "status")
	})
}

func TestFounderAcceptsAgainAfterALackOfFileDescriptors(t *testing.T) {
	runParallel(t, lightLoad)
	certs := t.TempDir()
	clustertest.NewCluster().MustRun(t, "cert", "create", certs, "--member", "m1=127.0.0.1")
	m := clustertest.NewMember(t, "m1", "--tls-cert-file", filepath.Join(certs, "m1", "member.crt"),
		"--tls-key-file", filepath.Join(certs, "m1", "member.key"), "--tls-ca-file", filepath.Join(certs, "m1", "members-ca.crt"))
	startLoneFounder(t, m)
	recoverFromLackOfFiles(t, m, m.HTTP, m.Peer)
}

// startLoneFounder starts a member that waits for a second founder for ever.
func startLoneFounder(t *testing.T, m *clustertest.Member) {
	t.Helper()
	m.AddFlags("--initial-cluster", m.Name+"="+m.Peer+",absent="+freeAddress(t))
	m.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member waits for the other founder", func() bool {
		r, err := clustertest.NewCluster(m).Readiness(t.Context(), m)
		return err == nil && len(r.WaitingFor) > 0
	})
}

// recoverFromLackOfFiles lets a member open no file while a connection arrives at each address. The last one must be the
// peer listener's. Afterwards all listeners must accept connections.
func recoverFromLackOfFiles(t *testing.T, m *clustertest.Member, addresses ...string) {
	t.Helper()
	var limit unix.Rlimit
	if err := unix.Prlimit(m.PID(), unix.RLIMIT_NOFILE, nil, &limit); err != nil {
		t.Fatal(err)
	}
	if err := unix.Prlimit(m.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}, nil); err != nil {
		t.Fatal(err)
	}
	for _, address := range addresses {
		connect(t, address)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the peer listener lacks a file descriptor", func() bool {
		return strings.Contains(m.Log(t), "cannot accept a connection on --peer-listen")
	})
	if err := unix.Prlimit(m.PID(), unix.RLIMIT_NOFILE, &limit, nil); err != nil {
		t.Fatal(err)
	}
	for _, address := range addresses {
		requireAccepting(t, address)
	}
}
