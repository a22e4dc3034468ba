//go:build !unix

package quorum

// ChownLike does nothing: this system has no Unix owners.
func ChownLike(_, _ string) error { return nil }
