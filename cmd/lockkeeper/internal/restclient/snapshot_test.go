package restclient

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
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
