package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/lock"
)

var eventStreamType = []string{"text/event-stream"}

// events streams the events of locks, until the client disconnects or the server closes. The stream also ends if
// the client takes longer than WriteTimeout to read an event, or falls behind the events that the member keeps.
// The client can resume with the Last-Event-ID header.
func (c *call) events() error {
	q, err := c.query("prefix", "last_event_id", "interval")
	if err != nil {
		return err
	}
	prefix, err := c.prefix(q, "prefix")
	if err != nil {
		return err
	}
	after, err := parseLastEventID(c.r.Header.Get("Last-Event-ID"), q.Get("last_event_id"))
	if err != nil {
		return err
	}
	interval, err := parseInterval(q.Get("interval"))
	if err != nil {
		return err
	}
	if err := c.takeStreamSlot(); err != nil {
		return err
	}
	// The revision is read before subscribing, so a client that resumes with this id misses no event. The index
	// is higher than that of any event, so the id marks the end of the revision.
	start := lock.EventID{Revision: c.api.cfg.Revision(), Index: math.MaxInt32}
	sub, err := c.api.service.Events(c.r.Context(), prefix, after)
	gap := after != nil && errors.Is(err, lock.ErrEventsGone)
	if gap {
		sub, err = c.api.service.Events(c.r.Context(), prefix, nil)
	}
	if err != nil {
		return err
	}
	defer sub.Close()
	c.beginEventStream()
	// Send an id immediately, so that a client that disconnects before the first event can resume too.
	switch {
	case gap:
		c.writeEventID(start)
		c.writeGap(*after)
	case after == nil:
		c.writePosition(start)
	}
	return c.sendEvents(func(ctx context.Context) error {
		upTo := lock.EventID{Revision: c.api.cfg.Revision(), Index: math.MaxInt32}
		e, err := sub.Next(ctx)
		if err != nil {
			// After Limits.Heartbeat without an event, the client has all events up to upTo. Send that id, because the
			// member may soon be unable to resume after the client's older id.
			c.writePosition(upTo)
			return err
		}
		c.writeEvent(&e)
		if interval > 0 {
			c.collectEvents(ctx, sub, interval)
		}
		return nil
	})
}

// Limits of the parameter interval, with which a client gets several events in one write.
const (
	maxEventInterval = 5 * time.Second
	maxCollected     = 256 << 10 // bytes; more events are sent before the interval has passed
)

func parseInterval(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	interval, err := parseDuration("interval", text)
	if err == nil && interval > maxEventInterval {
		err = badInput("interval", fmt.Sprintf("is %v", interval), fmt.Sprintf("use at most %v", maxEventInterval))
	}
	return interval, err
}

// collectEvents adds the events of the next interval to c.out. It sleeps for the interval and then reads them all,
// which avoids a wake-up for each event. It does not sleep if the pending events already fill c.out to maxCollected.
func (c *call) collectEvents(ctx context.Context, sub service.Subscription, interval time.Duration) {
	ended, cancel := context.WithCancel(ctx)
	cancel() // with it, Next returns only the pending events
	addPending := func() (full bool) {
		for c.out.Len() < maxCollected {
			e, err := sub.Next(ended)
			if err != nil {
				return false // if the subscription has ended, the caller's next call reports that
			}
			c.writeEvent(&e)
		}
		return true
	}
	if addPending() {
		return
	}
	select {
	case <-time.After(interval):
	case <-ctx.Done():
	}
	addPending()
}

func (c *call) takeStreamSlot() error {
	return c.takeWaitOrStreamSlot(&c.api.eventStreams, c.api.limits.MaxEventStreams, c.api.service.Shares.Events, errTooManyStreams)
}

// beginEventStream sends the header of an event stream, and writes the stream's first line to c.out.
func (c *call) beginEventStream() {
	c.clearDeadlines()
	h := c.w.Header()
	h["Content-Type"] = eventStreamType
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // otherwise some proxies buffer events
	// This revision is read after subscribing, so a client that reads the locks at this revision and then
	// follows the stream misses nothing.
	h.Set("Lockkeeper-Revision", strconv.FormatInt(c.api.cfg.Revision(), 10))
	c.sentStatus = http.StatusOK
	c.w.WriteHeader(http.StatusOK)
	c.out.Reset()
	c.out.WriteString("retry: 1000\n\n")
}

