//go:build unix

package server_test

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// shortDir returns a temporary directory whose path is short enough for a socket.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lk-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// statusOf returns the status of GET path, or 0 if there is no response.
func statusOf(dial func() (net.Conn, error), path string) int {
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return dial() },
	}}
	resp, err := client.Get("http://member" + path)
	if err != nil {
		return 0
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

func TestSystemAdminSocket(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "curl")
	cfg := memberConfig(t, "m1")
	cfg.DataDir, cfg.HTTPListen, cfg.RequireAccount = shortDir(t), server.Off, true
	path := filepath.Join(cfg.DataDir, "admin.sock")
	left, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"}) // as if a member had been killed
	if err != nil {
		t.Fatal(err)
	}
	left.SetUnlinkOnClose(false)
	_ = left.Close()

	stop, stopped := runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool {
		return statusOf(func() (net.Conn, error) { return net.Dial("unix", path) }, "/readyz") == http.StatusOK
	})
	info, err := os.Stat(path)
	if err != nil || info.Mode() != os.ModeSocket|0o600 {
		t.Errorf("the socket has the mode %v, %v; want only its owner to have access", info.Mode(), err)
	}
	if out := run(t, "", "curl", "--silent", "--unix-socket", path, "-X", "POST", "http://localhost/v1/locks/a/acquire"); !strings.Contains(out, `"token":`) {
		t.Errorf("curl acquires a lock: %s", out)
	}
	stop()
	<-stopped
	if _, err := os.Stat(path); !os.IsNotExist(err) {
		t.Errorf("after the shutdown, the socket is still there (%v)", err)
	}
}

func TestMemberStartsWithoutAnAdminSocket(t *testing.T) {
	t.Parallel()
	var log quorumtest.LogBuffer
	cfg := memberConfig(t, "m1")
	cfg.DataDir, cfg.Logger = filepath.Join(t.TempDir(), strings.Repeat("x", 100)), slog.New(slog.NewTextHandler(&log, nil))
	runMember(t, cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(cfg) == "ready" })
	if !strings.Contains(log.String(), "choose a shorter --data-dir") {
		t.Error("the log has no warning")
	}
}

// A supervisor must not restart a member that waits for others, and an administrator must see what it waits for.
func TestAllListenersServeProbesWhileAMemberWaits(t *testing.T) {
	t.Parallel()
	cfg, absent := memberConfig(t, "m1"), memberConfig(t, "m2")
	cfg.DataDir, cfg.StatusListen, absent.HTTPListen = shortDir(t), absent.HTTPListen, server.Off
	cfg.HTTPTLS = server.TLS{CertFile: filepath.Join(t.TempDir(), "crt"), KeyFile: filepath.Join(t.TempDir(), "key")}
	cert, key := certtest.NewCA(t, "CA").Issue(t, "m1")
	certtest.Write(t, cfg.HTTPTLS.CertFile, cert)
	certtest.Write(t, cfg.HTTPTLS.KeyFile, key)
	cfg.InitialCluster = map[string]string{"m1": cfg.PeerListen, "m2": absent.PeerListen}
	runMember(t, cfg)
	dials := map[string]func() (net.Conn, error){
		"--http-listen": func() (net.Conn, error) {
			return (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(t.Context(), "tcp", cfg.HTTPListen)
		},
		"--status-listen": func() (net.Conn, error) { return net.Dial("tcp", cfg.StatusListen) },
		"admin.sock":      func() (net.Conn, error) { return net.Dial("unix", filepath.Join(cfg.DataDir, "admin.sock")) },
	}
	for name, dial := range dials {
		quorumtest.Eventually(t, name+" serves probes while the member waits", func() bool {
			return statusOf(dial, "/healthz") == http.StatusOK && statusOf(dial, "/readyz") == http.StatusServiceUnavailable
		})
	}
	absent.InitialCluster = cfg.InitialCluster
	runMember(t, absent)
	for name, dial := range dials {
		quorumtest.Eventually(t, name+" reports that the member is ready", func() bool { return statusOf(dial, "/readyz") == http.StatusOK })
	}
}
