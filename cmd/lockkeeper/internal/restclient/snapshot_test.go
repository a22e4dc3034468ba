package restclient

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// The download arrives in pieces of different sizes.
func TestDownloadChecksTheChecksum(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcdef"), 40_000)
	sum := sha256.Sum256(content)
	whole := append(slices.Clone(content), sum[:]...)
	changed := slices.Clone(whole)
	changed[7] ^= 1
	for _, tc := range []struct {
		name string
		text []byte
		good bool
	}{
		{"whole", whole, true},
		{"empty", append([]byte(nil), emptySum()...), true},
		{"changed", changed, false},
		{"cut", whole[:len(whole)-1], false},
		{"nothing", nil, false},
		{"less than a checksum", whole[:20], false},
	} {
		var to bytes.Buffer
		alive := 0
		got, n, err := download(&to, iotest.HalfReader(bytes.NewReader(tc.text)), func() { alive++ })
		switch {
		case tc.good && (err != nil || n != int64(len(tc.text)) || !bytes.Equal(to.Bytes(), tc.text) || !bytes.HasSuffix(tc.text, got) || alive == 0):
			t.Errorf("%s: download = checksum %x, %d bytes, %v; want %d bytes and their checksum", tc.name, got, n, err, len(tc.text))
		case !tc.good && (err == nil || !strings.Contains(err.Error(), "checksum")):
			t.Errorf("%s: download = %v; want an error about the checksum", tc.name, err)
		}
	}
}

func TestSaveKeepsAFileThatAppearsDuringTheDownload(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup")
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := os.WriteFile(file, []byte("another backup"), 0o600); err != nil {
			t.Error(err)
		}
		sum := sha256.Sum256([]byte("data"))
		_, _ = w.Write(append([]byte("data"), sum[:]...))
	}))
	defer member.Close()
	_, err := SaveSnapshot(t.Context(), &Client{http: member.Client(), Endpoints: []string{member.URL}}, time.Minute, file, true)
	if text, _ := os.ReadFile(file); !errors.Is(err, fs.ErrExist) || string(text) != "another backup" {
		t.Errorf("SaveSnapshot returned %v, and the file contains %q", err, text)
	}
}

// emptySum returns the checksum of an empty snapshot.
func emptySum() []byte {
	sum := sha256.Sum256(nil)
	return sum[:]
}

// A second member's snapshot must not follow the part that the first has sent.
func TestWriteDoesNotStartAgain(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("part")) }))
	defer member.Close()
	var out bytes.Buffer
	_, err := WriteSnapshot(t.Context(), &Client{http: member.Client(), Endpoints: []string{member.URL, member.URL}}, time.Minute, &out, true)
	if err == nil || !strings.Contains(err.Error(), "not a whole snapshot") || out.String() != "part" {
		t.Errorf("WriteSnapshot = %v, with the output %q; want an error after the first part", err, &out)
	}
}

// A pipeListener accepts connections in memory. gRPC's bufconn does not fit: a deadline that an HTTP server has cleared can
// still fire there, and cancel the next request.
type pipeListener chan net.Conn

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestOnlyTheComparisonGetsTimeForTheSizeOfTheDatabase(t *testing.T) {
	const large = "# TYPE " + sizeMetric + " gauge\n" + sizeMetric + " 6.5e+08\n"
	for _, tc := range []struct {
		name, metrics string
		local         bool
		first, rest   time.Duration // the member's waits before the first byte, and after it
		saved         bool
	}{
		{name: "a large database", metrics: large, first: time.Minute, saved: true},
		{name: "a member that never sends", metrics: large, first: time.Hour},
		{name: "a member that stops sending", metrics: large, rest: time.Minute},
		{name: "no comparison", metrics: large, local: true, first: time.Minute},
		{name: "a small database", metrics: "\n" + sizeMetric + " 20480\n", first: time.Minute},
		{name: "an unknown size", first: 14 * time.Second, saved: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			member := http.NewServeMux()
			member.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, tc.metrics) })
			member.HandleFunc("/v1/snapshot", func(w http.ResponseWriter, r *http.Request) {
				if got := r.FormValue("consistency"); got == "" || (got == "local") != tc.local { // the default depends on the version
					t.Errorf("%s: the request has the consistency %q", tc.name, got)
				}
				if !clock.Sleep(r.Context(), tc.first) {
					return
				}
				w.Write(emptySum()[:1])
				http.NewResponseController(w).Flush()
				if clock.Sleep(r.Context(), tc.rest) {
					w.Write(emptySum()[1:])
				}
			})
			server, listener := &http.Server{Handler: member}, make(pipeListener)
			go server.Serve(listener)
			defer server.Close()
			c := newTestClient(t, "http://127.0.0.1:1")
			c.http.Transport = &http.Transport{DialContext: listener.dial}
			_, err := WriteSnapshot(t.Context(), c, 15*time.Second, io.Discard, tc.local)
			if (err == nil) != tc.saved || err != nil && !strings.Contains(err.Error(), errStalled.Error()) {
				t.Errorf("%s: WriteSnapshot = %v; want a snapshot: %v", tc.name, err, tc.saved)
			}
		})
	}
}
