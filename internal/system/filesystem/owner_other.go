//go:build !unix

package filesystem

// ChownLike does nothing: this system has no Unix owners.
func ChownLike(_, _ string) error { return nil }
