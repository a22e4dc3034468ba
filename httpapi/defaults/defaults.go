// Package defaults has the default limits of the REST API and of streams. The Limits of packages server, httpapi and
// stream describe them.
//
// Programs may not import this package, because its exported names change freely.
package defaults

import "time"

// Limits of a member.
const (
	MaxBodyBytes    = 64 << 10
	MaxConns        = 10_000
	MaxInFlight     = 8192
	MaxWaiting      = 8192
	MaxEventStreams = 256
	MaxStreams      = 4096
	PageLimit       = 1000
	MaxJobSeries    = 100

	MaxWait        = time.Hour
	RequestTimeout = 10 * time.Second
	HeaderTimeout  = 5 * time.Second
	ReadTimeout    = 30 * time.Second
	WriteTimeout   = 15 * time.Second
	IdleTimeout    = 2 * time.Minute
	EventHeartbeat = 15 * time.Second
)

// Limits of each stream.
const (
	MaxStreamInFlight      = 1024
	MaxStreamWaiting       = 4096
	MaxStreamSessions      = 10_000
	MaxStreamSubscriptions = 16
	MaxStreamFrameBytes    = 256 << 10
	MaxStreamUnsentBytes   = 4 << 20
	StreamSilence          = 2 * time.Minute
)
