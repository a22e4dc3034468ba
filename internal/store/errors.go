package store

import "errors"

// Reasons why a request has no outcome. Each requires a different reaction, so the APIs map each to an
// error code of its own.
var (
	// ErrUncertain means that the outcome of a request is unknown: it may have been applied, or may still
	// be. A client can safely repeat an API request with the same request_id.
	ErrUncertain = errors.New("outcome unknown")
	// ErrUnavailable means that no quorum or no leader was available in time, or that this member has not
	// caught up. The request was not applied and will not be.
	ErrUnavailable = errors.New("no quorum in time, nothing was changed")
	// ErrBusy means that too many requests are in flight. The request was not applied.
	ErrBusy = errors.New("too many requests in flight")
	// ErrClosed means that this member is shutting down. The request was not applied.
	ErrClosed = errors.New("member is shutting down")
)
