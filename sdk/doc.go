// Package sdk is the Go client of Lockkeeper, a distributed lock service.
//
// One [Client] per program is enough, and all goroutines can share it. It is connected to one member (server)
// of the cluster at a time, over a WebSocket connection, the stream. When that member fails, the client
// continues at another one:
//
//	c, err := sdk.Dial(ctx, []string{"http://127.0.0.1:7070"})
//	...
//	defer c.Close(ctx)
//	err = c.Do(ctx, "orders/42", func(ctx context.Context, token sdk.Token) error {
//		for _, parcel := range parcels {
//			if err := ctx.Err(); err != nil {
//				return err // the lock is lost, or the program is stopping
//			}
//			if err := ship(ctx, parcel, token); err != nil {
//				return err
//			}
//		}
//		return nil
//	})
//
// # Steps
//
// Confirm the hold before each step of the work, and finish the step within the grace, by default 5 seconds. To confirm it,
// call [Hold.Err], or Err of the context that [Mutex.Do], [Client.Once] or [Election.Run] passes to your function. If an
// outage, a cancellation, a time limit or Close interrupts the work, its lock stays held for the grace: see [WithGrace].
//
// [RWMutex], [MultiLock] and [Semaphore] have a Do too. To limit the wait for a lock, but not the work, use [WithWait].
//
// To stop, for example at SIGTERM, cancel the context of the lock's call, and call [Client.Close] before the program exits.
// To finish the current step and hand over without the grace, use [Mutex.Lock] instead of Do. Pass [Hold.Context] to the steps,
// check both contexts before each step, and call [Hold.Unlock] with [context.WithoutCancel].
//
// # Guarantees
//
//   - At most one client in the cluster holds the [Mutex] with a given name.
//   - Lock returns a [Hold]. Its fencing [Token] is greater than those of all earlier holds of that name.
//   - Waiters are served in the order of their arrival.
//   - A hold lasts until Unlock, or until its [Session] ends. A session is the client's lease at the service.
//     It survives reconnects and failed members.
//   - The context of a hold ends before the service grants the lock to another client. If the process was paused
//     or the machine suspended, the context's Err reports the loss at once afterwards; see [Hold.Context].
//   - Exception: if another client takes the lock away, for example with [Client.ForceRelease], the old holder
//     learns of it a moment later. Until then, two clients may work under the lock.
//   - A loss is final. The client never acquires a lost lock again by itself.
//
// # Limits
//
// A program can be paused between its last check of the hold and its next action. Side effects are
// exclusive only if the resource rejects tokens that are lower than the highest it has seen. Send the
// Token with each request to the resource, or check it with a [Fence] first. Package fence helps with
// HTTP services, SQL databases and object stores.
//
// # Errors
//
// Use [errors.Is] to compare errors with the sentinels of this package, such as [ErrHeld] and [ErrLost].
// [HeldError], [LostError], [StaleTokenError] and [InputError] contain details.
//
// A request with more than 4,096 names, or more than 1,024 labels or pairs of metadata, fails with an InputError. If the
// members reject the credentials at a reconnect, all calls except releases return [ErrUnauthenticated].
//
// # Repeated requests
//
// The client repeats a request if the connection breaks, or if a member answers "uncertain", "unavailable", "shutting_down"
// or "too_many_requests". It stops when the call's context or session ends; see also [WithRequestTimeout]. It repeats the
// release of its own hold also after "internal", and in the background after "not_permitted".
//
// Acquires and releases take effect only once. Other changes can take effect twice: [Data.Put] and [Data.Delete] without
// [IfVersion], [Semaphore.SetLimit], [Barrier.Set] and [Barrier.Remove]. For example, if the response to a Put is lost, the
// retry can overwrite a value that another program has written in between.
package sdk

