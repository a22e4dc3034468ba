package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/internal/text/safejson"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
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
	AppGone    = "app_gone"    // the application is no longer detected, so its holds end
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
	return safejson.Escape(text)
}

const (
	eventsPerHold  = 4   // each queue has room for so many events of each hold, because an outage concerns all holds at once
	minSinkQueue   = 256 // lowest limit of the queue of the webhook or the file
	minStreamQueue = 64  // lowest limit of the queue of an event stream
	// firstPostDelay is the pause after the first failed attempt to post an event; it doubles each time.
	firstPostDelay = 200 * time.Millisecond
)

// A notifier passes events on to all receivers. Slow receivers never block it.
type notifier struct {
	cfg    Notify
	log    *slog.Logger
	client *http.Client // for the webhook
	count  func(Event)  // counts an event in the metrics

	ctx     context.Context // for webhook requests and writes to the file; cancelled when close returns or its context ends
	cancel  context.CancelFunc
	sinks   []*eventQueue // of the receivers that stay: the file and the webhook
	burst   int           // number of events that each queue must be able to take
	dropped atomic.Int64
	wg      sync.WaitGroup

	mu         sync.Mutex
	closed     bool
	maxStreams int
	listeners  map[*eventQueue]struct{} // one for each open event stream
}

func newNotifier(config *Config, count func(Event)) (*notifier, error) {
	cfg, holds := config.Notify, min(config.Limits.MaxHolds, math.MaxInt/eventsPerHold-len(config.Claims))+len(config.Claims)
	n := &notifier{
		cfg: cfg, log: config.logger(), count: count, client: newHTTPClient(), burst: eventsPerHold * holds,
		maxStreams: config.Limits.MaxListeners, listeners: map[*eventQueue]struct{}{},
	}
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
	return n, nil
}

// addSink starts a goroutine that passes each event to handle.
func (n *notifier) addSink(handle func(Event), closeSink func()) {
	queue := newEventQueue(max(n.burst, minSinkQueue))
	n.sinks = append(n.sinks, queue)
	n.wg.Go(func() {
		defer closeSink()
		for {
			e, ok := queue.next(n.ctx)
			if !ok {
				return
			}
			handle(e)
		}
	})
}

// publish passes an event to all receivers without blocking. A sink whose queue is full misses an event. An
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
		if dropped, full := queue.pushOrDrop(e); full {
			n.dropped.Add(1)
			n.log.Error("event dropped: queue is full", "event", dropped.Event, "name", dropped.Name)
		}
	}
	for queue := range n.listeners {
		if queued := queue.push(e); !queued {
			n.log.Warn("an event stream is not read, so the sidecar closes it", "unread", queue.limit)
			delete(n.listeners, queue)
			queue.close()
		}
	}
}

// subscribe returns a queue with all new events. The queue is closed when its reader is too slow or the
// sidecar stops. ok is false if there are too many subscribers or the sidecar stops; otherwise the caller must
// call unsubscribe.
func (n *notifier) subscribe() (events *eventQueue, unsubscribe func(), ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed || len(n.listeners) >= n.maxStreams {
		return nil, nil, false
	}
	events = newEventQueue(max(n.burst, minStreamQueue))
	n.listeners[events] = struct{}{}
	return events, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.listeners, events)
		events.close()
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
		queue.close()
	}
	for _, queue := range n.sinks {
		queue.close()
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

// publishLoss publishes the loss of a hold, and signals the instance of the application that had it.
func (n *notifier) publishLoss(app *presence.Instance, e Event) {
	n.publish(e)
	n.signalLoss(app)
}

// signalLoss sends the configured signal, if there is one.
func (n *notifier) signalLoss(app *presence.Instance) {
	if n.cfg.Signal == 0 {
		return
	}
	if err := app.Signal(n.cfg.Signal); err != nil {
		n.dropped.Add(1)
		n.log.Warn("cannot signal the application", "signal", n.cfg.Signal, "err", err)
	}
}
