package lock

import (
	"context"
	"math"

	"github.com/lockkeeper/lockkeeper/internal/store"
)

// A History has the last events of one name, which can be that of a lock, an election or a semaphore.
type History struct {
	Name     string
	Events   []Event // newest first
	Complete bool    // true if Events has as many as the caller asked for, or no older events can be missing
	Revision int64
}

// eventsPerTurn limits how many events History examines each time it locks l.mu. The apply loop waits meanwhile.
const eventsPerTurn = 1000

// History returns the last events of a name, at most limit of them. A member keeps the newest [Config].EventsKept events
// of all names together.
func (l *Locker) History(ctx context.Context, name string, limit int, fresh store.Read) (History, error) {
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return History{}, err
	}
	h := History{Name: name, Revision: l.store.Revision()}
	var found []loggedEvent
	log, next := &l.events, uint64(math.MaxUint64) // next: all events from this number on have been examined
	for examined := eventsPerTurn; examined == eventsPerTurn; {
		examined = 0
		l.mu.Lock()
		next = min(next, log.published)
		for ; next > log.start && len(found) < limit && examined < eventsPerTurn; examined++ {
			next--
			if e := log.at(next); e.Name == name {
				found = append(found, *e)
			}
		}
		h.Complete = len(found) == limit || !log.incomplete
		l.mu.Unlock()
	}
	for i := range found {
		h.Events = append(h.Events, found[i].decode())
	}
	return h, nil
}
