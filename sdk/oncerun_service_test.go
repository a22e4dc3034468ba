package sdk_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

func wantLastRun(t *testing.T, c *sdk.Client, name string, want sdk.RunResult) sdk.LastRun {
	t.Helper()
	last, err := c.LastRun(testContext(t), name)
	if err != nil || last.Result != want {
		t.Fatalf("LastRun = %+v, %v; want the result %s", last, err, want)
	}
	return last
}

func startRun(t *testing.T, c *sdk.Client, name string, opts ...sdk.LockOption) *sdk.Run {
	t.Helper()
	run, err := c.Mutex(name, opts...).StartRun(testContext(t), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return run
}

func deleteGap(t *testing.T, c *sdk.Client, name string) {
	t.Helper()
	if err := c.Data(name + "/not-before").Delete(testContext(t)); err != nil {
		t.Fatal(err)
	}
}

func TestOnceRecordsTheResult(t *testing.T) {
	c := client("host")
	defer c.Close(testContext(t))
	host, _ := os.Hostname()
	for _, test := range []struct {
		name     string
		work     func(ctx context.Context, name string) error
		want     sdk.RunResult
		repeated bool
	}{
		{"success", func(context.Context, string) error { return nil }, sdk.RunSucceeded, false},
		{"error", func(context.Context, string) error { return os.ErrInvalid }, sdk.RunFailed, true},
		{"panic", func(context.Context, string) error { panic("test") }, sdk.RunFailed, true}, //nolint:forbidigo // the case under test
		{"loss", func(ctx context.Context, name string) error {
			_ = c.ForceRelease(ctx, name, 0, "test") // the loss may end ctx first
			<-ctx.Done()
			return ctx.Err()
		}, sdk.RunLost, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			ctx, name := testContext(t), newJobName()
			func() {
				defer func() { _ = recover() }()
				_, _ = c.Once(ctx, name, time.Hour, func(ctx context.Context, _ sdk.Token) error { return test.work(ctx, name) }, sdk.WithRetryFailed())
			}()
			last := wantLastRun(t, c, name, test.want)
			isLastSuccess := last.LastSuccess.Equal(last.Ended)
			if last.Host != host || last.Started.IsZero() || last.Ended.Before(last.Started) || isLastSuccess != (test.want == sdk.RunSucceeded) {
				t.Errorf("LastRun = %+v; want this host, both times, and a last success only after a success", last)
			}
			if ran, err := c.Once(ctx, name, time.Hour, doNothing); ran != test.repeated || err != nil {
				t.Errorf("the next Once = %v, %v; want %v, nil", ran, err, test.repeated)
			}
		})
	}
}

func TestOnceRecordsARunThatHangs(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	running := make(chan struct{})
	stuck := sdk.WithProgress(func(context.Context) error {
		select {
		case <-running:
			return os.ErrDeadlineExceeded
		default:
			return nil
		}
	}, 2*time.Second)
	_, err := c.Once(ctx, name, time.Hour, func(ctx context.Context, _ sdk.Token) error {
		close(running)
		<-ctx.Done()
		return nil
	}, stuck)
	if !errors.Is(err, sdk.ErrNoProgress) {
		t.Errorf("Once = %v; want ErrNoProgress", err)
	}
	wantLastRun(t, c, name, sdk.RunHung)
}

func TestLastRunFollowsAJob(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	if _, err := c.LastRun(ctx, name); !errors.Is(err, sdk.ErrNoValue) {
		t.Errorf("LastRun before the first run = %v; want ErrNoValue", err)
	}
	if _, err := c.Once(ctx, name, time.Hour, doNothing); err != nil {
		t.Fatal(err)
	}
	success := wantLastRun(t, c, name, sdk.RunSucceeded)
	if want := success.Started.Add(time.Hour); !success.NotBefore.Equal(want) {
		t.Errorf("the gap ends at %v; want %v", success.NotBefore, want)
	}

	deleteGap(t, c, name)
	run := startRun(t, c, name)
	wantLastRun(t, c, name, sdk.RunRunning)
	if err := run.Hold().Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	if died := wantLastRun(t, c, name, sdk.RunDied); !died.LastSuccess.Equal(success.Ended) {
		t.Errorf("the last success is %v; want %v", died.LastSuccess, success.Ended)
	}

	deleteGap(t, c, name)
	if _, err := c.Mutex(name).TryLockOnce(ctx, 2*time.Hour); err != nil {
		t.Fatal(err)
	}
	if unknown := wantLastRun(t, c, name, sdk.RunUnknown); unknown.Host != "" || !unknown.Started.IsZero() {
		t.Errorf("LastRun = %+v; want nothing of the run before it", unknown)
	}
}

func TestAFailedStartIsAFailureButACancelledOneIsNot(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	cancelled := startRun(t, c, name)
	const noProcess = -1 // the exit code that os/exec reports for a command that was never started
	if err := errors.Join(cancelled.Finish(ctx, sdk.RunNotStarted, noProcess), cancelled.Hold().Unlock(ctx)); err != nil {
		t.Fatal(err)
	}
	wantLastRun(t, c, name, sdk.RunNotStarted)
	broken := startRun(t, c, name)
	if err := errors.Join(broken.RecordFailedStart(ctx, 126), broken.Hold().Unlock(ctx)); err != nil {
		t.Fatal(err)
	}
	if last := wantLastRun(t, c, name, sdk.RunFailed); last.ExitCode != 126 {
		t.Errorf("the exit code is %d, want 126", last.ExitCode)
	}
	startRun(t, c, name)
}

