// Package stall has the error of a member that makes no progress, for example because its disk does not answer.
package stall

import "errors"

// ErrStalled rejects a request that the member could not finish.
var ErrStalled = errors.New("this member makes no progress")