// # Files
//
// This map is for contributors. It follows the package clause, so the public documentation does not show it. An acquire passes
// through its recipe (such as mutex.go), wait.go, acquire.go, call.go and flow.go to stream.go. Its answer returns through
// receive.go and grant.go.
//
// The client and its settings:
//
//	client.go             Client, Dial and Close
//	options.go            the client's options and defaults
//	environment.go        FromEnv, and the environment variables
//	endpoint.go           parses the members' addresses
//	credentials.go        CAs, certificates and secrets; handles their rejection
//	prefix.go             WithPrefix, which it adds to names
//
// Recipes:
//
//	mutex.go              Mutex: Lock, TryLock, Enqueue and Do
//	rwmutex.go            RWMutex and Downgrade
//	multilock.go          MultiLock and MultiHold
//	semaphore.go          Semaphore, its limit and its errors
//	locker.go             a lock as a sync.Locker
//	election.go           Election: campaigns, and Run
//	term.go               a leader's Term: Proclaim, Resign and hand-overs
//	barrier.go, doublebarrier.go
//	                      Barrier and DoubleBarrier
//	data.go               values, and writes that a token or a version guards
//	fence.go              the fences that members store
//	forcerelease.go       ForceRelease of another client's hold
//	queue.go              reads a lock's holders and waiters
//	deadlock.go           WithDeadlock, and reads of cycles and blockers
//
// Scheduled jobs:
//
//	once.go               Client.Once, its options, and the gap between two runs
//	onceskip.go           skips a call that comes too soon, without the lock or under it
//	leaderclock.go        estimates the leader's time, so that a job need not ask for it
//	oncerun.go            StartRun and LastRun: the record of a run
//	onceend.go            Finish: records the end of a run
//	oncefailedstart.go    records a job that could not start
//
// Acquiring:
//
//	lockoptions.go        the options of a lock, and the recipes that accept each
//	wait.go               WithWait, which limits a wait
//	acquire.go            sends an acquire in a session, and returns its hold or ticket
//	place.go              the steps of an acquire that waits: enqueue, then await
//	ticket.go             Ticket: Wait and Leave
//	overflow.go           keeps the waits for which a member has no room
//	reentrant.go          counts the Lock calls of a reentrant lock
//	keptholds.go          makes an acquire wait for its owner's hold that is in its grace
//	grant.go              turns a member's grant into a Hold
//	cleanup.go            releases whatever a failed or abandoned acquire may have got
//
// Holding and releasing:
//
//	hold.go               Hold, Token and State; Unlock and Release
//	lifetime.go           the context and the Lost channel of a hold or a session
//	block.go              runs the function of a Do, and releases afterwards
//	grace.go              WithGrace and its default: keeps a lock after its work was interrupted
//	holdwatch.go          the goroutine behind WithMaxHold, WithProgress and OnState
//	sessionalarm.go       wakes those goroutines while a renewal is overdue
//	confirm.go            asks whether holds still exist, with keepalives and after a reconnect
//	loss.go               ends a hold that a member reports as lost
//	release.go            sends the release of Unlock, and records its result
//	backgroundrelease.go  releases without a waiting caller, and orders later calls behind them
//
// Sessions:
//
//	session.go            Session, its options, and the default session
//	attach.go             opens a session, attaches it to a new stream, and extends its deadline
//	keepalive.go          the timer loop: sends keepalives, expires sessions, and detects pauses
//	patience.go           the interval of keepalives, and the time after which an answer is overdue
//	ttlmax.go             WithTTLMax, which raises the TTL after a late renewal
//	sessionclose.go       closes a session, and cleans up after a lost one
//	sessionorphan.go      Session.Orphan, which leaves a session to expire
//
// Events:
//
//	events.go             Subscription: the events of locks
//	observation.go        Observation: the leader of an election
//	subscriptionbase.go   starts both, and resumes them after a reconnect
//
// Requests:
//
//	call.go               a request from its submission to its result: ids, timeouts, cancellation
//	requestkinds.go       how the client treats each kind of request
//	wirelimits.go         rejects lists and maps that are too long for a member
//	flow.go               limits the requests in flight, and lets urgent ones pass
//	receive.go            dispatches a member's frames, and decides whether and when to retry
//
// The connection:
//
//	connect.go            the reconnect loop, its backoff, and the handshake
//	dialround.go          the order and the timeouts in which the client tries endpoints
//	slowmember.go         looks for another member while an answer is overdue
//	onecluster.go         makes the first connection, and rejects a member of another cluster
//	stream.go             queues frames, and writes them as messages
//	transport.go          the WebSocket
//
// Errors:
//
//	errors.go             the sentinels, and the common error types with their texts
//	errorcodes.go         converts a member's error codes to errors
//	unreachable.go        explains why no member could be reached
//
// For the sidecar:
//
//	adopt.go              watches a hold that was acquired over REST; Hold.Orphan
//	forward.go            carries REST requests over the stream
