package replication

import (
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// A TxnResult is the result of a transaction, as far as its proposer knows it.
type TxnResult struct {
	Committed bool  // false with a nil Err: a guard of the transaction did not hold
	Revision  int64 // of the commit, or the current one if a guard did not hold
	Err       error
}

// dropped reports whether Err proves that the transaction is not in the log. After any other error, its
// outcome is unknown.
func (r TxnResult) dropped() bool {
	return errors.Is(r.Err, quorum.ErrDropped) || errors.Is(r.Err, quorum.ErrTooLarge)
}

func (r TxnResult) tooLarge() bool { return errors.Is(r.Err, quorum.ErrTooLarge) }
