package health

import "errors"

// ErrStalled rejects a request that the member could not finish.
var ErrStalled = errors.New("this member makes no progress")
