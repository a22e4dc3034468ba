package sdk_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// acquireOverREST acquires something for a session over REST, and returns its token. more contains further
// query parameters, each as a name followed by its value.
func acquireOverREST(ctx context.Context, path string, session *sdk.Session, more ...string) (sdk.Token, error) {
	q := url.Values{"session": {session.ID().String()}}
	for i := 0; i < len(more); i += 2 {
		q.Set(more[i], more[i+1])
	}
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: http.MethodPost, URL: endpoints[0] + path + "?" + q.Encode()})
	if err != nil {
		return 0, err
	}
	var answer struct{ Token sdk.Token }
	if err := json.Unmarshal(resp.Body, &answer); err != nil || resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s: %s %s", path, resp.Status, resp.Body)
	}
	return answer.Token, nil
}

func TestAdoptedHoldBehavesLikeAnyOther(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c := client("adopt")
	defer c.Close(ctx)
	s, err := c.OpenSession(ctx)
	if err != nil {
		t.Fatal(err)
	}
	adopt := func(name string, token sdk.Token, permits int) *sdk.Hold {
		t.Helper()
		h, err := s.Adopt(ctx, name, token, permits)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	take := func(path string, more ...string) sdk.Token {
		t.Helper()
		token, err := acquireOverREST(ctx, path, s, more...)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}

	t.Run("taken by force", func(t *testing.T) {
		token := take("/v1/locks/adopt/forced/acquire")
		h := adopt("adopt/forced", token, 0)
		if h.Err() != nil || h.Token() != token || adopt("adopt/forced", token, 0) != h {
			t.Errorf("Adopt returned a hold with token %v and error %v", h.Token(), h.Err())
		}
		if err := c.ForceRelease(ctx, "adopt/forced", token, "a test"); err != nil {
			t.Fatal(err)
		}
		waitForLoss(t, ctx, h)
		if !errors.Is(h.Err(), sdk.ErrLost) {
			t.Errorf("Err() = %v after a forced release; want ErrLost", h.Err())
		}
	})
	t.Run("released by Unlock", func(t *testing.T) {
		h := adopt("adopt/lock", take("/v1/locks/adopt/lock/acquire"), 0)
		if err := h.Unlock(ctx); err != nil {
			t.Fatal(err)
		}
		again, err := c.Mutex("adopt/lock").TryLock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		_ = again.Unlock(ctx)
		permits := adopt("adopt/permits", take("/v1/semaphores/adopt/permits/acquire", "permits", "2", "limit", "2"), 2)
		if err := permits.Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Run("released over REST", func(t *testing.T) {
		h := adopt("adopt/there", take("/v1/locks/adopt/there/acquire"), 0)
		take("/v1/locks/adopt/there/release")
		if err := h.Err(); err != nil {
			t.Errorf("Err() = %v after a release over REST; want nil until Orphan is called", err)
		}
		h.Orphan()
		h.Orphan()
		if !errors.Is(h.Err(), sdk.ErrReleased) || h.State() != sdk.Released {
			t.Errorf("after Orphan: state %v, error %v; want released", h.State(), h.Err())
		}
	})
	t.Run("not held", func(t *testing.T) {
		if _, err := s.Adopt(ctx, "adopt/none", 4711, 0); !errors.Is(err, sdk.ErrLost) {
			t.Errorf("Adopt of a lock that is not held = %v; want ErrLost", err)
		}
		other, err := c.Mutex("adopt/other").Lock(ctx) // in another session
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Adopt(ctx, "adopt/other", other.Token(), 0); !errors.Is(err, sdk.ErrLost) {
			t.Errorf("Adopt of another session's hold = %v; want ErrLost", err)
		}
		if _, err := c.Semaphore("adopt/used", sdk.WithLimit(1)).Acquire(ctx, 1); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Adopt(ctx, "adopt/used", 4711, 1); !errors.Is(err, sdk.ErrLost) {
			t.Errorf("Adopt of permits that another session holds = %v; want ErrLost", err)
		}
	})
	t.Run("invalid input", func(t *testing.T) {
		for _, err := range []error{
			errorOnly(s.Adopt(ctx, "", 1, 0)), errorOnly(s.Adopt(ctx, "a", 0, 0)), errorOnly(s.Adopt(ctx, "a", 1, -1)), errorOnly(s.Adopt(ctx, "a", 1, 0, sdk.WithLimit(1))),
		} {
			if !errors.Is(err, sdk.ErrInput) {
				t.Errorf("Adopt with invalid input = %v; want ErrInput", err)
			}
		}
		if err := s.Close(ctx); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Adopt(ctx, "a", 1, 0); !errors.Is(err, sdk.ErrReleased) {
			t.Errorf("Adopt in a closed session = %v; want ErrReleased", err)
		}
	})
}

func waitForLoss(t *testing.T, ctx context.Context, h *sdk.Hold) {
	t.Helper()
	select {
	case <-h.Lost():
	case <-ctx.Done():
		t.Fatal("the loss was not reported")
	}
}

func ExampleSession_Adopt() {
	ctx := context.Background()
	c, err := sdk.Dial(ctx, endpoints)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close(ctx)
	session, err := c.OpenSession(ctx)
	if err != nil {
		log.Fatal(err)
	}
	token, err := acquireOverREST(ctx, "/v1/locks/example/adopted/acquire", session)
	if err != nil {
		log.Fatal(err)
	}
	hold, err := session.Adopt(ctx, "example/adopted", token, 0)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(hold.Name(), "is", hold.State())
	fmt.Println(hold.Unlock(ctx))
	// Output:
	// example/adopted is held
	// <nil>
}
