package lock

import "github.com/lockkeeper/lockkeeper/internal/model/attempt"

// ShortWait is shortWait.
var ShortWait = shortWait

// MayAnswer reports whether an attempt that has reached a state with a ticket's contender may answer from the current tree.
func (l *Locker) MayAnswer(ticket string, state attempt.State) (bool, error) {
	c, err := parseTicket(ticket)
	if err != nil {
		return false, err
	}
	var a acquisition
	a.Parts = []attempt.Part{{Contender: *c}}
	return l.readHolds(&a, state, make([]Hold, 1))
}

// CountInGroup counts a wait, a hold and a loss for the lock at path, as the apply loop does.
func (l *Locker) CountInGroup(path string) {
	g := l.groupOf(path)
	g.observeWait(0)
	g.observeHold(0)
	g.countLost("expired")
}

// BlockSearches takes the turn of the searches for deadlocks, as a long search does, and returns the function that ends it.
func (l *Locker) BlockSearches() (unblock func()) {
	l.searchTurn.Lock()
	return l.searchTurn.Unlock
}
