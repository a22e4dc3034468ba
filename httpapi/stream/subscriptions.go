package stream

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A subscription is one active SUBSCRIBE or OBSERVE. Its goroutine takes events from their source only as fast as
// the client reads them. If the client falls too far behind with the events of a SUBSCRIBE, the subscription ends.
type subscription struct {
	id     uint64
	ctx    context.Context // ends with the subscription
	cancel context.CancelCauseFunc
}

func (s *stream) subscribe(j *job) error {
	f := &j.request
	if strings.HasPrefix(f.Name, "/") {
		return service.BadInput("name", "starts with a slash", `leave the slash out, as in "orders/42"`)
	}
	if err := service.CheckLength("name", len(f.Name), s.server.cfg.Service.Limits.MaxNameBytes); err != nil {
		return err
	}
	after, err := parseEventID(f.After)
	if err != nil {
		return err
	}
	s.mu.Lock()
	full := len(s.subs) >= s.server.limits.MaxSubscriptions // startSubscription checks it again
	s.mu.Unlock()
	if full {
		return errTooManySubscriptions
	}
	revision := s.server.cfg.Revision() // read first, so that no later event is missed
	source, err := s.server.cfg.Service.Events(j, f.Name, after)
	if err != nil {
		return err
	}
	answer := wire.Frame{Kind: wire.OK, ID: f.ID, Revision: revision}
	return s.startSubscription(&answer, source, func(ctx context.Context) (wire.Frame, error) {
		e, err := source.Next(ctx)
		return wire.Frame{
			Kind: wire.Event, Name: e.Name, After: e.ID.String(), Event: string(e.Kind),
			Token: int64(e.Token), Session: uint64(e.Session), Owner: e.Owner,
			Account: e.Account, Cause: e.Cause, Reason: e.Reason, TimeMS: unixMillis(e.Time), Revision: e.ID.Revision,
			Permits: int64(e.Permits),
		}, err
	})
}

// A nextFrame waits for the next frame of a subscription, and returns it without its id. An error ends the subscription.
type nextFrame func(ctx context.Context) (wire.Frame, error)

// startSubscription registers a subscription, sends the answer, and starts a goroutine that sends the frames of next.
// The goroutine closes source at its end. On success, startSubscription returns errAlreadyAnswered, so that no second
// answer is sent. Otherwise it returns the reason why the stream takes no more subscriptions.
func (s *stream) startSubscription(answer *wire.Frame, source interface{ Close() }, next nextFrame) error {
	sub := &subscription{id: answer.ID}
	sub.ctx, sub.cancel = context.WithCancelCause(context.Background())
	s.mu.Lock()
	slot, rejected := s.server.cfg.Service.Shares.Events.Take(s.account)
	switch {
	case s.ended || s.draining:
		rejected = errShuttingDown
	case len(s.subs) >= s.server.limits.MaxSubscriptions:
		rejected = errTooManySubscriptions
	}
	if rejected != nil {
		s.mu.Unlock()
		slot.Release()
		sub.cancel(rejected)
		source.Close() // after the unlock: Close locks mutexes that precede stream.mu in the lock order
		return rejected
	}
	defer s.mu.Unlock()
	s.subs[sub.id] = sub
	s.sendFrameLocked(answer) // before any event
	s.wg.Go(func() {
		defer slot.Release()
		defer source.Close()
		defer sub.cancel(nil)
		s.follow(sub, next)
	})
	return errAlreadyAnswered
}

func (s *stream) unsubscribe(j *job) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.subs[j.request.Target]; sub != nil {
		delete(s.subs, sub.id)
		sub.cancel(errCancelled)
	}
	return nil
}

// follow sends the frames of next until the subscription ends. Before each, it waits until the client has read enough.
func (s *stream) follow(sub *subscription, next nextFrame) {
	for {
		var f wire.Frame
		err := s.waitForRoom(sub.ctx)
		if err == nil {
			f, err = next(sub.ctx)
		}
		if !s.sendToSubscriber(sub, &f, err) {
			return
		}
	}
}

// sendToSubscriber sends a frame of a subscription or, if err is not nil, the error that ends it. It reports
// whether the subscription continues.
func (s *stream) sendToSubscriber(sub *subscription, f *wire.Frame, err error) bool {
	switch {
	case err == nil:
		f.ID = sub.id
	case context.Cause(sub.ctx) == errCancelled: //nolint:errorlint // not errors that wrap it
		*f = cancelledAnswer(sub.id)
	default:
		s.server.fillError(f, sub.id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.subs[sub.id] == sub { // else UNSUBSCRIBE has ended it
		s.sendFrameLocked(f)
		if err != nil {
			delete(s.subs, sub.id)
		}
	}
	if err != nil {
		s.closeIfDrainedLocked()
	}
	return err == nil
}

// parseEventID reads the id of the event to continue after. It returns nil for an empty text.
func parseEventID(text string) (*lock.EventID, error) {
	if text == "" {
		return nil, nil
	}
	id, ok := lock.ParseEventID(text)
	if !ok {
		return nil, service.BadInput("after", fmt.Sprintf("%.40q is not the id of an event", text), `send the after field of an EVENT, such as "1042-0"`)
	}
	return &id, nil
}
