package sdk

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestRequestsThatNoMemberCanDecodeAreNotSent(t *testing.T) {
	pairs := func(n int) map[string]string {
		m := map[string]string{}
		for i := range n {
			m[strconv.Itoa(i)] = ""
		}
		return m
	}
	for _, tt := range []struct {
		name, field string
		limit       int
		request     func(t *testing.T, c *Client, n int) error
	}{
		{"the names of a MultiLock", "names", wire.MaxNames, func(t *testing.T, c *Client, n int) error {
			t.Helper()
			_, err := c.MultiLock(slices.Collect(maps.Keys(pairs(n)))).Lock(t.Context())
			return err
		}},
		{"the metadata of a lock", "metadata", wire.MaxPairs, func(t *testing.T, c *Client, n int) error {
			t.Helper()
			_, err := c.Mutex("a", WithMetadata(pairs(n))).Lock(t.Context())
			return err
		}},
		{"the metadata of a reentrant lock", "metadata", wire.MaxPairs, func(t *testing.T, c *Client, n int) error {
			t.Helper()
			_, err := c.Mutex("a", WithMetadata(pairs(n)), WithReentrant(), WithLockOwner("ann")).Lock(t.Context())
			return err
		}},
		{"the labels of a session", "labels", wire.MaxPairs, func(t *testing.T, c *Client, n int) error {
			t.Helper()
			_, err := c.OpenSession(t.Context(), WithSessionLabels(pairs(n)))
			return err
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				f.reject = func(r *wire.Frame) *wire.Frame {
					if max(len(r.Names), len(r.Metadata), len(r.Labels)) >= tt.limit {
						return &wire.Frame{Code: wire.CodeNotPermitted}
					}
					return nil
				}
				c := f.client(t)
				wantError(t, "at the limit", tt.request(t, c, tt.limit), ErrNotPermitted)
				err := tt.request(t, c, tt.limit+1)
				if e, ok := errors.AsType[*InputError](err); !ok || e.Field != tt.field || !strings.Contains(e.Problem, strconv.Itoa(tt.limit)) {
					t.Fatalf("above the limit: %.300v; want an InputError with %s and %d", err, tt.field, tt.limit)
				}
				if len(err.Error()) > 300 {
					t.Errorf("the error has %d bytes: %.300v", len(err.Error()), err)
				}
				if _, err := c.Mutex("b").Lock(t.Context()); err != nil {
					t.Errorf("the next call: %v", err)
				}
			})
		})
	}
}
