package httpapi

import (
	"context"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
)

// apiName is the protocol that is recorded for holders and waiters that use the REST API.
const apiName = "rest"

// change returns a handler for an operation that changes something or waits. allowed has the fields that its
// requests may have. send sends the result.
func change[T any](allowed fieldSet, op service.Operation[T], send func(*call, T) error) func(*call) error {
	return func(c *call) error {
		if err := c.readInput(allowed); err != nil {
			return err
		}
		if err := c.checkNewTTL(); err != nil {
			return err
		}
		ctx, err := c.waitContext(c.in.Wait)
		if err != nil {
			return err
		}
		return respond(ctx, c, op, send)
	}
}

// read returns a handler for an operation that reads one object.
func read[T any](op service.Operation[T], send func(*call, T) error) func(*call) error {
	return func(c *call) (err error) {
		if _, c.in.Read, err = c.readParams(); err != nil {
			return err
		}
		return respond(c.requestContext(), c, op, send)
	}
}

// list returns a handler for an operation that reads a list.
func list[T any](op service.Operation[T], send func(*call, T) error) func(*call) error {
	return listOf(0, op, send)
}

// search is list for an operation that examines every wait or event, however few entries it returns. So it always
// needs a read slot (see acquireReadSlot).
func search[T any](op service.Operation[T], send func(*call, T) error) func(*call) error {
	return listOf(maxShortPage+1, op, send)
}

// listOf is list for an operation that examines at least minEntries entries.
func listOf[T any](minEntries int, op service.Operation[T], send func(*call, T) error) func(*call) error {
	return func(c *call) (err error) {
		if _, c.in.Read, c.in.Limit, err = c.pageParams(); err != nil {
			return err
		}
		ctx, err := c.longReadContext(max(c.in.Limit, minEntries), &c.in.Read)
		if err != nil {
			return err
		}
		return respond(ctx, c, op, send)
	}
}

// respond carries out an operation with the request in c.in, and sends its result.
func respond[T any](ctx context.Context, c *call, op service.Operation[T], send func(*call, T) error) error {
	r := &c.in.Request
	r.Protocol, r.RemoteAddr, r.Needs, r.RenewsOrReleases = apiName, c.r.RemoteAddr, c.route.needs, c.route.class == priority || c.route.class == renewal
	r.Origin.Client = c.r.UserAgent()
	if r.Session == 0 { // the request may open a session
		r.Origin.Address = c.r.RemoteAddr
	}
	switch c.route.variable {
	case "{name}":
		if r.Name = c.param; r.Name == "" {
			return errNameMissing
		}
	case "{ticket}":
		r.Ticket = c.param
	}
	result, err := service.Do(ctx, c.api.service, op, r)
	if err != nil {
		return err
	}
	return send(c, result)
}
