//go:build !unix || solaris || aix

package freeport

// reserve does nothing on this system. Two test processes may get the same port.
func reserve(int) (release func(), ok bool) { return func() {}, true }
