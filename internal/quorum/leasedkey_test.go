package quorum_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestKeepKeyReplacesALostLease(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	done := make(chan error, 1)
	value := quorum.NewKeptValue([]byte("hello"))
	go func() { done <- m.KeepKey(ctx, "key", value, 2*time.Second) }()
	has := func(value string) bool {
		list, _, err := contents(t.Context(), m, "key", 0)
		return err == nil && len(list) == 1 && strings.HasPrefix(list[0], "key="+value+"@")
	}
	present := func() bool { return has("hello") }
	quorumtest.Eventually(t, "the key exists", present)
	if n, err := quorum.RevokeLeases(t.Context(), m); n != 1 || err != nil {
		t.Fatalf("RevokeLeases = %d, %v", n, err)
	}
	if present() {
		t.Error("the key still exists after its lease was revoked")
	}
	quorumtest.Eventually(t, "the key exists again", present)
	if value.Set([]byte("hello")) || !value.Set([]byte("bye")) {
		t.Error("Set does not report whether the value has changed")
	}
	quorumtest.Eventually(t, "the key has the new value", func() bool { return has("bye") })
	stop := errors.New("enough")
	cancel(stop)
	if err := <-done; !errors.Is(err, stop) {
		t.Errorf("KeepKey = %v; want its context's cause", err)
	}
	if has("bye") {
		t.Error("the key still exists after KeepKey has returned")
	}
}
