//go:build !linux

package heap

func dropPages([]byte) {}
