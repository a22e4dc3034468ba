// Package expiry lets the commands make the SDK leave a lost session with a lock-delay to its expiry. The SDK has no option for
// that: a program's Unlock shows that its work has stopped, but a command's does not. See docs/adr/0057.
package expiry

import "context"

type requiredKey struct{}

// Require returns a context for Dial. That client never closes a session that it has lost with a hold that has a lock-delay.
func Require(ctx context.Context) context.Context {
	return context.WithValue(ctx, requiredKey{}, true)
}

// IsRequired reports whether ctx derives from a result of [Require].
func IsRequired(ctx context.Context) bool { return ctx.Value(requiredKey{}) != nil }
