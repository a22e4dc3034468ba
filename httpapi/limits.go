package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/defaults"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// Limits has the maximums for the resources of clients. A zero field has its default. No limit can be disabled.
type Limits struct {
	MaxBodyBytes      int // size of a JSON body; default 64 KiB
	MaxNameBytes      int // length of a name or prefix; a ticket may be twice as long; default 1024
	MaxTextBytes      int // length of an owner or a reason; default 1024
	MaxRequestIDBytes int // length of a request id or a participant's id; default 128
	MaxLabelBytes     int // size of a session's labels, keys and values together; default 4 KiB
	MaxMetadataBytes  int // size of a hold's metadata, keys and values together, or of a leader's value; default 8 KiB
	PageLimit         int // number of entries in a list; default 1000
	MaxValueBytes     int // size of the data written to a znode; default 64 KiB

	// MaxInFlight is the maximum number of REST requests that run at the same time, not counting waits, keepalives and
	// event streams; default 8192. An eighth is reserved for releases. The requests of all WebSocket streams have a second
	// limit of this size, of which each stream is sure of an equal part.
	MaxInFlight     int
	MaxWaiting      int // number of requests that wait at the same time, for example for a lock; default 8192
	MaxEventStreams int // number of open event streams; default 256
	MaxConns        int // number of open connections of each listener, not counting WebSocket streams; default 10000

	// AccountShare is the percentage of MaxInFlight, MaxWaiting, MaxEventStreams and MaxStreams that one account may
	// use; default 100.
	AccountShare int

	// Limits for WebSocket streams. All but MaxStreams apply to each stream.
	MaxStreams             int           // number of open streams; default 4096
	MaxStreamInFlight      int           // number of requests that run at the same time, not counting waits; default 1024
	MaxStreamWaiting       int           // number of requests that wait at the same time; default 4096
	MaxStreamSessions      int           // number of attached sessions; default 10000
	MaxStreamSubscriptions int           // number of subscriptions; default 16
	MaxStreamFrameBytes    int           // size of a message or frame; at least 64 KiB; default 256 KiB
	MaxStreamUnsentBytes   int           // size of unread output; at least twice MaxStreamFrameBytes; default 4 MiB
	StreamSilence          time.Duration // a stream is closed after this time without input; default 2m

	MaxWait time.Duration // the longest wait of one request, also for "forever"; default 1h

	// RequestTimeout is the time for a request to run, not counting the wait that it asks for; default 10s. When
	// it expires, the error says whether the request may have been done.
	RequestTimeout time.Duration
	HeaderTimeout  time.Duration // time for a request's header or a stream's HELLO to arrive; default 5s
	ReadTimeout    time.Duration // time for a whole request to arrive; default 30s
	WriteTimeout   time.Duration // minimum time that a client gets to read a response or an event; default 15s
	IdleTimeout    time.Duration // time that a connection may be idle; default 2m
	Heartbeat      time.Duration // interval of comments in an idle event stream; default 15s
}

func (l Limits) withDefaults() Limits {
	_ = l.complete()
	return l
}

