//go:build linux

package faults

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The environment variables with the write method and the resource's URL for TestLateWriteChild.
const (
	methodVariable   = "FAULTS_FENCING_METHOD"
	resourceVariable = "FAULTS_FENCING_RESOURCE"
)

// The outcomes of a late write.
const (
	written  = "written"
	rejected = "rejected"
)

// wantOutcomes has the expected outcome of a late write for each method.
var wantOutcomes = map[string]string{
	"no-fence":           written, // no protection: the newer value is lost
	"middleware-local":   rejected,
	"middleware-cluster": rejected,
	"object-overwrite":   written, // no protection: the newer value is lost
	"object":             rejected,
	"object-between":     rejected, // paused between its read and its write
	"fence":              rejected, // the writer checks its own token
	"fence-too-early":    written,  // paused after its check, so the resource should check instead
}

// TestFencesRejectLateWrites pauses processes that hold a lock just before they write. When others have
// acquired the locks and written, the processes resume and write. Without a fence, such a late write must
// replace the newer value. Fences must reject it.
func TestFencesRejectLateWrites(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := dial(t, c.Endpoints())
	res := newResource(t, client)
	server := httptest.NewServer(res)
	t.Cleanup(server.Close)
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()

	holders := map[string]*childtest.Child{}
	tokens := map[string]sdk.Token{}
	for _, method := range slices.Sorted(maps.Keys(writeMethods)) {
		holders[method] = startChild(t, c.Endpoints(), "TestLateWriteChild", methodVariable+"="+method, resourceVariable+"="+server.URL)
	}
	for method, k := range holders {
		var token sdk.Token
		k.Scan(t, "writes with %d", &token)
		tokens[method] = token
	}
	for _, k := range holders {
		k.Signal(t, syscall.SIGSTOP)
	}
	next := newWriter(t, client, server.URL, func() {})
	for method := range holders {
		hold, err := client.Mutex("late/" + method).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if hold.Token() <= tokens[method] {
			t.Errorf("%s: token %d was given after %d", method, hold.Token(), tokens[method])
		}
		if err := writeMethods[method](ctx, next, method, hold, "newer"); err != nil {
			t.Fatalf("%s: the next holder's write: %v", method, err)
		}
	}
	for method, k := range holders {
		k.Release(t) // it notices this after SIGCONT
		k.Signal(t, syscall.SIGCONT)
		var outcome string
		k.Scan(t, "%s", &outcome)
		k.Wait(t)
		value := map[string]string{written: "late", rejected: "newer"}[wantOutcomes[method]]
		got := res.value(t, next, method)
		t.Logf("%s: the late write was %s; the stored value is %q", method, outcome, got)
		if outcome != wantOutcomes[method] || got != value {
			t.Errorf("%s: the late write was %s and the stored value is %q; want %s and %q", method, outcome, got, wantOutcomes[method], value)
		}
	}
}

// TestLateWriteChild is a helper process and no test of its own. It acquires a lock, is paused, and then
// writes.
func TestLateWriteChild(t *testing.T) {
	client := childClient(t, sdk.WithTTL(pausedTTL))
	method := os.Getenv(methodVariable)
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	hold, err := client.Mutex("late/" + method).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	late := newWriter(t, client, os.Getenv(resourceVariable), func() {
		if err := hold.Err(); err != nil {
			t.Errorf("the lock was lost before the pause: %v", err)
		}
		childtest.SendToParent("writes with %d", hold.Token())
		childtest.WaitForParent()
	})
	switch err := writeMethods[method](ctx, late, method, hold, "late"); {
	case err == nil:
		childtest.SendToParent(written)
	case errors.Is(err, sdk.ErrStaleToken), errors.Is(err, errRejected):
		childtest.SendToParent(rejected)
	default:
		t.Error(err)
	}
}

// errRejected means that the resource rejected a stale token.
var errRejected = errors.New("the resource answered " + http.StatusText(http.StatusPreconditionFailed))
