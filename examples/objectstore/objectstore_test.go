//go:build linux

package main

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// TestObjectStore starts three writers. The first is paused while it prepares a line, and the second is killed. The
// third continues the ledger, and the first gives up its line. After SIGTERM to the third, the first waits for the grace.
func TestObjectStore(t *testing.T) {
	address := exampletest.MinIO(t)
	s3 := connect(t, address)
	member := exampletest.Member(t)
	start := func(name string) *exampletest.Process {
		p := exampletest.Start(t, name, exampletest.Program("LOCKKEEPER_ENDPOINTS="+member.URL(),
			"S3_ENDPOINT="+address, "S3_INSECURE=yes", "S3_BUCKET=example",
			"AWS_ACCESS_KEY_ID="+exampletest.MinIOUser, "AWS_SECRET_ACCESS_KEY="+exampletest.MinIOPassword))
		p.WaitFor(t, "elected with token")
		p.WaitFor(t, "wrote a line")
		return p
	}

	paused := start("writer a")
	paused.WaitFor(t, "preparing a line")
	paused.Pause(t)
	start("writer b").Kill(t)
	last := start("writer c")
	paused.Resume(t)
	paused.WaitFor(t, "another writer has taken over")
	last.WaitFor(t, "wrote a line")
	stopped := time.Now()
	last.Terminate(t)
	paused.WaitFor(t, "elected with token")
	if idle := time.Since(stopped); idle < 5*time.Second {
		t.Errorf("the next writer was elected after %v; want the grace of 5s", idle)
	}
	last.Wait(t)

	checkLateWrite(t, s3)
	ledger := read(t, s3)
	t.Logf("ledger.txt:\n%s", ledger)
	highest := 0
	for _, match := range regexp.MustCompile(`token (\d+)\n`).FindAllStringSubmatch(ledger, -1) {
		token, err := strconv.Atoi(match[1])
		if err != nil || token < highest {
			t.Errorf("a line with token %s follows one with token %d (%v)", match[1], highest, err)
		}
		highest = max(highest, token)
	}
}

// checkLateWrite checks that S3 refuses a write that was on its way during a takeover.
func checkLateWrite(t *testing.T, s3 *minio.Client) {
	t.Helper()
	store := fence.Stamped(bucket{minio.Core{Client: s3}, "example"})
	keep := func(old []byte) ([]byte, error) { return old, nil }
	if err := fence.UpdateObject(t.Context(), store, "late.txt", 1, keep); err != nil {
		t.Fatal(err)
	}
	err := fence.UpdateObject(t.Context(), store, "late.txt", 1, func(old []byte) ([]byte, error) {
		return old, fence.UpdateObject(t.Context(), store, "late.txt", 2, keep)
	})
	if !errors.Is(err, sdk.ErrStaleToken) {
		t.Errorf("the late write: %v; want ErrStaleToken", err)
	}
}

// TestLargeObject checks that a large object is written by a single request, which keeps the condition.
func TestLargeObject(t *testing.T) {
	store := bucket{minio.Core{Client: connect(t, exampletest.MinIO(t))}, "example"}
	if err := store.Put(t.Context(), "large", fence.Object{Body: make([]byte, 17<<20)}); err != nil {
		t.Fatal(err)
	}
	object, err := store.Get(t.Context(), "large")
	if err != nil || strings.Contains(object.ETag, "-") {
		t.Errorf("the object has the ETag %q, %v; want one without the number of parts", object.ETag, err)
	}
}

// MinIO denies an anonymous read of a missing object, as S3 does for an account without s3:ListBucket.
func TestDeniedReadNamesThePermissions(t *testing.T) {
	address := exampletest.MinIO(t)
	connect(t, address)
	anonymous, err := minio.NewCore(address, &minio.Options{Region: "us-east-1"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (bucket{*anonymous, "example"}).Get(t.Context(), "missing"); err == nil || !strings.Contains(err.Error(), "s3:ListBucket") {
		t.Errorf("Get = %v; want an error that names s3:ListBucket", err)
	}
}

func TestWriterRefusesAStoreThatIgnoresACondition(t *testing.T) {
	for ignored, checked := range map[string]string{"If-Match": "If-None-Match", "If-None-Match": "If-Match"} {
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Query().Has("location"):
				_, _ = io.WriteString(w, "<LocationConstraint/>")
			case r.Method == http.MethodGet:
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			case r.Header.Get(checked) != "":
				w.WriteHeader(http.StatusPreconditionFailed)
			}
		}))
		t.Cleanup(s3.Close)
		writer := exampletest.Program("S3_ENDPOINT="+s3.Listener.Addr().String(), "S3_INSECURE=yes", "S3_BUCKET=example",
			"LOCKKEEPER_ENDPOINTS=", "AWS_ACCESS_KEY_ID="+exampletest.MinIOUser, "AWS_SECRET_ACCESS_KEY="+exampletest.MinIOPassword)
		if out, err := writer.CombinedOutput(); err == nil || !strings.Contains(string(out), "the store ignores "+ignored) {
			t.Errorf("the writer prints %q, and ends with %v; want an error that names %s", out, err, ignored)
		}
	}
}

// connect returns a client for MinIO, after it has created the bucket.
func connect(t *testing.T, address string) *minio.Client {
	t.Helper()
	s3, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(exampletest.MinIOUser, exampletest.MinIOPassword, "")})
	if err != nil {
		t.Fatal(err)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "MinIO has created the bucket", func() bool {
		return s3.MakeBucket(t.Context(), "example", minio.MakeBucketOptions{}) == nil
	})
	return s3
}

func read(t *testing.T, s3 *minio.Client) string {
	t.Helper()
	object, err := s3.GetObject(t.Context(), "example", "ledger.txt", minio.GetObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer object.Close()
	text, err := io.ReadAll(object)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