// sendEvents sends c.out, and then repeatedly the output that next writes to c.out. The context of next ends
// after Limits.Heartbeat. Then next must return, and sendEvents adds a comment to its output, which shows the
// client that the stream works. sendEvents always returns nil, because the response has begun and ending it is
// the only way to report an error.
func (c *call) sendEvents(next func(ctx context.Context) error) error {
	if c.r.Method == http.MethodHead {
		return nil // HEAD has no body
	}
	// The deadline of the last flush may have passed, and net/http has yet to write the end of the response.
	defer func() { _ = c.controller().SetWriteDeadline(time.Now().Add(c.api.limits.WriteTimeout)) }()
	ctx := c.contextUntilShutdown(c.r.Context(), func() {})
	for {
		// Check before sending: the event may have happened after the client's credentials ended.
		if !c.api.cfg.Accounts.IsValid(access.ClientOf(ctx)) || c.flush() != nil {
			return nil
		}
		heartbeat, cancel := context.WithTimeout(ctx, c.api.limits.Heartbeat)
		c.out.Reset()
		err := next(heartbeat)
		timedOut := heartbeat.Err() != nil
		cancel()
		switch {
		case err == nil:
		case ctx.Err() != nil:
			return nil
		case timedOut:
			c.out.WriteString(": still here\n\n")
		default:
			c.api.log.Debug("event stream ended", "err", err)
			return nil
		}
	}
}

// flush sends c.out. The client has WriteTimeout to receive it.
func (c *call) flush() error {
	control := c.controller()
	_ = control.SetWriteDeadline(time.Now().Add(c.api.limits.WriteTimeout))
	if _, err := c.w.Write(c.out.Bytes()); err != nil {
		return err
	}
	// The Flush method of gin's writer returns no error, but an error is how a disconnected client is
	// detected.
	return http.NewResponseController(unwrap(c.w)).Flush()
}

// unwrap returns the writer below gin's.
func unwrap(w http.ResponseWriter) http.ResponseWriter {
	if inner, ok := w.(interface{ Unwrap() http.ResponseWriter }); ok {
		return inner.Unwrap()
	}
	return w
}

func (c *call) writeEventID(id lock.EventID) { c.out.WriteString("id: " + id.String() + "\n") }

// writePosition writes the event "position", which only has an id. Some clients, such as npm's eventsource, discard an event without
// the field data, and its id too. The empty field has no colon, so programs that parse the lines "data: …" as JSON skip it.
func (c *call) writePosition(id lock.EventID) {
	c.writeEventID(id)
	c.out.WriteString("event: position\ndata\n\n")
}

// writeServerEvent writes a server-sent event to c.out. data becomes a JSON object, and must have no time.Time.
func (c *call) writeServerEvent(name string, data any) {
	c.out.WriteString("event: " + name + "\ndata: ")
	_ = c.writeJSON(data)
	c.out.WriteByte('\n')
}

func (c *call) writeEvent(e *lock.Event) {
	c.writeEventID(e.ID)
	c.writeServerEvent(string(e.Kind), newEventBody(e))
}

type eventBody struct {
	ID       string         `json:"id,omitempty"` // only in a history; a stream has the id in a line of its own
	Kind     lock.EventKind `json:"kind"`
	Name     string         `json:"name"`
	Token    lock.Token     `json:"token"`
	Session  string         `json:"session,omitempty"`
	Permits  int            `json:"permits,omitempty"`
	Owner    string         `json:"owner,omitempty"`
	Account  string         `json:"account,omitempty"`
	Cause    string         `json:"cause,omitempty"`
	Reason   string         `json:"reason,omitempty"`
	Time     string         `json:"time,omitempty"`
	Revision int64          `json:"revision"`
}

func newEventBody(e *lock.Event) eventBody {
	return eventBody{
		Kind: e.Kind, Name: e.Name, Token: e.Token, Session: sessionText(e.Session), Permits: e.Permits, Owner: e.Owner,
		Account: e.Account, Cause: e.Cause, Reason: e.Reason, Time: timeText(e.Time), Revision: e.ID.Revision,
	}
}

// sendHistory sends the latest events of a name, such as a lock's.
func (c *call) sendHistory(h lock.History) error {
	events := bodiesOf(h.Events, func(e *lock.Event) eventBody {
		body := newEventBody(e)
		body.ID = e.ID.String()
		return body
	})
	return c.sendJSON(struct {
		Name     string      `json:"name"`
		Events   []eventBody `json:"events"`
		Complete bool        `json:"complete"`
		Revision int64       `json:"revision"`
	}{h.Name, events, h.Complete, h.Revision}, h.Revision)
}

// writeGap writes the event "gap", which reports missed events. after is the last id that the client has.
func (c *call) writeGap(after lock.EventID) {
	c.writeServerEvent("gap", struct {
		Kind  string `json:"kind"`
		After string `json:"after"`
		Fix   string `json:"fix"`
	}{"gap", after.String(), "read the locks again: the member no longer has the events after this one"})
}

// parseLastEventID returns the id of the event to resume after, or nil. When a browser reconnects, it
// repeats the parameter of its first request and adds the header, so the header is newer.
func parseLastEventID(header, parameter string) (*lock.EventID, error) {
	text := cmp.Or(header, parameter)
	if text == "" {
		return nil, nil
	}
	id, ok := lock.ParseEventID(text)
	if !ok {
		return nil, badInput("last_event_id", fmt.Sprintf("%q is not the id of an event", shorten(text)), `give an id from the stream, such as "1042-0"`)
	}
	return &id, nil
}
