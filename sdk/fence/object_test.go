package fence_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
	"github.com/lockkeeper/lockkeeper/test/kit/objecttest"
)

// objectServer starts an object store that runs until the test ends.
func objectServer(t *testing.T) objecttest.Store {
	t.Helper()
	server := httptest.NewServer(&objecttest.Server{})
	t.Cleanup(server.Close)
	client := &http.Client{}
	t.Cleanup(client.CloseIdleConnections)
	return objecttest.Store{URL: server.URL, HTTP: client}
}

func wantObject(t *testing.T, store fence.ObjectStore, key, body string, token sdk.Token) {
	t.Helper()
	o, err := store.Get(t.Context(), key)
	if err != nil || string(o.Body) != body || o.Token != token {
		t.Errorf("Get(%q) = %q with token %d, %v; want %q with token %d", key, o.Body, o.Token, err, body, token)
	}
}

func TestPutObjectRejectsLowerTokens(t *testing.T) {
	store := objectServer(t)
	for _, tt := range []struct {
		token   sdk.Token
		highest sdk.Token // in the error; 0: the object is written
	}{{7, 0}, {7, 0}, {6, 7}, {9, 0}, {8, 9}, {9, 0}} {
		text := fmt.Sprint("by ", tt.token)
		err := fence.PutObject(t.Context(), store, "a", tt.token, []byte(text))
		stale, _ := errors.AsType[*fence.StaleError](err)
		switch {
		case tt.highest == 0 && err != nil:
			t.Errorf("PutObject(%d) = %v; want nil", tt.token, err)
		case tt.highest != 0 && (stale == nil || stale.Highest != tt.highest || !errors.Is(err, sdk.ErrStaleToken)):
			t.Errorf("PutObject(%d) = %v; want a StaleError with highest token %d", tt.token, err, tt.highest)
		}
		if tt.highest == 0 {
			wantObject(t, store, "a", text, tt.token)
		} else {
			wantObject(t, store, "a", fmt.Sprint("by ", tt.highest), tt.highest)
		}
	}
}

// An object that was written without a token is accepted.
func TestUpdateObjectAcceptsAnObjectWithoutAToken(t *testing.T) {
	store := objectServer(t)
	if err := store.Overwrite(t.Context(), "a", []byte("old")); err != nil {
		t.Fatal(err)
	}
	err := fence.UpdateObject(t.Context(), store, "a", 7, func(old []byte) ([]byte, error) { return append(old, " and new"...), nil })
	if err != nil {
		t.Fatal(err)
	}
	wantObject(t, store, "a", "old and new", 7)
}

// A hookedStore calls a function before each Put.
type hookedStore struct {
	fence.ObjectStore
	beforePut func() error
}

func (b hookedStore) Put(ctx context.Context, key string, o fence.Object) error {
	if err := b.beforePut(); err != nil {
		return err
	}
	return b.ObjectStore.Put(ctx, key, o)
}

// A newer token writes between the read and the write of an older one.
func TestPutObjectRejectsATokenOvertakenSinceTheRead(t *testing.T) {
	for _, before := range []string{"", "there before"} {
		store := objectServer(t)
		if before != "" {
			if err := fence.PutObject(t.Context(), store, "a", 5, []byte(before)); err != nil {
				t.Fatal(err)
			}
		}
		slow := hookedStore{store, func() error { return fence.PutObject(t.Context(), store, "a", 8, []byte("newer")) }}
		if err := fence.PutObject(t.Context(), slow, "a", 7, []byte("late")); !errors.Is(err, sdk.ErrStaleToken) {
			t.Errorf("PutObject after a newer token = %v; want ErrStaleToken", err)
		}
		wantObject(t, store, "a", "newer", 8)
	}
}

// In S3 the same body has the same ETag. An older holder must still be rejected if a newer one changes only
// the token, or returns to an earlier body.
func TestStampedRejectsALateWriterWhenTheBodyReturns(t *testing.T) {
	for name, newer := range map[string][]string{"only the token changes": {"same"}, "the body comes back": {"other", "same"}} {
		t.Run(name, func(t *testing.T) {
			plain := objectServer(t)
			if err := fence.PutObject(t.Context(), plain, "a", 5, []byte("same")); err != nil { // as written before Stamped existed
				t.Fatal(err)
			}
			store := fence.Stamped(plain)
			if err := fence.UpdateObject(t.Context(), store, "a", 6, func(old []byte) ([]byte, error) { return old, nil }); err != nil {
				t.Fatal(err)
			}
			wantObject(t, store, "a", "same", 6)
			slow := hookedStore{store, func() error {
				for _, body := range newer {
					if err := fence.PutObject(t.Context(), store, "a", 8, []byte(body)); err != nil {
						return err
					}
				}
				return nil
			}}
			if err := fence.PutObject(t.Context(), slow, "a", 7, []byte("late")); !errors.Is(err, sdk.ErrStaleToken) {
				t.Errorf("PutObject of the late writer = %v; want ErrStaleToken", err)
			}
			wantObject(t, store, "a", "same", 8)
		})
	}
}

