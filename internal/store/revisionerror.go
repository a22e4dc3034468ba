package store

import (
	"errors"
	"fmt"
)

// ErrRevision matches every [RevisionError].
var ErrRevision = errors.New("this member has not reached the revision")

// A RevisionError reports that a member's tree did not reach a revision in time. The member does not know why: it may be
// slow or cut off, or the cluster may not have that revision.
type RevisionError struct {
	Revision int64 // that the read asked for
	Err      error // that ended the wait; not part of the text, because it blames the quorum
}

func (e *RevisionError) Error() string {
	return fmt.Sprintf("this member has not reached revision %d in time", e.Revision)
}

// Unwrap returns ErrRevision and Err.
func (e *RevisionError) Unwrap() []error { return []error{ErrRevision, e.Err} }
