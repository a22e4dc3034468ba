package wire

// The codes of Error frames. docs/reference/http-api-reference.md describes them, except the last group, which only streams have. The
// meaning of a code never changes. New versions add codes. If a request fails with an unknown code and RetryMS is
// above 0, the same request may succeed after that time.
const (
	CodeBadRequest      = "bad_request"
	CodeLockHeld        = "lock_held"
	CodeHoldLost        = "hold_lost"
	CodeSessionLost     = "session_lost"
	CodeNotHeld         = "not_held"
	CodeStaleToken      = "stale_token"
	CodeNoTicket        = "no_ticket"
	CodeTooManyEntries  = "too_many_entries"
	CodeRequestEnded    = "request_ended"
	CodeTooManyWaiters  = "too_many_waiters"
	CodeTooManySessions = "too_many_sessions"
	CodeTooManyRequests = "too_many_requests"
	CodeTooManyWaits    = "too_many_waits"
	CodeTooManyStreams  = "too_many_streams" // too many subscriptions, of this stream or at this member
	CodeUncertain       = "uncertain"        // the request may have been done
	CodeUnavailable     = "unavailable"
	CodeShuttingDown    = "shutting_down"
	CodeStorageFull     = "storage_full"
	CodeQuotaExceeded   = "quota_exceeded"
	CodeSessionMoved    = "session_moved" // the session is not attached to this stream
	CodeNotPermitted    = "not_permitted"
	CodeNotALock        = "not_a_lock"
	CodeBodyTooLarge    = "body_too_large"
	CodeInternal        = "internal"
	CodeNoPermits       = "no_permits"
	CodeNoLimit         = "no_limit"
	CodeLimitDiffers    = "limit_differs"
	CodeTooManyPermits  = "too_many_permits"
	CodeDeadlock        = "deadlock" // the wait would close the cycle in Links

	CodeBarrierClosed       = "barrier_closed"
	CodeBarrierCount        = "barrier_count"
	CodeNotABarrier         = "not_a_barrier"
	CodeTooManyParticipants = "too_many_participants"
	CodeNotHolder           = "not_holder"
	CodeBadVersion          = "bad_version"
	CodeNoValue             = "no_value"
	CodeNotAValue           = "not_a_value"
	CodeNoCandidate         = "no_candidate" // no candidate of the election has the request's token

	CodeCancelled     = "cancelled"      // the client sent a Cancel
	CodeEventsGone    = "events_gone"    // the member no longer has the events that follow the request's After
	CodeTooSlow       = "too_slow"       // the client did not read a subscription fast enough
	CodeUnknownKind   = "unknown_kind"   // the member does not know or serve this kind of request
	CodeHelloRequired = "hello_required" // a request before Hello, or a second Hello
)

// Codes has all codes of Error frames.
var Codes = [...]string{
	CodeBadRequest, CodeLockHeld, CodeHoldLost, CodeSessionLost, CodeNotHeld, CodeStaleToken,
	CodeNoTicket, CodeTooManyEntries, CodeRequestEnded, CodeTooManyWaiters, CodeTooManySessions, CodeTooManyRequests,
	CodeTooManyWaits, CodeTooManyStreams, CodeUncertain, CodeUnavailable, CodeShuttingDown,
	CodeStorageFull, CodeQuotaExceeded, CodeSessionMoved, CodeNotPermitted, CodeNotALock,
	CodeBodyTooLarge, CodeInternal, CodeNoPermits, CodeNoLimit, CodeLimitDiffers, CodeTooManyPermits,
	CodeDeadlock, CodeBarrierClosed, CodeBarrierCount, CodeNotABarrier, CodeTooManyParticipants,
	CodeNotHolder, CodeBadVersion, CodeNoValue, CodeNotAValue, CodeNoCandidate, CodeCancelled,
	CodeEventsGone, CodeTooSlow, CodeUnknownKind, CodeHelloRequired,
}

// The status codes with which a member closes a stream. Those below 4000 are WebSocket's own.
const (
	CloseGoingAway  = 1001 // the member has sent a Going frame, and the stream has no work left
	CloseMalformed  = 1002 // a message is not a batch, or a request's id is 0 or in use
	CloseNotBinary  = 1003 // the client sent a text message
	CloseRefused    = 1008 // Hello did not arrive in time, or the subprotocol is wrong
	CloseTooLarge   = 1009 // a message is larger than MaxFrame
	CloseRebuilt    = 1012 // the member missed a part of the log, or too many holds were lost at once: reconnect and attach the sessions
	CloseSilent     = 4000 // the client sent nothing for too long
	CloseSlowReader = 4001 // the client read too slowly
)

// CloseCodes has the status codes with which streams usually end. 1000 is a client's own close, and 1006 a
// broken connection.
var CloseCodes = [...]int{
	1000, CloseGoingAway, CloseMalformed, CloseNotBinary, 1006, CloseRefused, CloseTooLarge, CloseRebuilt, CloseSilent, CloseSlowReader,
}
