package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

func TestSnapshotRoute(t *testing.T) {
	b := newFixture()
	var read lock.Read
	b.Snapshot = func(_ context.Context, consistency lock.Read, w io.Writer) error {
		read = consistency
		_, err := io.WriteString(w, "snapshot")
		return err
	}
	a := b.start(t)
	for query, want := range map[string]bool{"": true, "?consistency=linearizable": true, "?consistency=local": false} {
		rec := do(t, a, http.MethodGet, "/v1/snapshot"+query, "")
		if rec.Code != http.StatusOK || rec.Body.String() != "snapshot" || read.Linearizable != want {
			t.Errorf("snapshot%s = %d %q, read with %+v; want 200, and linearizable: %v", query, rec.Code, rec.Body, read, want)
		}
	}

	b = newFixture()
	wantProblem(t, do(t, b.start(t), http.MethodGet, "/v1/snapshot", ""), http.StatusNotFound, "unknown_route")
	b = newFixture()
	b.Snapshot = func(context.Context, lock.Read, io.Writer) error { return store.ErrUnavailable }
	rec := do(t, b.start(t), http.MethodGet, "/v1/snapshot", "")
	wantProblem(t, rec, http.StatusServiceUnavailable, "unavailable")
	if !strings.Contains(rec.Body.String(), "consistency=local") {
		t.Errorf("the error is %s; want the advice for a lost quorum", rec.Body)
	}
}

// If a snapshot fails after its first bytes, the connection is closed, so that the client notices it.
func TestFailedSnapshotBreaksTheConnection(t *testing.T) {
	b := newFixture()
	b.Snapshot = func(_ context.Context, _ lock.Read, w io.Writer) error {
		if _, err := w.Write(make([]byte, 1<<20)); err != nil {
			return err
		}
		return errors.New("the disk is gone")
	}
	srv := httptest.NewServer(b.start(t).Handler())
	defer srv.Close()
	resp, err := srv.Client().Get(srv.URL + "/v1/snapshot")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("reading an incomplete snapshot = %v; want an unexpected EOF", err)
	}
}

func TestDisconnectEndsASnapshotOnlyBeforeItsFirstByte(t *testing.T) {
	for _, row := range []struct {
		name  string
		begun bool
		event func(*API)
		want  error
	}{
		{"a disconnect before the first byte", false, (*API).Disconnect, store.ErrClosed},
		{"a disconnect after the first byte", true, (*API).Disconnect, nil},
		{"a shutdown after the first byte", true, func(a *API) { a.startShutdown() }, store.ErrClosed},
	} {
		synctest.Test(t, func(t *testing.T) {
			var a *API
			got := errors.New("no snapshot was taken")
			b := newFixture()
			b.Snapshot = func(ctx context.Context, _ lock.Read, w io.Writer) error {
				if row.begun {
					io.WriteString(w, "snapshot")
				}
				go row.event(a)
				synctest.Wait()
				got = context.Cause(ctx)
				return nil
			}
			a = b.start(t)
			a.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/snapshot", http.NoBody))
			if !errors.Is(got, row.want) {
				t.Errorf("%s ends the snapshot with %v; want %v", row.name, got, row.want)
			}
		})
	}
}

func TestSnapshotsAreLimited(t *testing.T) {
	b := newFixture()
	started, end := make(chan struct{}), make(chan struct{})
	b.Snapshot = func(context.Context, lock.Read, io.Writer) error {
		started <- struct{}{}
		<-end
		return nil
	}
	a := b.start(t)
	done := make(chan struct{})
	for range maxSnapshots {
		go func() {
			a.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/snapshot", http.NoBody))
			done <- struct{}{}
		}()
		<-started
	}
	wantProblem(t, do(t, a, http.MethodGet, "/v1/snapshot", ""), http.StatusTooManyRequests, "too_many_requests")
	close(end)
	for range maxSnapshots {
		<-done
	}
}
