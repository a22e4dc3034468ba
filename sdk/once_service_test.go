package sdk_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func doNothing(context.Context, sdk.Token) error { return nil }

// newJobName returns a name that has had no run, also if the test is repeated.
func newJobName() string { return "test/job-" + rand.Text() }

func TestOnceRunsOnOneOfSeveralClients(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	var calls, reported atomic.Int32
	var wg sync.WaitGroup
	for i := range 4 {
		c := client(fmt.Sprint("host-", i))
		wg.Go(func() {
			defer c.Close(ctx)
			for range 5 {
				ran, err := c.Once(ctx, name, time.Hour, func(context.Context, sdk.Token) error {
					calls.Add(1)
					return nil
				})
				if err != nil {
					t.Error(err)
				}
				if ran {
					reported.Add(1)
				}
			}
		})
	}
	wg.Wait()
	if calls.Load() != 1 || reported.Load() != 1 {
		t.Errorf("the job has run %d times, and Once has reported %d runs; want 1", calls.Load(), reported.Load())
	}
}

func TestOnceCountsAFailedRun(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	failure := errors.New("the job has failed")
	if ran, err := c.Once(ctx, name, time.Hour, func(context.Context, sdk.Token) error { return failure }); !ran || !errors.Is(err, failure) {
		t.Errorf("Once = %v, %v; want true and the job's error", ran, err)
	}
	if ran, err := c.Once(ctx, name, time.Hour, doNothing); ran || err != nil {
		t.Errorf("the second Once = %v, %v; want false, nil", ran, err)
	}
}

func TestTryLockOnceStoresTheEndOfTheGap(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	m, stored := c.Mutex(name), c.Data(name+"/not-before")
	if _, err := stored.Put(ctx, []byte("1000\n")); err != nil { // long ago, as echo writes it
		t.Fatal(err)
	}
	h, err := m.TryLockOnce(ctx, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	end := h.Since().Add(time.Hour)
	if v, err := stored.Get(ctx); err != nil || string(v.Data) != strconv.FormatInt(end.UnixMilli(), 10) {
		t.Errorf("the value is %q, %v; want %d", v.Data, err, end.UnixMilli())
	}
	if _, err := m.TryLockOnce(ctx, time.Hour); !errors.Is(err, sdk.ErrHeld) {
		t.Errorf("TryLockOnce during the run = %v; want ErrHeld", err)
	}
	if err := h.Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	_, err = m.TryLockOnce(ctx, time.Millisecond)
	if e, ok := errors.AsType[*sdk.TooSoonError](err); !ok || !e.NotBefore.Equal(end) {
		t.Errorf("TryLockOnce within the gap = %v; want a TooSoonError with %v", err, end)
	}
}

func TestOnceRejectsBadInput(t *testing.T) {
	ctx, name := testContext(t), newJobName()
	c := client("host")
	defer c.Close(ctx)
	wantField := func(field string, gap time.Duration, opts ...sdk.LockOption) {
		t.Helper()
		ran, err := c.Once(ctx, name, gap, doNothing, opts...)
		if e, ok := errors.AsType[*sdk.InputError](err); ran || !ok || e.Field != field {
			t.Errorf("Once = %v, %v; want an InputError about %s", ran, err, field)
		}
	}
	wantField("gap", 0)
	wantField("Reentrant", time.Hour, sdk.WithReentrant())
	wantField("Expect", time.Hour, sdk.WithExpect(time.Hour))
	wantField("Expect", time.Hour, sdk.WithExpect(-time.Hour))
	wantField("Expect", time.Nanosecond, sdk.WithExpect(time.Microsecond))
	wantField("Forget", time.Hour, sdk.WithExpect(2*time.Hour), sdk.WithForget())
	for _, option := range []sdk.LockOption{sdk.WithExpect(2 * time.Hour), sdk.WithForget()} {
		if _, err := c.Mutex(name, option).TryLockOnce(ctx, time.Hour); !errors.Is(err, sdk.ErrInput) {
			t.Errorf("TryLockOnce with an option that needs a record = %v; want ErrInput", err)
		}
	}
	if _, err := c.Data(name+"/not-before").Put(ctx, []byte("tomorrow")); err != nil {
		t.Fatal(err)
	}
	wantField("name", time.Hour)
	if _, err := c.Mutex(name).TryLock(ctx); err != nil {
		t.Errorf("TryLock after the error = %v", err)
	}
}

func ExampleClient_Once() {
	ctx, name := context.Background(), newJobName()
	for _, host := range []string{"host-1", "host-2"} { // each has the job in its schedule
		c := client(host)
		ran, err := c.Once(ctx, name, 5*time.Minute, func(context.Context, sdk.Token) error {
			fmt.Println(host, "writes the report")
			return nil
		})
		fmt.Println(host, "has run the job:", ran, errors.Join(err, c.Close(ctx)))
	}
	// Output:
	// host-1 writes the report
	// host-1 has run the job: true <nil>
	// host-2 has run the job: false <nil>
}
