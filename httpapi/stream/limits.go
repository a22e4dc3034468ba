package stream

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/defaults"
)

// Limits are the maximums for the resources of each stream and of all streams together. A field that is zero takes its
// default. No limit can be switched off.
type Limits struct {
	MaxStreams       int // open streams; default 4096
	MaxInFlight      int // unanswered requests of a stream, except those that count for MaxWaiting; default 1024
	MaxWaiting       int // requests of a stream that wait, for example for a lock; all but AWAIT may exceed it by a sixteenth; default 4096
	MaxSessions      int // sessions attached to a stream; default 10000
	MaxSubscriptions int // subscriptions of a stream; default 16
	MaxFrameBytes    int // bytes of a message or frame, in both directions; at least 64 KiB; default 256 KiB
	MaxUnsentBytes   int // bytes that wait for a slow client, above which its stream is closed; at least twice MaxFrameBytes; default 4 MiB

	PageLimit int // holders, waiters or participants in one answer; default 1000

	RequestTimeout time.Duration // for a request, without its wait; enforced to within a second; default 10s
	HelloTimeout   time.Duration // time for the client to send HELLO; enforced to within a second; default 5s
	Silence        time.Duration // a stream is closed after this time without a message or ping; default 2m
	WriteTimeout   time.Duration // time for the client to receive a message; default 15s
}

// minFrameBytes is enough for each request about one lock, if the limits of names and texts have their defaults. A
// TOUCH of many sessions, an ACQUIRE_ALL of many locks and a PUT_VALUE can need more.
const minFrameBytes = 64 << 10

func (l Limits) withDefaults() Limits {
	_ = l.setDefaults()
	return l
}

// setDefaults sets the fields that are zero to their defaults. It returns an error for each negative field, except
// MaxFrameBytes and MaxUnsentBytes, which Validate checks.
func (l *Limits) setDefaults() (problems []error) {
	setDefault(&problems, "MaxStreams", &l.MaxStreams, defaults.MaxStreams)
	setDefault(&problems, "MaxInFlight", &l.MaxInFlight, defaults.MaxStreamInFlight)
	setDefault(&problems, "MaxWaiting", &l.MaxWaiting, defaults.MaxStreamWaiting)
	setDefault(&problems, "MaxSessions", &l.MaxSessions, defaults.MaxStreamSessions)
	setDefault(&problems, "MaxSubscriptions", &l.MaxSubscriptions, defaults.MaxStreamSubscriptions)
	l.MaxFrameBytes = cmp.Or(l.MaxFrameBytes, defaults.MaxStreamFrameBytes)
	l.MaxUnsentBytes = cmp.Or(l.MaxUnsentBytes, defaults.MaxStreamUnsentBytes)
	setDefault(&problems, "PageLimit", &l.PageLimit, defaults.PageLimit)
	setDefault(&problems, "RequestTimeout", &l.RequestTimeout, defaults.RequestTimeout)
	setDefault(&problems, "HelloTimeout", &l.HelloTimeout, defaults.HeaderTimeout)
	setDefault(&problems, "Silence", &l.Silence, defaults.StreamSilence)
	setDefault(&problems, "WriteTimeout", &l.WriteTimeout, defaults.WriteTimeout)
	return problems
}

func setDefault[T int | time.Duration](problems *[]error, name string, limit *T, value T) {
	if *limit = cmp.Or(*limit, value); *limit < 0 {
		*problems = append(*problems, fmt.Errorf("stream limit %s is negative", name))
	}
}

// Validate returns an error that names the fields that are negative or too small.
func (l Limits) Validate() error {
	problems := l.setDefaults()
	if l.MaxFrameBytes < minFrameBytes {
		problems = append(problems, fmt.Errorf("stream limit MaxFrameBytes (%d) must be at least %d", l.MaxFrameBytes, minFrameBytes))
	}
	if l.MaxUnsentBytes < 2*l.MaxFrameBytes {
		problems = append(problems, fmt.Errorf("stream limit MaxUnsentBytes (%d) must be at least twice MaxFrameBytes (%d)", l.MaxUnsentBytes, l.MaxFrameBytes))
	}
	return errors.Join(problems...)
}
