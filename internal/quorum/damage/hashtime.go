package damage

import "time"

const (
	slowHashRate = 10 << 20 // bytes per second that a member with busy cores still hashes

	// A comparison needs two rounds to ask all members. In each, two groups hash in turn, and the member that asks.
	hashesInTurn = 2 * 3
)

// HashTime returns how long a member may take to hash a database with so many bytes in use.
func HashTime(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / slowHashRate * float64(time.Second))
}

// ComparisonTime returns how long all hashes may take with which a member compares such a database with the others'.
func ComparisonTime(bytes int64) time.Duration { return hashesInTurn * HashTime(bytes) }
