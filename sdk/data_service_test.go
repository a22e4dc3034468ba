package sdk_test

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
)

// A member runs the requests of a stream concurrently. The proxy stands in for a member that is slow to run the first write.
func TestAbandonedWriteDoesNotOverwriteTheNextOne(t *testing.T) {
	ctx, name := testContext(t), "abandoned/"+rand.Text()
	firstCtx, abandon := context.WithCancel(ctx)
	defer abandon()
	delayed, answered := make(chan func(), 1), make(chan struct{})
	var firstID atomic.Uint64
	proxy := frametest.Start(t, frametest.Config{Members: endpoints, Serve: func(s *frametest.Stream, _ int) {
		s.Run(func(d frametest.Direction, frames []wire.Frame) {
			for _, f := range frames {
				send := func() { s.Send(d, []wire.Frame{f}) }
				if string(f.Data) == "old" && d == frametest.ToMember {
					firstID.Store(f.ID)
					delayed <- send
					abandon()
					continue
				}
				send()
				if f.ID != 0 && f.ID == firstID.Load() {
					close(answered)
				}
			}
		}, func() bool { return false })
	}})
	defer proxy.Close()
	c, err := sdk.Dial(ctx, proxy.Endpoints, sdk.WithGrace(0), sdk.WithTTL(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(ctx)
	hold, err := c.Mutex(name).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	path := name + "-state"
	if err := hold.Put(firstCtx, path, []byte("old")); !errors.Is(err, sdk.ErrUncertain) {
		t.Fatalf("the first Put = %v; want ErrUncertain", err)
	}

	// The next write gets a chance to overtake the first. If it does not, the program repeats it.
	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	err = hold.Put(short, path, []byte("new"))
	receive(t, delayed)()
	receive(t, answered)
	if errors.Is(err, sdk.ErrUncertain) {
		err = hold.Put(ctx, path, []byte("new"))
	}
	if err != nil {
		t.Fatalf("the next Put = %v", err)
	}
	if v, err := c.Data(path).Get(ctx); err != nil || string(v.Data) != "new" {
		t.Errorf("Get = %q, %v; want the data of the last Put", v.Data, err)
	}
}
