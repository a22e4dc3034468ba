// Package restframe has the form in which a stream carries the REST requests of a sidecar, and their responses. See
// docs/adr/0072.
//
// The SDK's names for the sidecar take this package's types, so that programs outside the module cannot use them. Such a type
// needs an unexported field: without one, a program could pass an unnamed struct with the same fields.
package restframe

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	SmallBytes  = 2 << 10  // a body up to this size needs no frames of kind BODY or PART
	PartBytes   = 32 << 10 // the most of a body in a frame of kind BODY or PART
	WindowBytes = 64 << 10 // a sender of such frames waits when it is this far ahead of their acknowledgments
)

// A HeaderSet has headers that pass between the application and a member, by their canonical names.
type HeaderSet struct {
	names  []string
	prefix string // all headers with this prefix pass too; empty: none
}

// The headers of requests and of responses. Authorization does not pass: the stream's credentials apply.
var (
	RequestHeaders  = HeaderSet{names: []string{"Accept", "Content-Type", "If-Match", "If-None-Match", "Last-Event-Id"}}
	ResponseHeaders = HeaderSet{
		names:  []string{"Allow", "Cache-Control", "Content-Type", "Etag", "Retry-After", "X-Content-Type-Options"},
		prefix: "Lockkeeper-",
	}
)

func (s HeaderSet) has(name string) bool {
	return s.prefix != "" && strings.HasPrefix(name, s.prefix) || slices.Contains(s.names, name)
}

// Select returns those of the headers that are in the set, for a frame.
func Select(h http.Header, set HeaderSet) (selected map[string]string) {
	for name, values := range h {
		if len(values) > 0 && set.has(name) {
			if selected == nil {
				selected = map[string]string{}
			}
			selected[name] = values[0]
		}
	}
	return selected
}

// Copy sets those of a frame's headers that are in the set.
func Copy(to http.Header, from map[string]string, set HeaderSet) {
	for name, value := range from {
		if set.has(name) {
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

	// OnHandshake is called before the client begins to use a new stream, with the limit of lock-delays that the stream's
	// member has reported. 0 means that it has reported none. It must not block or call the client.
	OnHandshake func(maxLockDelay time.Duration)

	// MaxResponseBytes limits the body of a response, unless that is an event stream.
	MaxResponseBytes int

	_ struct{} // see the package comment
}

// A Rank says how urgent a request is. The higher ranks pass the others in a full stream.
type Rank int

// The ranks of requests.
const (
	RankOther   Rank = iota
	RankRelease      // other clients may wait for it
	RankKeepAlive
)

// A Request is one attempt of a REST request.
type Request struct {
	Method, URI, Agent string
	Header             http.Header
	Body               []byte
	Rank               Rank

	// OnEvents gets an event stream in parts, and may block. Its error ends the request. Forward returns the last part.
	OnEvents func(Response) error

	// TestsMember lets a client without a session look for another member if the response is late.
	TestsMember bool

	// Deadline is the time after which the client no longer waits for a member that it has found to be slow.
	Deadline time.Time

	_ struct{} // see the package comment
}

// A Response is a member's response, or a part of an event stream.
type Response struct {
	Status int
	Header map[string]string
	Body   []byte
	Events bool  // it is an event stream
	Epoch  Epoch // the client's, when it sent the request
}

// An Epoch is a period in which a client has attached no session, and its member has reported no loss of a hold.
type Epoch struct{ number uint64 }

// Advance begins the next epoch.
func (e *Epoch) Advance() { e.number++ }
