package sidecar

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

// These tests call the parts of a sidecar directly, for moments that a request cannot hit reliably.

// forwarding is the option of a client that a test gives to an upstream.
var forwarding = sdk.WithForwarding(restframe.Forwarding{
	OnDialFailure: func(error) {}, OnHandshake: func(time.Duration) {}, MaxResponseBytes: 1 << 20,
})

// startRun returns a run of the application, with its session, in a sidecar without listeners.
func startRun(t *testing.T) (*appRun, *sdk.Session) {
	t.Helper()
	s := &sidecar{cfg: DefaultConfig(), log: slog.New(slog.DiscardHandler), upstream: newUpstream(DefaultConfig())}
	s.monitor = presence.NewMonitor(s.log)
	client := must(sdk.Dial(t.Context(), []string{member}, forwarding, sdk.WithGrace(0)))
	s.upstream.setClient(client)
	run := newAppRun(s, s.monitor.SetPresent())
	t.Cleanup(func() {
		run.stopReleasing(errAppGone)
		run.wg.Wait()
		_ = client.Close(context.WithoutCancel(t.Context()))
	})
	return run, must(run.openSession(t.Context()))
}

// A hookedContext calls a function whenever its user begins to wait.
type hookedContext struct {
	context.Context
	hook func()
}

func (c hookedContext) Done() <-chan struct{} {
	c.hook()
	return c.Context.Done()
}

func TestGrantIsWithheldAfterALossDuringTheStartOfItsWatch(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		lose func(t *testing.T, first *sdk.Hold)
		want error
	}{
		"of the first lock": {func(t *testing.T, first *sdk.Hold) { forceRelease(t, first.Name()) }, errHoldLost},
		"of the session":    {func(t *testing.T, first *sdk.Hold) { _ = first.Session().Close(t.Context()) }, errSessionLost},
	} {
		t.Run(name, func(t *testing.T) {
			run, session := startRun(t)
			body := fmt.Sprintf(`{"session":"%s","names":[%q,%q]}`, session.ID(), testName(t, "a"), testName(t, "b"))
			grant := parseReports([]byte(requestOK(t, http.MethodPost, member+"/v1/multilocks/acquire", body).text))
			first := must(run.holds.track(t.Context(), &proxyRequest{}, Lock, &grant[0], session, 0)).hold
			ctx := hookedContext{t.Context(), sync.OnceFunc(func() {
				tt.lose(t, first)
				<-first.Context().Done()
			})}
			if err := run.approveGrant(ctx, &proxyRequest{route: route{kind: Lock}}, grant); !errors.Is(err, tt.want) {
				t.Errorf("approveGrant = %v; want %v", err, tt.want)
			}
		})
	}
}

func TestGrantInTheApplicationsOwnSessionIsWithheldIfItsCallerHasLeft(t *testing.T) {
	t.Parallel()
	run, _ := startRun(t)
	ctx, leave := context.WithCancel(t.Context())
	leave()
	err := run.approveGrant(ctx, &proxyRequest{undo: &proxyRequest{}}, []holdReport{{Session: "0000000000000007", State: "held"}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("approveGrant = %v; want the caller's error", err)
	}
}

// A brokenWriter is the connection of a caller that has left unnoticed.
type brokenWriter struct{ http.ResponseWriter }

func (brokenWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestGrantIsUndoneIfItsResponseCannotBeWritten(t *testing.T) {
	t.Parallel()
	run, _ := startRun(t)
	name, response := testName(t, "l"), httptest.NewRecorder()
	p := newPost("/v1/locks/"+name+"/acquire", "", "")
	run.serve(brokenWriter{response}, httptest.NewRequestWithContext(t.Context(), p.method, p.path, nil), p)
	run.wg.Wait()
	if token := holderToken(t, name); response.Code != http.StatusOK || token != 0 {
		t.Errorf("the status is %d, and the lock has the holder %d; want 200 and none", response.Code, token)
	}
}

// After a pause of the sidecar, a probe can come before the claim's goroutine has seen the loss.
func TestClaimDoesNotShowAHoldThatHasEnded(t *testing.T) {
	t.Parallel()
	_, session := startRun(t)
	var c claim
	c.held.Store(must(session.Mutex(testName(t, "l")).Lock(t.Context())))
	forceRelease(t, testName(t, "l"))
	<-c.held.Load().Lost()
	if c.currentHold() != nil {
		t.Error("the claim is shown as held")
	}
}
