package sdk

import (
	"context"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A subscriptionBase is the common part of a [Subscription] and an [Observation]: a request after which the
// member pushes frames. The client repeats the request on each new stream until Close is called
// or an error ends the subscription.
type subscriptionBase struct {
	client *Client
	impl   subscriber
	ended  chan struct{} // closed when the subscription has ended

	// Guarded by client.mu.
	requestID uint64 // of the current request
	err       error  // why the subscription has ended
}

// A subscriber handles the frames of a subscriptionBase. Its methods are called with Client.mu held.
type subscriber interface {
	// fillRequest fills in a request that continues after the frames received so far.
	fillRequest(f *wire.Frame)
	// started handles the successful answer to a request.
	started(answer *wire.Frame)
	// handlePush handles a frame that the member has pushed.
	handlePush(f *wire.Frame)
	// disconnected is called when the pushed frames stop. They resume after the answer to the next request.
	disconnected()
}

func newSubscriptionBase(c *Client, impl subscriber) subscriptionBase {
	return subscriptionBase{client: c, impl: impl, ended: make(chan struct{})}
}

// subscribe sends the first request and waits for the answer. If it returns an error, the subscription has
// ended.
func (b *subscriptionBase) subscribe(ctx context.Context) error {
	c := b.client
	k := newCall(nil, wire.Frame{})
	// The answer must be handled before the frames that follow it.
	k.onFinish = func(answer *wire.Frame, err error) {
		b.handleAnswerLocked(k, answer, err)
		k.done <- struct{}{}
	}
	c.mu.Lock()
	b.impl.fillRequest(&k.frame)
	err := c.submitLocked(k)
	if err == nil && b.err == nil { // submitLocked may have ended the subscription already
		b.setRequestLocked(k)
	}
	c.mu.Unlock()
	if err == nil {
		if err = c.await(ctx, k); err == nil {
			err = k.err
		}
	}
	if err != nil {
		b.Close()
	}
	return err
}

func (b *subscriptionBase) setRequestLocked(k *call) {
	delete(b.client.subscriptions, b.requestID)
	b.requestID = k.frame.ID
	b.client.subscriptions[b.requestID] = b
}

// handleAnswerLocked handles the result of a request. The client has already retried after temporary
// errors.
func (b *subscriptionBase) handleAnswerLocked(k *call, answer *wire.Frame, err error) {
	switch {
	case err != nil:
		b.endLocked(err)
	case b.err != nil:
		b.client.unsubscribeLocked(k.frame.ID) // the subscription was closed before the answer arrived
	default:
		b.impl.started(answer)
	}
}

// newRequestLocked returns a request that continues the subscription, for the caller to send. It returns
// nil if the current request is still unanswered. The limit of pending requests does not apply, because the
// subscription was accepted before.
func (b *subscriptionBase) newRequestLocked() *call {
	c := b.client
	if c.calls[b.requestID] != nil {
		return nil
	}
	k := newCall(nil, wire.Frame{})
	k.accepted = true
	k.onFinish = func(answer *wire.Frame, err error) { b.handleAnswerLocked(k, answer, err) }
	b.impl.fillRequest(&k.frame)
	c.registerLocked(k)
	b.setRequestLocked(k)
	return k
}

// resumeLocked continues the subscription on a new stream.
func (b *subscriptionBase) resumeLocked() {
	if k := b.newRequestLocked(); k != nil {
		b.client.routeLocked(k)
	}
}

// handleErrorLocked handles an error that the member has pushed, after which it pushes no more frames.
// After a temporary error the subscription continues with a new request.
func (b *subscriptionBase) handleErrorLocked(f *wire.Frame) {
	err := errorFromFrame(f)
	if !isTemporary(err) {
		b.endLocked(err)
		return
	}
	b.impl.disconnected()
	if k := b.newRequestLocked(); k != nil {
		b.client.retryLaterLocked(k, retryDelay(f, k))
	}
}

// Close ends the subscription. It does not block, and may be called again.
func (b *subscriptionBase) Close() {
	b.client.mu.Lock()
	defer b.client.mu.Unlock()
	b.endLocked(ErrClosed)
}

// endLocked ends the subscription, here and at the member.
func (b *subscriptionBase) endLocked(cause error) {
	if b.err != nil {
		return
	}
	b.err = cause
	close(b.ended)
	c := b.client
	delete(c.subscriptions, b.requestID)
	switch k := c.calls[b.requestID]; {
	case k == nil:
		c.unsubscribeLocked(b.requestID)
	case k.inFlight: // handleAnswerLocked unsubscribes when the answer arrives
		k.abandoned, k.onFinish = true, func(answer *wire.Frame, err error) { b.handleAnswerLocked(k, answer, err) }
	default:
		k.abandoned, k.onFinish = true, func(*wire.Frame, error) {}
		c.finishLocked(k, ErrCancelled) // the call waits to be sent, and the client does not send finished calls
	}
}

// unsubscribeLocked asks the member to stop pushing frames for a request.
func (c *Client) unsubscribeLocked(id uint64) {
	if id == 0 || c.stream == nil || c.stream.removed || c.stream.draining || c.closed { // nothing to end, or it ends with its stream
		return
	}
	k := newCall(nil, wire.Frame{Kind: wire.Unsubscribe, Target: id})
	k.abandoned, k.onFinish = true, func(*wire.Frame, error) {}
	c.startLocked(k)
}