// complete sets the fields that are zero to their defaults, except the limits of WebSocket streams. It returns an
// error for each negative field, with the same exception.
func (l *Limits) complete() (problems []error) {
	set(&problems, "MaxBodyBytes", &l.MaxBodyBytes, defaults.MaxBodyBytes)
	set(&problems, "MaxNameBytes", &l.MaxNameBytes, service.DefaultLimits.MaxNameBytes)
	set(&problems, "MaxTextBytes", &l.MaxTextBytes, service.DefaultLimits.MaxTextBytes)
	set(&problems, "MaxRequestIDBytes", &l.MaxRequestIDBytes, service.DefaultLimits.MaxRequestIDBytes)
	set(&problems, "MaxLabelBytes", &l.MaxLabelBytes, service.DefaultLimits.MaxLabelBytes)
	set(&problems, "MaxMetadataBytes", &l.MaxMetadataBytes, service.DefaultLimits.MaxMetadataBytes)
	set(&problems, "PageLimit", &l.PageLimit, defaults.PageLimit)
	set(&problems, "MaxValueBytes", &l.MaxValueBytes, data.DefaultMaxBytes)
	set(&problems, "MaxInFlight", &l.MaxInFlight, defaults.MaxInFlight)
	set(&problems, "MaxWaiting", &l.MaxWaiting, defaults.MaxWaiting)
	set(&problems, "MaxEventStreams", &l.MaxEventStreams, defaults.MaxEventStreams)
	set(&problems, "AccountShare", &l.AccountShare, int(share.All))
	set(&problems, "MaxConns", &l.MaxConns, defaults.MaxConns)
	set(&problems, "MaxWait", &l.MaxWait, defaults.MaxWait)
	set(&problems, "RequestTimeout", &l.RequestTimeout, defaults.RequestTimeout)
	set(&problems, "HeaderTimeout", &l.HeaderTimeout, defaults.HeaderTimeout)
	set(&problems, "ReadTimeout", &l.ReadTimeout, defaults.ReadTimeout)
	set(&problems, "WriteTimeout", &l.WriteTimeout, defaults.WriteTimeout)
	set(&problems, "IdleTimeout", &l.IdleTimeout, defaults.IdleTimeout)
	set(&problems, "Heartbeat", &l.Heartbeat, defaults.EventHeartbeat)
	return problems
}

func set[T int | time.Duration](problems *[]error, name string, limit *T, value T) {
	if *limit = cmp.Or(*limit, value); *limit < 0 {
		*problems = append(*problems, fmt.Errorf("limit %s is negative", name))
	}
}

func (l *Limits) text() service.Limits {
	return service.Limits{
		MaxNameBytes: l.MaxNameBytes, MaxTextBytes: l.MaxTextBytes, MaxRequestIDBytes: l.MaxRequestIDBytes,
		MaxLabelBytes: l.MaxLabelBytes, MaxMetadataBytes: l.MaxMetadataBytes,
	}
}

func (l *Limits) shares() share.Limits {
	limit := func(flag string, most int, kind error) *share.Limit {
		return share.New(share.Rule{Share: share.Percent(l.AccountShare), Flag: flag, Max: int64(most), Kind: kind})
	}
	return share.Limits{
		InFlight: limit("max-in-flight", l.MaxInFlight, store.ErrBusy),
		Waiting:  limit("max-waiting", l.MaxWaiting, errTooManyWaits),
		Events:   limit("max-event-streams", l.MaxEventStreams, errTooManyStreams),
		Streams:  limit("max-streams", cmp.Or(l.MaxStreams, defaults.MaxStreams), stream.ErrTooManyStreams),
	}
}

func (l *Limits) stream() stream.Limits {
	return stream.Limits{
		MaxStreams: l.MaxStreams, MaxInFlight: l.MaxStreamInFlight, MaxWaiting: l.MaxStreamWaiting,
		MaxSessions: l.MaxStreamSessions, MaxSubscriptions: l.MaxStreamSubscriptions,
		MaxFrameBytes: l.MaxStreamFrameBytes, MaxUnsentBytes: l.MaxStreamUnsentBytes, Silence: l.StreamSilence,
		PageLimit: l.PageLimit, RequestTimeout: l.RequestTimeout, HelloTimeout: l.HeaderTimeout, WriteTimeout: l.WriteTimeout,
	}
}

// Validate returns an error that lists negative fields and fields that contradict each other. It applies
// the defaults first.
func (l Limits) Validate() error {
	problems := l.complete()
	// net/http cancels a request that still runs ReadTimeout after the start of its header. To the handler, that
	// looks like a client that has disconnected.
	if minimum := l.HeaderTimeout + l.RequestTimeout; l.ReadTimeout <= minimum {
		problems = append(problems, fmt.Errorf("limit ReadTimeout (%v) must be greater than HeaderTimeout plus RequestTimeout (%v)", l.ReadTimeout, minimum))
	}
	return errors.Join(append(problems, l.stream().Validate())...)
}
