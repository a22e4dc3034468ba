package lease

import "time"

// Each round of keepalives costs a read index, which involves all members. So routine keepalives wait for the store's regular
// round, for up to 100 ms. All others are sent at once.
const (
	minRoutineTTL   = 10 * time.Second       // clients leave a member that has not answered within a sixth of the TTL
	minRoutinePause = 500 * time.Millisecond // a client that renews more often probably waits for each answer
)

// isRoutine reports whether a keepalive that follows the previous one after this pause is on schedule. Clients renew after at
// most a third of the TTL, and report jeopardy after half of it.
func isRoutine(pause, ttl time.Duration) bool {
	return ttl >= minRoutineTTL && pause >= minRoutinePause && pause <= ttl*2/5
}
