package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// ErrGap means that a [Watch] has missed revisions and cannot continue, because they were compacted
// or its stream broke. The caller must read the state again with [Member.History].
var ErrGap = errors.New("revisions are missing from the watch")

// A Revision contains the changes of one transaction: at least one, in the order in which they were
// made.
type Revision struct {
	Number int64
	Events []Event
}

// An Event is the change of one key.
type Event struct {
	Key    string
	Value  []byte // must not be modified; nil for a deletion
	Delete bool
}

// A Watch follows all keys, one revision at a time. Only one goroutine may call NextBatch.
// Any goroutine may call Close. For a slow reader, etcd buffers a limited number of responses
// (mvcc.ChanBufLen) and then reads the missing revisions from its database.
//
// NextBatch reads etcd's channel itself. A goroutine in between would delay the answer to
// every write, because package store answers a write only after the Watch has returned it.
type Watch struct {
	stream mvcc.WatchStream
	ctx    context.Context // lifetime of the watch; its cause is the reason for the end
	cancel context.CancelCauseFunc
	closed chan struct{} // closed after the stream is closed

	member   *Member
	database backend.Backend // of the member, when the watch began

	// Used only by the reader:
	last     int64      // newest revision read
	skip     int64      // revisions up to this one are not returned
	buffered []Revision // read but not returned yet
}

// Watch follows all keys from revision from; 0 means the next revision. The watch returns all revisions
// in order and complete, each possibly just before [Member.Revision] reaches it. It ends when ctx ends, when it is
// closed, when the member stops, or with ErrGap.
func (m *Member) Watch(ctx context.Context, from int64) (*Watch, error) {
	if err := m.beginCall(); err != nil {
		return nil, err
	}
	w := &Watch{stream: m.server.Watchable().NewWatchStream(), closed: make(chan struct{}), last: from - 1}
	w.member, w.database = m, m.server.Backend()
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	stop := context.AfterFunc(m.ctx, func() { w.cancel(ErrClosed) })
	if _, err := w.stream.Watch(w.ctx, 0, []byte{0}, []byte{}, from); err != nil { // all keys
		stop()
		w.cancel(err)
		w.stream.Close()
		m.endCall()
		return nil, fmt.Errorf("watch from %d: %w", from, err)
	}
	go func() { // Watch.Close and Member.Close wait for it
		defer m.endCall()
		defer close(w.closed)
		defer w.stream.Close()
		defer stop()
		select {
		case <-m.exit.done:
			w.cancel(cmp.Or(m.Err(), ErrClosed))
		case <-w.ctx.Done():
		}
	}()
	return w, nil
}

// NextBatch waits for the next revision, and returns it with all others that have already arrived.
// It may reuse the memory of spare, such as the result of the last call; spare may be nil.
//
// If the error is the cause of ctx, the caller may try again. All other errors are final: ErrGap, the cause of the
// watch's own context, [ErrClosed], or the error of [Member.Err] if the member stopped by itself.
func (w *Watch) NextBatch(ctx context.Context, spare []Revision) ([]Revision, error) {
	if buffered := w.buffered; len(buffered) > 0 {
		w.buffered = nil
		return buffered, nil
	}
	clear(spare)
	list := spare[:0]
	for len(list) == 0 {
		select {
		case resp, ok := <-w.stream.Chan():
			var err error
			if list, err = w.appendRevisions(list, resp, ok); err != nil {
				return nil, err
			}
		case <-w.ctx.Done():
			return nil, context.Cause(w.ctx)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	for range mvcc.ChanBufLen() { // a limit, because new revisions may keep arriving
		select {
		case resp, ok := <-w.stream.Chan():
			var err error
			if list, err = w.appendRevisions(list, resp, ok); err != nil {
				return nil, err
			}
		default:
			return list, nil
		}
	}
	return list, nil
}

// DatabaseReplaced reports whether the member has replaced its database with the leader's since the watch began. The
// watch continues in the new database, unless that has compacted the next revision.
func (w *Watch) DatabaseReplaced() bool { return w.member.server.Backend() != w.database }

// Close ends the watch and waits until its resources are free.
func (w *Watch) Close() {
	w.cancel(ErrClosed)
	<-w.closed
}

// appendRevisions appends the revisions of a response to list. Its errors are final.
func (w *Watch) appendRevisions(list []Revision, resp mvcc.WatchResponse, ok bool) ([]Revision, error) {
	if !ok { // the stream is closed
		return nil, context.Cause(w.ctx)
	}
	if resp.CompactRevision != 0 {
		w.cancel(fmt.Errorf("%w: compacted up to %d", ErrGap, resp.CompactRevision))
		return nil, context.Cause(w.ctx)
	}
	events := make([]Event, len(resp.Events))
	for i, e := range resp.Events {
		events[i] = Event{Key: string(e.Kv.Key), Delete: true}
		if e.Type != mvccpb.Event_DELETE {
			events[i] = Event{Key: events[i].Key, Value: e.Kv.Value}
		}
	}
	for start := 0; start < len(events); {
		number, stop := resp.Events[start].Kv.ModRevision, start+1
		for stop < len(events) && resp.Events[stop].Kv.ModRevision == number {
			stop++
		}
		if number <= w.skip {
			start = stop
			continue
		}
		if number <= w.last {
			w.cancel(fmt.Errorf("%w: revision %d came after %d", ErrGap, number, w.last))
			return nil, context.Cause(w.ctx)
		}
		w.last = number
		list = append(list, Revision{Number: number, Events: events[start:stop:stop]})
		start = stop
	}
	return list, nil
}
