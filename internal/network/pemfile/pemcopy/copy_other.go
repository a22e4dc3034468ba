//go:build !linux

package pemcopy

func newMemoryCopy() Copy { return nil }
