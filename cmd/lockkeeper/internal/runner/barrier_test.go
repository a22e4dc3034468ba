//go:build linux

package runner

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/system/logqueue"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// The session ends after the participant has entered, but before its command starts. Then neither side
// waits for the other to leave.
func TestCommandDoesNotRunIfTheBarrierSessionIsLost(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	service := sdktest.Start(t)
	output := logqueue.New(io.Discard, func(uint64) {})
	file := filepath.Join(t.TempDir(), "events")
	events, err := openEventLog(file, "meet", output)
	if err != nil {
		t.Fatal(err)
	}
	run := &runner{
		client: service.Client(t), events: events,
		cfg: &Config{Messages: output, Name: "meet", Barrier: &Barrier{Count: 2, LeaveWait: -1}},
	}
	other := service.Client(t).DoubleBarrier("meet", 2)
	entered := make(chan error, 1)
	go func() { entered <- other.Enter(ctx) }()
	line := newWaitLine(output, false, run.noAnswerText())
	hold, err := run.enterBarrier(ctx, line)
	line.stop()
	if err != nil {
		t.Fatal(err)
	}
	if err := <-entered; err != nil {
		t.Fatal(err)
	}

	path := service.Endpoints()[0] + "/v1/sessions/" + hold.Session().ID().String()
	req, err := http.NewRequestWithContext(ctx, http.MethodDelete, path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("close the session: %v, %v", resp, err)
	}
	resp.Body.Close()
	<-hold.Lost()
	w := &watcher{runner: run, hold: hold, lostHold: hold.Lost()}
	err = w.startCommand()
	if err == nil {
		t.Fatal("the command was started")
	}
	if got := w.release(ctx, err); exit.Code(got) != exit.Lost || !strings.Contains(got.Error(), "lost before the command could start") {
		t.Errorf("release = %v, exit code %d; want %d", got, exit.Code(got), exit.Lost)
	}
	events.close()
	written, err := os.ReadFile(file)
	if text := string(written); err != nil || strings.Count(text, `"event":"lost"`) != 1 || strings.Contains(text, `"leaving"`) {
		t.Errorf("events = %s, %v; want one event lost, and no event leaving", text, err)
	}
	if err := other.Leave(ctx); err != nil {
		t.Errorf("the other participant cannot leave: %v", err)
	}
}
