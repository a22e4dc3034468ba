package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/redact"
)

// An Event reports a change that may matter to the application. Event streams, webhooks and files receive it
// as JSON.
type Event struct {
	Event string    `json:"event"`
	Kind  Kind      `json:"kind,omitempty"` // the kind of the hold; empty: the event is about the application
	Name  string    `json:"name,omitempty"`
	Token int64     `json:"token,omitempty"` // fencing token of the hold
	Time  time.Time `json:"time"`            // by this machine's clock
	Why   string    `json:"why,omitempty"`   // reason, for people
}

// The values of [Event.Event].
const (
	AppPresent = "app_present" // the application was detected
	AppGone    = "app_gone"    // the application is gone; the sidecar now releases everything that it held
	Gained     = "gained"      // the sidecar holds a configured lock or election (a [Claim]), and its OnGain hook has succeeded
	Jeopardy   = "jeopardy"    // a renewal of the session is overdue; if none succeeds, the hold is lost
	Held       = "held"        // a renewal has succeeded after Jeopardy
	Lost       = "lost"        // the hold ended without a release by the application or the sidecar
	Released   = "released"    // the sidecar has released the hold of a claim
	HookFailed = "hook_failed" // a claim's hook failed or timed out
)

func (e *Event) json() []byte {
	shown := *e
	shown.Why = redact.Text(e.Why)
	text, err := json.Marshal(shown)
	if err != nil {
		return []byte("{}") // cannot happen: every field can be encoded
	}
	return text
}

const (
	maxQueuedEvents = 256 // capacity of the queue of each sink: the webhook, the file and the signal
	maxUnreadEvents = 64  // an event stream that falls further behind is closed
	// firstPostDelay is the pause after the first failed attempt to post an event; it doubles each time.
	firstPostDelay = 200 * time.Millisecond
	maxPacing      = time.Second // see publishAll
)

// A notifier passes events on to all receivers. Slow receivers never block it.
type notifier struct {
	cfg    Notify
	log    *slog.Logger
	client *http.Client               // for the webhook
	signal func(syscall.Signal) error // signals the application's process
	count  func(Event)                // counts an event in the metrics

	ctx     context.Context // for webhook requests and writes to the file; cancelled when close returns or its context ends
	cancel  context.CancelFunc
	sinks   []chan Event // queues of the file, the webhook and the signal
	dropped atomic.Int64
	wg      sync.WaitGroup

	mu         sync.Mutex
	closed     bool
	maxStreams int
	listeners  map[chan Event]struct{} // one for each open event stream
}

func newNotifier(cfg Notify, maxStreams int, signal func(syscall.Signal) error, count func(Event), log *slog.Logger) (*notifier, error) {
	n := &notifier{cfg: cfg, log: log, signal: signal, count: count, client: newHTTPClient(), maxStreams: maxStreams, listeners: map[chan Event]struct{}{}}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if cfg.File != "" {
		// The file is opened once. Stop the sidecar to rotate it.
		f, err := os.OpenFile(cfg.File, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, fmt.Errorf("notify-file: %w", err)
		}
		// A named pipe that is not read must not block close.
		context.AfterFunc(n.ctx, func() { _ = f.SetWriteDeadline(time.Now()) })
		n.addSink(func(e Event) { n.writeToFile(f, e) }, func() { _ = f.Close() })
	}
	if cfg.Webhook != "" {
		n.addSink(n.postToWebhook, func() {})
	}
	if cfg.Signal != 0 {
		n.addSink(n.signalLoss, func() {})
	}
	return n, nil
}

// addSink starts a goroutine that passes each event to handle.
func (n *notifier) addSink(handle func(Event), closeSink func()) {
	queue := make(chan Event, maxQueuedEvents)
	n.sinks = append(n.sinks, queue)
	n.wg.Go(func() {
		defer closeSink()
		for e := range queue {
			handle(e)
		}
	})
}

// publish passes an event to all receivers without blocking. A sink whose queue is full misses the event. An
// event stream that is too far behind is closed, so that its client notices the gap.
func (n *notifier) publish(e Event) {
	e.Time = time.Now().UTC()
	n.count(e)
	n.log.Info(e.Event, "kind", string(e.Kind), "name", e.Name, "token", e.Token, "why", e.Why)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	for _, queue := range n.sinks {
		select {
		case queue <- e:
		default:
			n.dropped.Add(1)
			n.log.Error("event dropped: queue is full", "event", e.Event, "name", e.Name)
		}
	}
	for queue := range n.listeners {
		select {
		case queue <- e:
		default:
			delete(n.listeners, queue)
			close(queue)
		}
	}
}

// publishAll publishes more events than a queue can take at once. For up to maxPacing in all, it waits for receivers that
// fall behind.
func (n *notifier) publishAll(events []Event) {
	ctx, cancel := context.WithTimeout(n.ctx, maxPacing)
	defer cancel()
	for _, e := range events {
		for ctx.Err() == nil && n.isCongested() {
			clock.Sleep(ctx, time.Millisecond)
		}
		n.publish(e)
	}
}

// isCongested reports whether a receiver's queue is more than half full.
func (n *notifier) isCongested() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	queues := slices.AppendSeq(slices.Clone(n.sinks), maps.Keys(n.listeners))
	return slices.ContainsFunc(queues, func(queue chan Event) bool { return len(queue) > cap(queue)/2 })
}

// subscribe returns a channel with all new events. The channel is closed when its reader is too slow or the
// sidecar stops. ok is false if there are too many subscribers or the sidecar stops; otherwise the caller must
// call unsubscribe.
func (n *notifier) subscribe() (events chan Event, unsubscribe func(), ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed || len(n.listeners) >= n.maxStreams {
		return nil, nil, false
	}
	events = make(chan Event, maxUnreadEvents)
	n.listeners[events] = struct{}{}
	return events, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if _, there := n.listeners[events]; there {
			delete(n.listeners, events)
			close(events)
		}
	}, true
}

// close closes all event streams. It waits until the sinks have handled all events or ctx ends.
func (n *notifier) close(ctx context.Context) {
	defer n.cancel()
	defer context.AfterFunc(ctx, n.cancel)()
	n.mu.Lock()
	n.closed = true
	for queue := range n.listeners {
		delete(n.listeners, queue)
		close(queue)
	}
	for _, queue := range n.sinks {
		close(queue)
	}
	n.mu.Unlock()
	n.wg.Wait()
	n.client.CloseIdleConnections()
}

func (n *notifier) writeToFile(f *os.File, e Event) {
	if _, err := f.Write(append(e.json(), '\n')); err != nil {
		n.dropped.Add(1)
		n.log.Error("cannot write event to file", "file", n.cfg.File, "err", err)
	}
}

// postToWebhook posts an event, and retries as configured.
func (n *notifier) postToWebhook(e Event) {
	delay := firstPostDelay
	for attempt := 1; ; attempt++ {
		err := postEvent(n.ctx, n.client, n.cfg.Webhook, e, n.cfg.Timeout)
		if err == nil {
			return
		}
		n.log.Warn("webhook failed", "event", e.Event, "name", e.Name, "attempt", attempt, "err", err)
		if attempt >= n.cfg.Attempts || !clock.Sleep(n.ctx, delay) {
			n.dropped.Add(1)
			return
		}
		delay *= 2
	}
}

func (n *notifier) signalLoss(e Event) {
	if e.Event != Lost {
		return
	}
	if err := n.signal(n.cfg.Signal); err != nil {
		n.dropped.Add(1)
		n.log.Warn("cannot signal the application", "signal", n.cfg.Signal, "err", err)
	}
}
