package znode

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A semaphore is a znode with the children of Curator's InterProcessSemaphoreV2 and SharedCount. Each znode
// in "leases" is one permit in use. The znodes in "locks" are the queue. A Curator client first in the queue creates
// its own znode in "leases", and leaves the queue when "leases" has no more znodes than the limit. A
// Lockkeeper client waits until the leader grants the number of permits in its znode's name. The data of
// "limit" is the semaphore's number of permits.
const (
	locksName  = "locks"
	leasesName = "leases"
	limitName  = "limit"

	leaseInfix    = "-lease-"
	waiterInfix   = "-lock-"
	permitsPrefix = "-p"
	permitsDigits = 10 // of the largest int32
)

// maxGrantBytes limits the approximate size of one grant in the log: for each permit, twice the semaphore's path
// and permitBytes. A grant must fit into a transaction, together with the rest of its batch.
const (
	maxGrantBytes = 4 << 20
	permitBytes   = 400
)

// A SemaphoreOp has the arguments of [OpAcquirePermits] and [OpSetPermits].
type SemaphoreOp struct {
	Count int32 // permits to acquire
	Limit int32 // the semaphore's number of permits. OpAcquirePermits stores it, or requires it to equal the stored limit; 0: use the stored limit
	Try   bool  // fail with ErrNoPermits instead of waiting
}

// semaphorePaths has the paths of a semaphore's children. As in Curator, locks is the parent of the waiters, and
// leases is the parent of the permits in use.
type semaphorePaths struct{ locks, leases, limit string }

func pathsOfSemaphore(path string) semaphorePaths {
	return semaphorePaths{Join(path, locksName), Join(path, leasesName), Join(path, limitName)}
}

// SemaphoreLocks returns the path of the parent of a semaphore's waiters.
func SemaphoreLocks(path string) string { return Join(path, locksName) }

// SemaphoreLeases returns the path of the parent of a semaphore's permits in use.
func SemaphoreLeases(path string) string { return Join(path, leasesName) }

// SemaphoreLimit returns the path of the znode with a semaphore's limit.
func SemaphoreLimit(path string) string { return Join(path, limitName) }

// SemaphoreOf returns the semaphore that a znode called locks, leases or limit would belong to. It
// returns false for other paths.
func SemaphoreOf(path string) (semaphore string, ok bool) {
	dir, name := Split(path)
	switch name {
	case locksName, leasesName, limitName:
		return dir, dir != rootPath
	}
	return "", false
}

// PermitAcquireID returns the id of the acquire that has created a permit in use, from the permit's name:
// "_c_<id>-lease-<number>".
func PermitAcquireID(name string) (id string, ok bool) {
	middle, ok := cutProtected(name)
	if !ok {
		return "", false
	}
	id, ok = strings.CutSuffix(middle, leaseInfix)
	return id, ok && len(id) == idLength
}

// ParsePermitWaiter returns the id and the permits in the name of a waiter to which the leader grants
// permits: "_c_<id>-p<permits>-lock-<number>".
func ParsePermitWaiter(name string) (id string, permits int32, ok bool) {
	head, ok := cutProtected(name)
	if !ok {
		return "", 0, false
	}
	if head, ok = strings.CutSuffix(head, waiterInfix); !ok || len(head) < idLength+len(permitsPrefix)+1 {
		return "", 0, false
	}
	id = head[:idLength]
	number, ok := strings.CutPrefix(head[idLength:], permitsPrefix)
	if !ok || number[0] < '1' || number[0] > '9' || len(number) > permitsDigits {
		return "", 0, false
	}
	n, err := strconv.ParseInt(number, 10, 32)
	return id, int32(n), err == nil
}

func waiterStem(locks, id string, permits int32) string {
	return Join(locks, protectedPrefix+id+permitsPrefix+strconv.Itoa(int(permits))+waiterInfix)
}

func leaseStem(leases, id string) string { return Join(leases, protectedPrefix+id+leaseInfix) }

// ParseLimit parses the data of a semaphore's limit: four bytes, big-endian, as Curator's SharedCount
// writes them. It returns 0 for negative numbers and other data.
func ParseLimit(data []byte) int32 {
	if len(data) != 4 {
		return 0
	}
	return max(0, int32(binary.BigEndian.Uint32(data)))
}

func formatLimit(limit int32) []byte { return binary.BigEndian.AppendUint32(nil, uint32(limit)) }

// PermitQueues returns the semaphores that have waiters to which the leader grants permits, in the
// order of their paths.
func (t *Tree) PermitQueues() []string {
	return slices.Sorted(maps.Keys(t.permitQueues))
}

// countPermitWaiter updates permitQueues after a znode was added to its parent (sign 1) or removed
// (sign -1).
func (t *Tree) countPermitWaiter(parent, n *Node, sign int) {
	if !n.inQueue || !strings.HasSuffix(parent.path, "/"+locksName) {
		return
	}
	if _, _, ok := ParsePermitWaiter(n.Name()); !ok {
		return
	}
	path, _ := Split(parent.path)
	if t.permitQueues[path] += sign; t.permitQueues[path] == 0 {
		delete(t.permitQueues, path)
	}
}
