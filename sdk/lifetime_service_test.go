package sdk_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestContextOfTheWorkDerivesFromTheCallers(t *testing.T) {
	type work = func(context.Context, sdk.Token) error
	c, name := client("works"), "test/work/"+rand.Text()
	defer c.Close(testContext(t))
	for call, run := range map[string]func(context.Context, work) error{
		"Client.Do": func(ctx context.Context, f work) error { return c.Do(ctx, name, f) },
		"Mutex.Do":  c.Mutex(name).Do,
		"Once":      func(ctx context.Context, f work) error { return errorOnly(c.Once(ctx, name+"-job", time.Hour, f)) },
		"Election.Run": func(ctx context.Context, f work) error {
			return c.Election(name).Run(ctx, "", func(ctx context.Context, term *sdk.Term) error { return f(ctx, term.Token()) })
		},
	} {
		t.Run(call, func(t *testing.T) {
			ctx, cancel := context.WithCancelCause(testContext(t))
			defer cancel(nil)
			want, _ := ctx.Deadline()
			stopped := errors.New("stopped")
			err := run(ctx, func(ctx context.Context, _ sdk.Token) error {
				if got, _ := ctx.Deadline(); !got.Equal(want) {
					t.Errorf("the work's deadline is %v; want %v", got, want)
				}
				cancel(stopped)
				return context.Cause(ctx)
			})
			if !errors.Is(err, stopped) {
				t.Errorf("got %v; want the cause of the caller's context", err)
			}
		})
	}
}

func TestCloseWithAnEndedContextFreesTheLocks(t *testing.T) {
	ctx, other := testContext(t), client("other")
	defer other.Close(ctx)
	ended, cancel := context.WithCancel(ctx)
	cancel()
	for call, closeIt := range map[string]func(*sdk.Client, context.Context) error{
		"Client.Close":  (*sdk.Client).Close,
		"Session.Close": func(c *sdk.Client, ctx context.Context) error { return c.Session().Close(ctx) },
	} {
		t.Run(call, func(t *testing.T) {
			c, name := client("stops"), "test/close/"+rand.Text()
			defer c.Close(ctx)
			if _, err := c.Mutex(name).Lock(ctx); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			err := closeIt(c, ended)
			if errors.Is(err, sdk.ErrUncertain) && time.Since(began) >= time.Second {
				return // also right: a busy machine has not answered in time
			}
			if err := errors.Join(err, errorOnly(other.Mutex(name).TryLock(ctx))); err != nil {
				t.Errorf("Close and the next TryLock = %v", err)
			}
		})
	}
}
