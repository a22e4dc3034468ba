package sidecar

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A sidecar replaces the socket of a killed sidecar, but neither a socket in use nor another file.
func TestUnixSocketReplacesOnlyAStaleSocket(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "s")
	on := func(c *Config) { c.Listen, c.SocketMode = unixPrefix+path, 0o600 }
	left, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	left.SetUnlinkOnClose(false)
	left.Close()
	r := startSidecar(t, on, func(c *Config) { c.Limits.StopTimeout = time.Second })
	if r.appURL != "http://unix:"+path {
		t.Errorf("the sidecar listens on %s", r.appURL)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("socket mode = %v, %v", info.Mode(), err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", path)
	}}}
	req := must(http.NewRequestWithContext(t.Context(), http.MethodPost, "http://sidecar/v1/locks/"+testName(t, "l")+"/acquire", nil))
	resp, err := client.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("acquire over the socket: %v, %v", resp, err)
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	resp.Body.Close()
	if _, err := tryStartSidecar(t, on); err == nil || !strings.Contains(err.Error(), "another process listens on this socket") {
		t.Errorf("second sidecar on the same socket: %v", err)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the socket still exists after the shutdown: %v", err)
	}
	if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := tryStartSidecar(t, on); err == nil {
		t.Error("the sidecar started although the path is a regular file")
	}
	if text, _ := os.ReadFile(path); string(text) != "mine" {
		t.Errorf("the regular file now contains %q", text)
	}
}

func TestStartErrorsNameTheSetting(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for field, tweak := range map[string]func(*Config){
		"listen":        func(c *Config) { c.Listen = l.Addr().String() },
		"status-listen": func(c *Config) { c.StatusListen = l.Addr().String() },
		"notify-file":   func(c *Config) { c.Notify.File = filepath.Join(t.TempDir(), "no", "where") },
	} {
		if _, err := tryStartSidecar(t, tweak); err == nil || !strings.HasPrefix(err.Error(), field+": ") {
			t.Errorf("%s: %v", field, err)
		}
	}
}