func TestFinishRecordsALossButNoRelease(t *testing.T) {
	c := client("host")
	defer c.Close(testContext(t))
	keep := func(*sdk.Hold, context.Context) error { return nil }
	force := func(h *sdk.Hold, ctx context.Context) error {
		err := c.ForceRelease(ctx, h.Name(), h.Token(), "test")
		if err == nil {
			<-h.Lost()
		}
		return err
	}
	for _, test := range []struct {
		name         string
		before       func(*sdk.Hold, context.Context) error
		result, want sdk.RunResult
	}{
		{"a healthy run needs no result", keep, sdk.RunUnknown, sdk.RunUnknown},
		{"a loss overrides a success", force, sdk.RunSucceeded, sdk.RunLost},
		{"a loss overrides an unknown result", force, sdk.RunUnknown, sdk.RunLost},
		{"a loss leaves a failure", force, sdk.RunFailed, sdk.RunFailed},
		{"a release leaves a success", (*sdk.Hold).Unlock, sdk.RunSucceeded, sdk.RunSucceeded},
		{"a release leaves an unknown result", (*sdk.Hold).Unlock, sdk.RunUnknown, sdk.RunUnknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			ctx, name := testContext(t), newJobName()
			run := startRun(t, c, name)
			if err := errors.Join(test.before(run.Hold(), ctx), run.Finish(ctx, test.result, 0)); err != nil {
				t.Fatal(err)
			}
			run.Hold().Release()
			last := wantLastRun(t, c, name, test.want)
			if last.Ended.IsZero() || last.NotBefore.IsZero() || last.LastSuccess.IsZero() == (test.want == sdk.RunSucceeded) {
				t.Errorf("LastRun = %+v; want an end, a gap, and a last success only after a success", last)
			}
		})
	}
}

func TestFinishRecordsARunAtItsTimeLimitAsHung(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	run := startRun(t, c, name, sdk.WithMaxHold(3*time.Second))
	<-run.Hold().Context().Done()
	if err := run.Finish(ctx, sdk.RunSucceeded, 0); err != nil {
		t.Fatal(err)
	}
	run.Hold().Release()
	wantLastRun(t, c, name, sdk.RunHung)
}

func TestALateFinishLeavesTheNextRunAlone(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	late := startRun(t, c, name)
	if err := c.ForceRelease(ctx, name, 0, "test"); err != nil {
		t.Fatal(err)
	}
	deleteGap(t, c, name)
	if ran, err := c.Once(ctx, name, time.Hour, doNothing); !ran || err != nil {
		t.Fatalf("Once = %v, %v", ran, err)
	}
	if err := late.Finish(ctx, sdk.RunNotStarted, 0); err == nil {
		t.Error("Finish has ended a gap without its hold")
	}
	wantLastRun(t, c, name, sdk.RunSucceeded)
	if ran, err := c.Once(ctx, name, time.Hour, doNothing); ran || err != nil {
		t.Errorf("Once within the gap = %v, %v; want false, nil", ran, err)
	}
	if err := late.Finish(ctx, sdk.RunDied, 0); !errors.Is(err, sdk.ErrInput) {
		t.Errorf("Finish with RunDied = %v; want ErrInput", err)
	}
}

func TestALateResetLeavesTheNextGapAlone(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	gap := c.Data(name + "/not-before")
	failed := startRun(t, c, name, sdk.WithRetryFailed())
	seen, err := gap.Get(ctx) // 'lockkeeper once --reset' reads the version, and its write is delayed
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(failed.Finish(ctx, sdk.RunFailed, 0), failed.Hold().Unlock(ctx)); err != nil {
		t.Fatal(err)
	}
	if last := wantLastRun(t, c, name, sdk.RunFailed); !last.NotBefore.IsZero() {
		t.Errorf("the gap ends at %v; want no gap", last.NotBefore)
	}
	if ran, err := c.Once(ctx, name, time.Hour, doNothing); !ran || err != nil {
		t.Fatalf("Once after the failure = %v, %v", ran, err)
	}
	if _, err := gap.Put(ctx, []byte("0"), sdk.IfVersion(seen.Version)); !errors.Is(err, sdk.ErrVersion) {
		t.Errorf("the late reset = %v; want ErrVersion", err)
	}
}

func TestASkipIsNoHold(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	for range 4 {
		if _, err := c.Once(ctx, name, time.Hour, doNothing); err != nil {
			t.Fatal(err)
		}
	}
	resp, err := httpcall.Send(ctx, httpcall.Request{URL: c.Endpoint() + "/v1/history/" + name + "?consistency=linearizable", Close: true})
	if err != nil {
		t.Fatal(err)
	}
	var history struct{ Events []map[string]any }
	if err := json.Unmarshal(resp.Body, &history); err != nil || len(history.Events) != 2 {
		t.Errorf("the history is %v, %v; want the grant and the release of the one run", history.Events, err)
	}
}
