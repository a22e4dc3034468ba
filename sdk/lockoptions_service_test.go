package sdk_test

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
)

func TestMaxQueueRejectsALongQueue(t *testing.T) {
	ctx, c := testContext(t), client("max-queue")
	defer c.Close(ctx)
	h, err := c.Mutex("busy").Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Mutex("busy", sdk.WithMaxQueue(1)).Lock(ctx); !errors.Is(err, sdk.ErrTooManyWaiters) {
		t.Errorf("Lock behind a holder with WithMaxQueue(1): %v; want ErrTooManyWaiters", err)
	}
	ticket, err := c.Mutex("busy", sdk.WithMaxQueue(2)).Enqueue(ctx)
	if err != nil {
		t.Fatalf("Enqueue behind a holder with WithMaxQueue(2): %v", err)
	}
	if err := errors.Join(ticket.Leave(ctx), h.Unlock(ctx)); err != nil {
		t.Error(err)
	}
}

func TestLastTokenRejectsAClusterWithLowerTokens(t *testing.T) {
	ctx, c := testContext(t), client("last-token")
	defer c.Close(ctx)
	h, err := c.Mutex("last-token/a").Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Mutex("last-token/b", sdk.WithLastToken(h.Token())).Lock(ctx); err != nil {
		t.Errorf("Lock with a token of this cluster: %v", err)
	}
	_, err = c.Election("last-token/c", sdk.WithLastToken(1<<52)).Campaign(ctx, "v")
	if e, ok := errors.AsType[*sdk.InputError](err); !ok || e.Field != "last_token" {
		t.Errorf("Campaign with a token of another cluster: %v; want an error about last_token", err)
	}
}
