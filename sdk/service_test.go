package sdk_test

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// Files named *_service_test.go test the client against the member that TestMain starts.

// testContext returns a context that ends with the test, or after poll.Timeout.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case v := <-from:
		return v
	case <-testContext(t).Done():
		t.Fatal("nothing received in time")
		panic("unreachable")
	}
}

func errorOnly[T any](_ T, err error) error { return err }
