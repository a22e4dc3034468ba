// Package sidecar implements the sidecar, a process that lets an application on the same machine use the lock
// service over HTTP, without the SDK. It keeps a session alive while the application runs, forwards the
// application's REST requests to a member, holds the configured locks, campaigns in the configured elections,
// and reports every loss.
//
// A claim is a configured lock or election. A hold is the ownership of a lock, of leadership or of a semaphore's
// permits. It lasts from the grant until the release or the loss. Holds come from claims and from the application's
// requests.
//
// [Run] runs a sidecar until its context ends. Each time the sidecar detects the application, it uses a new session
// until the application is no longer detected. It closes that session if the application is known to be gone, and
// otherwise lets it expire.
package sidecar

// # Files
//
// This map is for contributors. It follows the package clause, so the public documentation does not show it.
// docs/internals/architecture.md follows an acquire through these files.
//
// The process:
//
//	sidecar.go         Run: connects, serves and stops
//	config.go          the settings, their defaults and their checks
//	listeners.go       opens the listeners, and limits their connections
//	callers.go         keeps the machine's other users away
//	handlers.go        the sidecar's own routes, such as /state, /events and /readyz; error responses
//	metrics.go         the metrics
//	log.go             omits empty attributes from the log
//	memory_linux.go, memory_other.go
//	                   ReleaseMemory
//
// The application's run:
//
//	detector.go        starts the configured detector of package presence
//	apprun.go          one run of the application, and its session
//	sessions.go        distinguishes the sidecar's sessions from the application's own
//	drain.go           ends a run whose application may still work
//	draintickets.go    counts granted tickets as holds during a drain
//	grace.go           frees the holds of an application that is gone, after the grace
//
// Claims: configured locks and elections:
//
//	claim.go           acquires a claim, holds it, and acquires it again
//	stepdown.go        gives a claim up once the application no longer relies on it
//	survivors.go       confirms no claim to a worker of an earlier run
//	restart.go         reports the loss of claims that the sidecar held before its restart
//	lockdelay.go       checks that the members accept a claim's lock-delay
//	hook.go            runs the on-gain and on-loss hooks
//	guard.go           WithGuard, which runs hooks under a guard process
//	processgroup_unix.go, processgroup_windows.go
//	                   the process group of a hook without a guard
//
// Forwarding the application's requests:
//
//	proxy.go           handles a request below /v1, and writes the response
//	routes.go          what each REST route grants or ends, and whether a retry is safe
//	proxyrequest.go    a request, and the defaults that the sidecar adds
//	params.go          reads and changes the fields of a query or a JSON body
//	upstream.go        the SDK client, and the member that it is connected to
//	forward.go         sends a request to the members, and retries it
//	attempt.go         sends and numbers one attempt
//	copies.go          notices two concurrent requests with one request_id
//	releasecallers.go  lets a stop wait for the responses to releases
//
// The holds of those requests:
//
//	grant.go           decides whether a grant may reach the application
//	holds.go           tracks the holds, limits their number, and reports their loss
//	pendinggrant.go    the running requests that may return or end a hold
//	recentholds.go     a bounded set of holds
//	maxhold.go         the field max_hold
//	undo.go            undoes a failed acquire, and repeats a failed release
//	unsettled.go       holds back a response that shows a hold which may still be undone
//	abandoned.go       releases the holds that no caller has got, by the records of package ledger
//
// Events:
//
//	notify.go          publishes events to streams, a file, a webhook and a signal
//	eventqueue.go      the queue of one receiver
//	httpclient.go      calls configured URLs, and checks the files with credentials
