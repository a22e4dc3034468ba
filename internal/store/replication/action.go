package replication

import (
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// An ActionKind says what the caller of a [Writer] must do.
type ActionKind uint8

// The kinds of actions.
const (
	Propose        ActionKind = iota + 1 // commit Txn and report the result to [Writer.TxnDone]
	CancelTxn                            // stop waiting for the transaction TxnID
	StartReadIndex                       // request a read index and report the result to [Writer.ReadIndexDone]
	Send                                 // send Message over Stream
	EndStream                            // end Stream
	WakeUp                               // call [Writer.Tick] after BatchDelay
	Serving                              // for logs and metrics: this member now serves as leader
	reject                               // simulation only: a rejection that bypasses the log
	reportClosed                         // simulation only: report a session as expired before its close is committed
)

// An Action is work that a [Writer] requests from its caller.
type Action struct {
	Kind     ActionKind
	TxnID    uint64
	Txn      quorum.Txn
	Requests int  // number of requests in Txn, for metrics
	Takeover bool // Txn is a takeover: it begins a new epoch
	Batch    bool // Txn commits a batch of changes
	ReadID   uint64
	Stream   StreamID
	Message  record.Message
	Epoch    uint64          // for Serving
	outcome  znode.Outcome   // for reject
	session  znode.SessionID // for reportClosed
}

func (w *Writer) emit(a Action) { w.actions = append(w.actions, a) }

// TakeActions removes and returns the pending actions. The writer reuses the memory of spare.
func (w *Writer) TakeActions(spare []Action) []Action {
	a := w.actions
	w.actions = spare[:0]
	return a
}
