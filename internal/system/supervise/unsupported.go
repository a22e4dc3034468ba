//go:build !linux && !darwin

package supervise

import (
	"context"
	"errors"
)

// Portable is false: this system has no guard.
const Portable = false

// Run returns an error: it needs Linux or macOS.
func (*Hook) Run(context.Context, string) error { return errors.ErrUnsupported }

// Serve returns an error: it needs Linux or macOS.
func Serve(int) error { return errors.ErrUnsupported }
