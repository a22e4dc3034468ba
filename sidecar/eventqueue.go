package sidecar

import (
	"context"
	"slices"
	"sync"
)

// An eventQueue has the events that one receiver has not handled yet. It grows on demand, up to its limit.
type eventQueue struct {
	limit int
	ready chan struct{} // has a value after a push

	open  context.Context // ends when no more events will come
	close context.CancelFunc

	mu     sync.Mutex
	events []Event
}

func newEventQueue(limit int) *eventQueue {
	q := &eventQueue{limit: limit, ready: make(chan struct{}, 1)}
	q.open, q.close = context.WithCancel(context.Background())
	return q
}

// push adds an event. It returns false if the queue is full.
func (q *eventQueue) push(e Event) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.events) >= q.limit {
		return false
	}
	q.events = append(q.events, e)
	q.wake()
	return true
}

// pushOrDrop adds an event. If the queue was full, it removes and returns the oldest of the least important events.
func (q *eventQueue) pushOrDrop(e Event) (dropped Event, full bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.events = append(q.events, e)
	q.wake()
	if len(q.events) <= q.limit {
		return Event{}, false
	}
	i := slices.IndexFunc(q.events, func(e Event) bool { return e.Event == Jeopardy || e.Event == Held })
	if i < 0 {
		i = max(0, slices.IndexFunc(q.events, func(e Event) bool { return e.Event != Lost }))
	}
	dropped = q.events[i]
	q.events = slices.Delete(q.events, i, i+1)
	return dropped, true
}

func (q *eventQueue) wake() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// next returns the oldest event, and waits if there is none. ok is false only if the queue is empty, and it is closed or ctx
// has ended. Only one goroutine may call it.
func (q *eventQueue) next(ctx context.Context) (e Event, ok bool) {
	for {
		if e, ok := q.pop(); ok {
			return e, true
		}
		select {
		case <-q.ready:
		case <-q.open.Done():
			return q.pop()
		case <-ctx.Done():
			return q.pop()
		}
	}
}

func (q *eventQueue) pop() (e Event, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.events) == 0 {
		q.events = nil // frees the memory of a burst
		return Event{}, false
	}
	e, q.events = q.events[0], q.events[1:]
	return e, true
}
