package httpapi

import (
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
)

// errWaitEnded answers a wait that Disconnect has ended. It has the code of a shutdown, because the same rules apply: a
// waiter keeps its place if its client repeats the request at another member.
var errWaitEnded = fmt.Errorf("%w, and has ended the wait; repeat the request at another member", health.ErrStalled)

// A waitScope ends a set of waits and event streams.
type waitScope struct {
	ctx    context.Context
	cancel context.CancelFunc
}

func newWaitScope(parent context.Context) *waitScope {
	ctx, cancel := context.WithCancel(parent)
	return &waitScope{ctx, cancel}
}

// Disconnect ends the current waits, event streams and WebSocket streams, so that their clients continue at another member.
// It does not wait for them, and the API continues to serve.
func (a *API) Disconnect() {
	a.waits.Swap(newWaitScope(a.shutdown)).cancel()
	a.DisconnectStreams()
}

// DisconnectStreams is Disconnect for WebSocket streams alone, whose clients repeat their requests by themselves.
func (a *API) DisconnectStreams() { a.streamServer.Abort() }
