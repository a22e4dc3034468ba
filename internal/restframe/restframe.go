// Package restframe has the form in which a stream carries the REST requests of a sidecar, and their responses. See
// docs/adr/0072.
package restframe

import (
	"errors"
	"io"
	"net/http"
	"time"
)

// PartBytes is the most that a frame of kind BODY or PART has of a body. That is half of the lowest limit of a frame.
const PartBytes = 32 << 10

// The headers that pass between the application and a member. Authorization does not: the stream's credentials apply.
var (
	RequestHeaders  = []string{"Accept", "Content-Type", "If-Match", "If-None-Match", "Last-Event-Id"}
	ResponseHeaders = []string{"Allow", "Cache-Control", "Content-Type", "Etag", "Lockkeeper-Revision", "Lockkeeper-Version", "Retry-After"}
)

// Select returns those of the headers that have one of the canonical names, for a frame.
func Select(h http.Header, names []string) (selected map[string]string) {
	for _, name := range names {
		if values := h[name]; len(values) > 0 {
			if selected == nil {
				selected = map[string]string{}
			}
			selected[name] = values[0]
		}
	}
	return selected
}

// Copy sets those of a frame's headers that have one of the canonical names.
func Copy(to http.Header, from map[string]string, names []string) {
	for _, name := range names {
		if value, ok := from[name]; ok {
			to[name] = []string{value}
		}
	}
}

var (
	// ErrNotSent is part of an error that proves that no member has executed the request.
	ErrNotSent = errors.New("the request was not sent")

	// ErrLongResponse is returned for a response above Forwarding.MaxResponseBytes.
	ErrLongResponse = errors.New("the member's response is too long")
)

// A Forwarding has the settings of a client that forwards requests.
type Forwarding struct {
	// OnDialFailure is called after each failed attempt to connect, with the last error of each endpoint. It must not block
	// or call the client.
	OnDialFailure func(error)

	// MaxResponseBytes limits the body of a response, unless that is an event stream.
	MaxResponseBytes int
}

// A Priority says which requests a full stream sends first.
type Priority uint8

// The priorities, from the lowest.
const (
	Ordinary Priority = iota
	Release
	KeepAlive
)

// A Request is one attempt of a REST request.
type Request struct {
	Method, URI, Agent string
	Header             http.Header
	Body               []byte
	Priority           Priority

	// TestsMember lets a client without a session look for another member if the response is late.
	TestsMember bool

	// Deadline is the time after which the client no longer waits for a member that it has found to be slow.
	Deadline time.Time
}

// A Response has either a body or events.
type Response struct {
	Status int
	Header map[string]string
	Body   []byte
	Events io.ReadCloser // nil unless the response is an event stream
	Epoch  Epoch         // the client's, when it sent the request
}

// An Epoch is a period in which a client has attached no session, and its member has reported no loss of a hold.
type Epoch struct{ number uint64 }

// Advance begins the next epoch.
func (e *Epoch) Advance() { e.number++ }
