package stream

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

var fakeService = &service.Service{
	Services: service.Services{
		Sessions: fakeSessions{}, Locks: fakeLocks{}, Elections: fakeElections{}, Barriers: fakeBarriers{}, Values: fakeValues{},
		Fences: struct{ service.Fences }{}, Names: struct{ service.Names }{},
		Subscribe: func(string, *lock.EventID) (service.Subscription, error) { return fakeEvents{}, nil },
	},
	Limits: service.DefaultLimits, Log: slog.New(slog.DiscardHandler),
}

// fakes implement the services and return at once, so that the fuzz test runs only the stream's own code.
type fakes struct{}

func (fakes) Open(_ context.Context, o lease.Options) (lease.KeepAliveResult, error) {
	return lease.KeepAliveResult{Session: lease.Session{ID: 7, TTL: o.TTL, Owner: o.Owner}}, nil
}

func (fakes) Attach(_ context.Context, id lease.ID, member uint64, _ time.Duration, _ znode.Origin) (lease.KeepAliveResult, error) {
	return lease.KeepAliveResult{Session: lease.Session{ID: id, Owner: znode.Owner{Member: member, Generation: 1}}}, nil
}

func (fakes) KeepAliveAll(context.Context, []lease.Attachment) ([]lease.LostError, error) {
	return nil, nil
}
func (fakes) RaiseTTL(context.Context, lease.Attachment, time.Duration) error { return nil }

func (fakes) Lost(id lease.ID) error { return &lease.LostError{ID: id, Cause: lease.Unknown} }
func (fakes) GetLocal(id lease.ID) (lease.Session, int64, bool) {
	return lease.Session{ID: id, Owner: znode.Owner{Member: 1, Generation: 1}}, 1, id%2 == 1
}

func (fakes) Acquire(_ context.Context, r lock.Request, _ time.Duration) (lock.Hold, error) {
	return lock.Hold{Name: r.Name, Contender: lock.Contender{State: lock.Held, Token: 9}}, nil
}

func (fakes) Enqueue(_ context.Context, r lock.Request) (lock.Hold, error) {
	return lock.Hold{Name: r.Name}, nil
}

func (fakes) AwaitNotify(_ context.Context, ticket string, _ time.Duration, _ bool, onWait func(string)) (lock.Hold, error) {
	onWait(ticket)
	return lock.Hold{}, nil
}

func (fakes) Leave(context.Context, string) (lock.ReleaseResult, error) {
	return lock.ReleaseResult{}, lock.ErrNoTicket
}

func (fakes) Release(_ context.Context, r lock.Release) (lock.ReleaseResult, error) {
	return lock.ReleaseResult{Name: r.Name}, nil
}

func (fakes) Queue(_ context.Context, name string, limit int, _ lock.Read) (lock.Queue, error) {
	return lock.Queue{Name: name, Contenders: make([]lock.Contender, min(limit, 3))}, nil
}
func (fakes) QueuePosition(string) (int, lock.Contender, bool) { return 1, lock.Contender{}, true }
func (fakes) ExpectedWait(string) time.Duration                { return time.Second }
func (fakes) Deadlocks(context.Context, int, lock.Read) (lock.Deadlocks, error) {
	return lock.Deadlocks{Cycles: []lock.Cycle{{Links: make([]lock.BlockedActor, 2), Actors: 2}}, Total: 1}, nil
}

func (fakes) Blockers(_ context.Context, name string, _ lease.ID, _ string, _ lock.Read) (lock.Chain, error) {
	return lock.Chain{Name: name, Links: make([]lock.BlockedActor, 2), Cycle: true}, nil
}

func (fakes) SessionHolds(lease.ID, int) (names []string, list []lock.Contender, n int) {
	return nil, nil, 0
}

func (fakes) CheckFence(_ context.Context, name string, token lock.Token) (lock.Fence, error) {
	return lock.Fence{Name: name, Token: token}, nil
}

func (fakes) Fence(_ context.Context, name string, _ lock.Read) (lock.Fence, error) {
	return lock.Fence{Name: name}, nil
}

func (fakes) AcquirePermits(_ context.Context, r lock.PermitRequest, _ time.Duration) (lock.Hold, error) {
	return lock.Hold{Name: r.Name}, nil
}

func (fakes) EnqueuePermits(_ context.Context, r lock.PermitRequest) (lock.Hold, error) {
	return lock.Hold{Name: r.Name}, nil
}

func (fakes) ReleasePermits(_ context.Context, r lock.Release) (lock.ReleaseResult, error) {
	return lock.ReleaseResult{Name: r.Name}, nil
}

func (fakes) Semaphore(_ context.Context, name string, _ lock.Token, _ int, _ lock.Read) (lock.Semaphore, error) {
	return lock.Semaphore{Name: name}, nil
}

func (fakes) SetLimit(_ context.Context, name string, limit int) (lock.LimitSet, error) {
	return lock.LimitSet{Name: name, Limit: limit}, nil
}

func (fakes) Next(ctx context.Context) (lock.Event, error) {
	<-ctx.Done()
	return lock.Event{}, context.Cause(ctx)
}

// Each service has a type of its own, because some methods have the same name but different signatures. Calls of
// the methods that streams do not use would panic.
type (
	fakeSessions struct {
		fakes
		otherSessions
	}
	fakeLocks struct {
		fakes
		otherLocks
	}
	fakeEvents    struct{ fakes }
	otherSessions struct{ service.Sessions }
	otherLocks    struct{ service.Locks }
)

