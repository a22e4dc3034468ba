package sdk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/restframe"
)

var (
	errMemberTooOld = errors.New("the member is older than this sidecar, and cannot serve it; upgrade the members before the sidecars")
	errNoRoom       = errors.New("the client has no stream, or its stream is full")
)

// WithForwarding prepares a client for [Client.Forward]. The client then treats a member that cannot serve such requests like
// one that has failed. The option is for package sidecar, and other programs cannot use it.
func WithForwarding(f restframe.Forwarding) Option { return func(c *config) { c.forwarding = &f } }

// A forwarding is the state of a call of Forward. Client.mu guards it.
type forwarding struct {
	request  *restframe.Request
	rank     rank
	response restframe.Response // its Body has what has arrived; of an event stream only what is unread
	events   chan struct{}      // signals that events have arrived; nil unless the request can get any
	isEvents bool               // the response is an event stream
}

// Forward sends a sidecar's REST request over the stream, at most once, and waits for its response. If it cannot send the request
// soon, it returns an error that matches [restframe.ErrNotSent]. It is for package sidecar, and other programs cannot call it.
func (c *Client) Forward(ctx context.Context, r *restframe.Request) (*restframe.Response, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", restframe.ErrNotSent, err)
	}
	k := newForwardedCall(r)
	c.inOneMessage(func() { // not submit: the sidecar limits its requests itself
		if c.closed {
			c.finishLocked(k, ErrClosed)
		} else {
			c.startLocked(k)
		}
	})
	check := time.NewTimer(clockInterval)
	defer check.Stop()
	for {
		var err error
		select {
		case <-k.done:
			return c.forwarded(ctx, k, k.err)
		case <-k.forwards.events:
			return c.forwarded(ctx, k, nil)
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-check.C:
			err = c.checkForwarded(k)
			check.Reset(max(clockInterval, time.Until(r.Deadline)))
		}
		if err != nil && c.abandon(k) {
			return c.forwarded(ctx, k, err)
		}
	}
}

func newForwardedCall(r *restframe.Request) *call {
	k := newCall(nil, wire.Frame{
		Kind: wire.REST, Method: r.Method, URI: []byte(r.URI), Client: r.Agent, Headers: restframe.Select(r.Header, restframe.RequestHeaders),
	})
	k.forwards = &forwarding{request: r, rank: rankOther}
	switch {
	case len(r.Body) > restframe.PartBytes: // it must not overtake its parts
	case r.Priority == restframe.KeepAlive:
		k.forwards.rank = rankRenewal
	case r.Priority == restframe.Release:
		k.forwards.rank = rankRelease
	}
	if r.Method == http.MethodGet {
		k.forwards.events = make(chan struct{}, 1)
	}
	return k
}

// queueForwarded is queueOn for a call of Forward.
func (k *call) queueForwarded(st *stream) (size int) {
	body := k.forwards.request.Body
	for ; len(body) > restframe.PartBytes; body = body[restframe.PartBytes:] {
		size += st.queueFrame(&wire.Frame{Kind: wire.Body, Target: k.frame.ID, Data: body[:restframe.PartBytes]})
	}
	k.frame.Data = body
	if last := st.queueRanked(&k.frame, k.rank()); last > 0 {
		return size + last
	}
	return 0
}

// checkForwarded returns an error if Forward must stop waiting for k.
func (c *Client) checkForwarded(k *call) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !k.inFlight:
		return errNoRoom
	case c.stream.overdue && time.Now().After(k.forwards.request.Deadline):
		return errMemberSilent
	}
	return nil
}

// forwarded returns the result of Forward.
func (c *Client) forwarded(ctx context.Context, k *call, err error) (*restframe.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	response := k.forwards.response
	switch {
	case k.forwards.isEvents: // also if the event stream has ended already
		response.Body, response.Events = nil, &eventReader{ctx, c, k}
	case err != nil && k.hadNoEffect():
		return nil, fmt.Errorf("%w: %w", restframe.ErrNotSent, err)
	case err != nil:
		return nil, err
	}
	return &response, nil
}

// handlePartLocked handles a PART. The member counts it in the stream's window, also if its call has ended.
func (c *Client) handlePartLocked(st *stream, part *wire.Frame) {
	st.queueRanked(&wire.Frame{Kind: wire.Ack, Count: int64(len(part.Data))}, rankRenewal)
	k := c.calls[part.ID]
	if k == nil || k.forwards == nil || k.abandoned {
		return
	}
	k.lastSent = c.cfg.clock() // the member is not silent
	k.forwards.isEvents = part.Events
	if err := c.receiveForwardedLocked(k, part); err != nil {
		st.queueFrame(&wire.Frame{Kind: wire.Cancel, Target: part.ID})
		c.finishLocked(k, err)
	} else if part.Events {
		wake(k.forwards.events)
	}
}

// finishForwardedLocked handles the answer to a forwarded request. Only the sidecar knows whether it may be repeated.
func (c *Client) finishForwardedLocked(st *stream, k *call, answer *wire.Frame) {
	if answer.Kind == wire.OK {
		c.finishLocked(k, c.receiveForwardedLocked(k, answer))
		return
	}
	err := errorFromFrame(answer)
	k.maybeDone = !matchesAny(err, ErrShuttingDown, ErrTooManyRequests) // the stream has not admitted the request
	if errors.Is(err, ErrShuttingDown) {
		c.startDrainLocked(st)
	}
	c.finishLocked(k, err)
}

// receiveForwardedLocked adds a PART or the OK to the response.
func (c *Client) receiveForwardedLocked(k *call, f *wire.Frame) error {
	r, limit := &k.forwards.response, c.cfg.forwarding.MaxResponseBytes
	if k.maybeDone = true; r.Status == 0 {
		r.Status, r.Header, r.Body = int(f.Status), f.Headers, f.Data
	} else {
		r.Body = append(r.Body, f.Data...)
	}
	if len(r.Body) > limit && !k.forwards.isEvents {
		return fmt.Errorf("%w: it has more than %d bytes", restframe.ErrLongResponse, limit)
	}
	return nil
}

// An eventReader reads the response to a forwarded request while it arrives. It ends with ctx, and with the client's stream.
type eventReader struct {
	ctx    context.Context
	client *Client
	call   *call
}

func (r *eventReader) Read(b []byte) (int, error) {
	for r.ctx.Err() == nil {
		if n, err := r.take(b); n > 0 || err != nil {
			return n, err
		}
		select {
		case <-r.call.forwards.events:
		case <-r.call.done:
		case <-r.ctx.Done():
		}
	}
	return 0, context.Cause(r.ctx)
}

// take reads the events that have arrived, and lets the member send as many more.
func (r *eventReader) take(b []byte) (int, error) {
	c, k := r.client, r.call
	c.mu.Lock()
	defer c.mu.Unlock()
	unread := &k.forwards.response.Body
	n := copy(b, *unread)
	*unread = (*unread)[n:]
	switch {
	case n == 0 && k.finished:
		return 0, io.EOF
	case n > 0 && k.inFlight:
		c.stream.queueFrame(&wire.Frame{Kind: wire.Ack, Target: k.frame.ID, Count: int64(n)})
	}
	return n, nil
}

func (r *eventReader) Close() error {
	r.client.abandon(r.call)
	return nil
}
