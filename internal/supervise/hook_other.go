//go:build !linux

package supervise

import (
	"context"
	"errors"
)

// Run returns an error: it needs Linux.
func (*Hook) Run(context.Context, string) error { return errors.ErrUnsupported }

// FindDescendants returns a function that does nothing: it needs Linux.
func FindDescendants(int) (kill func()) { return func() {} }
