// Package adoption passes the revision of a new grant from the sidecar to the SDK's Adopt, which then need not ask the
// leader. The SDK has no option for that, because only a caller that sees all releases of its session can use it safely.
// See docs/adr/0051.
package adoption

import "context"

type revisionKey struct{}

// WithRevision returns a context in which Adopt accepts a member's own tree, if that has reached the revision. The caller must
// know that the session has not released the hold. The revision 0 makes Adopt ask the leader.
func WithRevision(ctx context.Context, revision int64) context.Context {
	return context.WithValue(ctx, revisionKey{}, revision)
}

// Revision returns the revision of [WithRevision], or 0.
func Revision(ctx context.Context) int64 {
	revision, _ := ctx.Value(revisionKey{}).(int64)
	return revision
}