// The ETag of S3 is a hash of the body, and a copy of an object may lack its metadata.
func TestStampedBodyIsUniqueAndHasItsToken(t *testing.T) {
	plain := objectServer(t)
	store := fence.Stamped(plain)
	var stored [2]fence.Object
	for i := range stored {
		err := fence.PutObject(t.Context(), store, "a", 7, []byte("same"))
		if err == nil {
			stored[i], err = plain.Get(t.Context(), "a")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if string(stored[0].Body) == string(stored[1].Body) {
		t.Errorf("two writes have stored the same body, %q", stored[0].Body)
	}
	if err := plain.Put(t.Context(), "copy", fence.Object{Body: stored[1].Body}); err != nil {
		t.Fatal(err)
	}
	wantObject(t, store, "copy", "same", 7)
}

// S3 answers a conditional write to a deleted object with 404.
func TestPutObjectWritesAgainAfterADelete(t *testing.T) {
	for _, answer := range []error{fence.ErrPrecondition, fence.ErrNoObject} {
		store, puts := objectServer(t), 0
		deleted := hookedStore{store, func() error {
			if puts++; puts == 1 {
				return answer
			}
			return nil
		}}
		if err := fence.PutObject(t.Context(), deleted, "a", 7, []byte("new")); err != nil {
			t.Errorf("PutObject after %v = %v; want nil", answer, err)
		}
		wantObject(t, store, "a", "new", 7)
	}
}

func TestUpdateObjectReportsErrors(t *testing.T) {
	gone := errors.New("cancelled by the test")
	for _, tt := range []struct {
		name string
		put  func(cancel context.CancelCauseFunc) error
		f    error
		want error
		puts int
	}{
		{"the object changes each time", func(context.CancelCauseFunc) error { return fence.ErrPrecondition }, nil, fence.ErrContended, 10},
		{"no answer", func(context.CancelCauseFunc) error { return errors.New("connection lost") }, nil, sdk.ErrUncertain, 1},
		{"error of f", nil, errors.ErrUnsupported, errors.ErrUnsupported, 0},
		{"ErrPrecondition of f", nil, fence.ErrPrecondition, fence.ErrPrecondition, 0},
		{"the context ends", func(cancel context.CancelCauseFunc) error { cancel(gone); return fence.ErrPrecondition }, nil, gone, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // the pauses are long
				ctx, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				puts := 0
				store := hookedStore{emptyStore{}, func() error { puts++; return tt.put(cancel) }}
				err := fence.UpdateObject(ctx, store, "a", 7, func([]byte) ([]byte, error) { return nil, tt.f })
				if !errors.Is(err, tt.want) || puts != tt.puts {
					t.Errorf("UpdateObject = %v after %d puts; want %v after %d", err, puts, tt.want, tt.puts)
				}
			})
		})
	}
	if err := fence.PutObject(t.Context(), emptyStore{}, "a", 0, nil); !errors.Is(err, sdk.ErrInput) {
		t.Errorf("PutObject without a token = %v; want ErrInput", err)
	}
}

type emptyStore struct{ fence.ObjectStore }

func (emptyStore) Get(context.Context, string) (fence.Object, error) {
	return fence.Object{}, fence.ErrNoObject
}

// Writers with different tokens write one object concurrently. The tokens must never decrease from version
// to version.
func TestConcurrentWritersNeverOverwriteANewerToken(t *testing.T) {
	const writers, writes = 6, 25
	store := objectServer(t)
	var mu sync.Mutex
	var written []sdk.Token // in the order of the versions
	recorded := fence.Stamped(&recordingStore{Store: store, record: func(token sdk.Token) { written = append(written, token) }, mu: &mu})
	stale := 0
	var wg sync.WaitGroup
	for n := range writers {
		wg.Go(func() {
			for k := range writes {
				token := sdk.Token(1 + k*writers + n)
				err := fence.PutObject(t.Context(), recorded, "a", token, []byte("x"))
				mu.Lock()
				if errors.Is(err, sdk.ErrStaleToken) {
					stale++
				} else if err != nil && !errors.Is(err, fence.ErrContended) {
					t.Error(err)
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	for i := 1; i < len(written); i++ {
		if written[i] < written[i-1] {
			t.Errorf("token %d has overwritten %d", written[i], written[i-1])
		}
	}
	t.Logf("%d versions were written, %d tokens were rejected", len(written), stale)
	if len(written) < 2 {
		t.Errorf("only %d versions were written", len(written))
	}
}

// A recordingStore records the tokens of all versions in their order.
type recordingStore struct {
	objecttest.Store
	mu     *sync.Mutex
	record func(sdk.Token)
}

func (r *recordingStore) Put(ctx context.Context, key string, o fence.Object) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.Store.Put(ctx, key, o)
	if err == nil {
		r.record(o.Token)
	}
	return err
}