func (fakeSessions) Close(context.Context, lease.ID, znode.Owner) (int64, error) { return 1, nil }
func (fakeSessions) AddSubscriber(lease.Subscriber)                              {}
func (fakeLocks) AddSubscriber(lock.Subscriber)                                  {}

func (fakes) Downgrade(context.Context, string, lease.ID, int64, lock.Token) (lock.Hold, error) {
	return lock.Hold{}, nil
}

func (fakes) AcquireAll(_ context.Context, names []string, _ lock.Request, _ time.Duration) ([]lock.Hold, error) {
	if len(names) == 0 {
		return nil, errors.New("no names")
	}
	return make([]lock.Hold, len(names)), nil
}

func (fakes) ReleaseAll(_ context.Context, names []string, _ lock.Release) ([]lock.ReleaseResult, error) {
	return make([]lock.ReleaseResult, len(names)), nil
}

func (fakes) QueueEntry(_ context.Context, name string, _ lock.Token, _ lock.Read) (lock.Queue, error) {
	return lock.Queue{Name: name}, nil
}

func (fakes) EndedAmong(holds []lock.HoldID) []lock.HoldID                  { return holds }
func (fakes) AwaitSessions(context.Context, time.Duration, []lease.ID) bool { return false }
func (fakes) WatchQueue(string) func() bool                                 { return func() bool { return true } }

func (fakeEvents) Close() {}

// fakeREST responds in the way that the path names.
func fakeREST(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/wait":
		w.(*RESTWriter).BeginWait("")
		<-r.Context().Done()
	case "/events":
		w.Header().Set("Content-Type", "text/event-stream")
		fallthrough
	case "/long":
		_, _ = w.Write(make([]byte, restframe.WindowBytes+1))
	default:
		_, _ = io.Copy(w, r.Body)
	}
}

// A stream survives any message, cleans up after it, and sends only well-formed answers.
func FuzzReceive(f *testing.F) {
	batch := func(frames ...wire.Frame) (b []byte) {
		for i := range frames {
			frames[i].ID = uint64(i + 1)
			b = wire.AppendFrame(b, &frames[i])
		}
		return b
	}
	hello := wire.Frame{Kind: wire.Hello}
	for kind := wire.Open; kind <= wire.ReleaseAll; kind++ {
		f.Add(batch(hello, wire.Frame{Kind: wire.Open}, wire.Frame{Kind: kind, Session: 7, Name: "a", Ticket: "t", WaitMS: -1, Token: 3, Target: 2, Names: []string{"a", "b"}, Mode: "read"}))
	}
	for kind := wire.AcquirePermits; kind <= wire.SetLimit; kind++ {
		f.Add(batch(hello, wire.Frame{Kind: wire.Open}, wire.Frame{Kind: kind, Session: 7, Name: "a", Permits: 2, PermitLimit: 3, WaitMS: -1, Token: 3}))
	}
	for _, uri := range []string{"/short", "/long", "/events", "/wait", "no path"} {
		f.Add(batch(
			hello, wire.Frame{Kind: wire.Body, Target: 3, Data: []byte("first")},
			wire.Frame{Kind: wire.REST, Method: "GET", URI: []byte(uri), Data: []byte("last"), Headers: map[string]string{"Accept": "*/*"}},
			wire.Frame{Kind: wire.Ack, Count: 1 << 40}, wire.Frame{Kind: wire.Ack, Target: 3, Count: -1},
		))
	}
	f.Add([]byte("\xff"))
	srv, err := New(Config{
		Service: fakeService, Member: 1, REST: fakeREST, MaxBodyBytes: 16,
		ErrorCode: func(error) (string, bool) { return "any", false },
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s := newStream(srv, nil)
		s.out.hasSender = true // there is no connection: the answers stay queued
		s.upgraded = httptest.NewRequest(http.MethodGet, wire.Path, nil)
		s.receive(b)
		awaitRESTHandlers(s)
		s.checkTimeouts()
		s.startDrain()
		s.stopWork()
		s.wg.Wait()
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.inFlight) != 0 || s.waitCount != 0 || s.reservedSessions != 0 || len(s.sessions) != 0 || srv.sessionCount() != 0 {
			t.Errorf("left over: %d requests in progress, %d waiting, %d sessions reserved, %d attached", len(s.inFlight), s.waitCount, s.reservedSessions, len(s.sessions))
		}
		if s.restWaits != 0 || s.parts.sent < 0 || s.parts.sent > restframe.WindowBytes {
			t.Errorf("left over: %d REST requests waiting, %d bytes in the window", s.restWaits, s.parts.sent)
		}
		for message := s.out.next(); message != nil; message = s.out.next() {
			dec := wire.NewDecoder(message)
			var frame wire.Frame
			for err = dec.Next(&frame); err == nil; err = dec.Next(&frame) {
			}
			if err != io.EOF {
				t.Errorf("malformed answer: %v", err)
			}
		}
	})
}

// awaitRESTHandlers lets each REST request reach its handler. The end of the stream would cancel most of them earlier.
func awaitRESTHandlers(s *stream) {
	for pending, rounds := true, 0; pending && rounds < 10_000; rounds++ { // other requests may occupy all workers
		runtime.Gosched()
		s.mu.Lock()
		pending = false
		for _, j := range s.inFlight {
			pending = pending || j.request.Kind == wire.REST && j.rest == nil
		}
		s.mu.Unlock()
	}
}
