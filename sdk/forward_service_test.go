package sdk_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A forwarder is a client as a sidecar has it, behind a proxy. Its keepalives are too rare to find a missing hold.
type forwarder struct {
	t       *testing.T
	client  *sdk.Client
	session *sdk.Session
	name    string // of a new lock

	reads, losses atomic.Int32 // the reads of a queue, and the reports of a loss
	down          atomic.Bool  // the client gets no new stream
	stream        atomic.Pointer[frametest.Stream]
}

func startForwarder(t *testing.T) *forwarder {
	t.Helper()
	f := &forwarder{t: t, name: "forward/" + rand.Text()}
	proxy := frametest.Start(t, frametest.Config{Members: endpoints, Admit: func(int) bool { return !f.down.Load() }, Serve: f.serve})
	t.Cleanup(proxy.Close)
	forwarding := sdk.WithForwarding(restframe.Forwarding{
		OnDialFailure: func(error) {}, OnHandshake: func(time.Duration) {}, MaxResponseBytes: 1 << 20,
	})
	var err error
	if f.client, err = sdk.Dial(testContext(t), proxy.Endpoints, forwarding, sdk.WithGrace(0), sdk.WithTTL(time.Hour)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		f.down.Store(false)
		_ = f.client.Close(context.WithoutCancel(t.Context()))
	})
	if f.session, err = f.client.OpenSession(testContext(t)); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *forwarder) serve(s *frametest.Stream, _ int) {
	s.Run(func(d frametest.Direction, frames []wire.Frame) {
		for _, frame := range frames {
			switch frame.Kind {
			case wire.REST:
				f.stream.Store(s)
			case wire.Queue:
				f.reads.Add(1)
			case wire.HoldLost:
				defer f.losses.Add(1) // when it has passed
			}
		}
		s.Send(d, frames)
	}, func() bool { return false })
}

func (f *forwarder) forward(method, uri string) restframe.Response {
	f.t.Helper()
	resp, err := f.client.Forward(testContext(f.t), restframe.Request{Method: method, URI: uri, Deadline: time.Now().Add(poll.Timeout)})
	if err != nil || resp.Status != http.StatusOK {
		f.t.Fatalf("%s %s = %+v, %v", method, uri, resp, err)
	}
	return resp
}

// acquire takes the lock with a forwarded request, and returns a function that adopts the grant.
func (f *forwarder) acquire() (adopt func(context.Context) (*sdk.Hold, error)) {
	f.t.Helper()
	resp := f.forward(http.MethodPost, fmt.Sprint("/v1/locks/", f.name, "/acquire?session=", f.session.ID()))
	var grant struct{ Token sdk.Token }
	if err := json.Unmarshal(resp.Body, &grant); err != nil {
		f.t.Fatal(err)
	}
	return func(ctx context.Context) (*sdk.Hold, error) {
		return f.session.Adopt(ctx, f.name, grant.Token, 0, sdk.WithNewGrant(resp.Epoch))
	}
}

func (f *forwarder) forceRelease() {
	f.t.Helper()
	r := httpcall.Request{Method: http.MethodPost, URL: endpoints[0] + "/v1/locks/" + f.name + "/release?force=true"}
	if resp := httpcall.MustSend(f.t, r); resp.StatusCode != http.StatusOK {
		f.t.Fatalf("the forced release = %s", resp.Body)
	}
}

// cut ends the stream, and admits no other.
func (f *forwarder) cut() {
	f.t.Helper()
	f.down.Store(true)
	_ = f.stream.Load().Client.CloseNow()
	poll.Require(f.t, time.Millisecond, poll.Timeout, "the stream has ended", func() bool { return f.client.Endpoint() == "" })
}

// sync returns when the session is attached, and the client has handled all earlier frames.
func (f *forwarder) sync() {
	f.t.Helper()
	if _, err := f.session.Mutex(f.name + "-other").TryLock(testContext(f.t)); err != nil {
		f.t.Fatal(err)
	}
}

func TestNewGrantIsAdoptedWithoutARequest(t *testing.T) {
	t.Parallel()
	f := startForwarder(t)
	h, err := f.acquire()(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	f.forceRelease()
	waitForLoss(t, testContext(t), h)
	if n := f.reads.Load(); n != 0 || !errors.Is(h.Err(), sdk.ErrLost) {
		t.Errorf("after %d reads, the hold has the error %v; want none and ErrLost", n, h.Err())
	}
}

func TestNewGrantIsNotAdoptedAfterALossThatTheClientCouldMiss(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(f *forwarder){
		"the report of the loss has come first": func(f *forwarder) {
			f.forceRelease()
			poll.Require(f.t, time.Millisecond, poll.Timeout, "the loss is reported", func() bool { return f.losses.Load() > 0 })
			f.sync()
		},
		"the hold was lost between two streams": func(f *forwarder) {
			f.cut()
			f.forceRelease()
			f.down.Store(false)
			f.sync()
		},
		"the session is not attached yet": func(f *forwarder) {
			f.cut()
			f.forceRelease()
			time.AfterFunc(100*time.Millisecond, func() { f.down.Store(false) }) // Adopt waits by then, unless the machine is slow
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startForwarder(t)
			adopt := f.acquire()
			lose(f)
			if _, err := adopt(testContext(t)); !errors.Is(err, sdk.ErrLost) {
				t.Errorf("Adopt = %v; want ErrLost", err)
			}
		})
	}
}

func TestSlowReaderOfForwardedEventsMissesNone(t *testing.T) {
	t.Parallel()
	const window, cycles = restframe.WindowBytes, 50
	f := startForwarder(t)
	ctx, cancel := context.WithCancel(testContext(t))
	parts := make(chan []byte)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer cancel()
	reader.Go(func() {
		r := restframe.Request{Method: http.MethodGet, URI: "/v1/events?prefix=" + f.name, Deadline: time.Now().Add(poll.Timeout)}
		r.OnEvents = func(part restframe.Response) error {
			select {
			case parts <- part.Body:
			case <-ctx.Done():
			}
			return nil
		}
		_, _ = f.client.Forward(ctx, r) // ends with ctx
	})
	text := receive(t, parts)
	long := strings.Repeat("x", 900)
	lock, session := "/v1/locks/"+f.name+"/"+long, fmt.Sprint("?session=", f.session.ID())
	for range cycles { // their events need more than the window
		f.forward(http.MethodPost, lock+"/acquire"+session+"&owner="+long)
		f.forward(http.MethodPost, lock+"/release"+session)
	}
	for bytes.Count(text, []byte("event: released\n")) < cycles {
		part := receive(t, parts)
		if text = append(text, part...); len(part) > window {
			t.Errorf("the client has kept %d bytes for its reader; want at most %d", len(part), window)
		}
	}
	if n := bytes.Count(text, []byte("event: acquired\n")); n != cycles || len(text) <= 2*window {
		t.Errorf("%d bytes have %d grants; want more than %d bytes, and %d grants", len(text), n, 2*window, cycles)
	}
}
