// Package forcedclose marks the close of a session that its own client has not requested. The session's holds then count as
// lost, as after a forced release. After any other close they count as released, so that a program can close its session
// and release its locks in any order.
package forcedclose

import "context"

// Header, with the value "true", marks a REST request to close a session.
const Header = "Lockkeeper-Force-Close"

// Note marks the operation that closes the session, and the deletions of the session's znodes. Clients get it as the
// reason of the loss. It is in the log, so its text must not change.
const Note = "session closed by another client"

type markKey struct{}

// Mark returns a context in which the close of a session is forced.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, markKey{}, true) }

// IsMarked reports whether ctx is derived from a result of [Mark].
func IsMarked(ctx context.Context) bool { return ctx.Value(markKey{}) != nil }
