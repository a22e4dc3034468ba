package znode

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// minSequenceDigits is the smallest number of digits in a printed sequence number.
const minSequenceDigits = 10

// queueInfixes are the texts before the sequence number in the names of queue entries, the znodes of a lock's
// holders and waiters. They cover all client libraries that share locks with Lockkeeper.
var queueInfixes = [...]struct {
	text   string
	shared bool
}{{"lock-", false}, {"latch-", false}, {"__lock__", false}, {"__rlock__", true}, {"__READ__", true}, {"__WRIT__", false}}

// protectedPrefix begins the names that contain an id, by which the creator of a znode can find it
// again.
const protectedPrefix = "_c_"

// QueueSequence returns the sequence number in the name of a queue entry. It returns false for other names.
// The number ends the name and has at least ten digits, after a minus sign if it is negative. Before it is
// "lock-", "latch-", "__lock__", "__rlock__", "__READ__" or "__WRIT__". A number that does not fit becomes
// the largest or smallest int64. Aliases are not queue entries; see the field KazooAlias of [Op]. A znode
// with the name of a queue entry may still not be one: [Node.InQueue] also checks its kind.
func QueueSequence(name string) (seq int64, ok bool) {
	if key := queueKeyOf(name); key.inQueue {
		return key.seq, true
	}
	return 0, false
}

// IsQueueName reports whether a name is that of a queue entry or of an alias.
func IsQueueName(name string) bool { return queueKeyOf(name).queueName }

// Shared reports whether a name is that of a shared queue entry: a reader, whose sequence number follows
// "__READ__" or "__rlock__".
func Shared(name string) bool { return queueKeyOf(name).shared }

// A queueKey is the position of a znode among its siblings. queueKeyOf derives it from the name.
// applyKind then adapts it to the znode's kind, which must happen before the znode is added to its
// parent.
type queueKey struct {
	seq         int64 // math.MaxInt64 if the name has no number
	inQueue     bool  // is a queue entry; stays set after the znode is deleted
	shared      bool  // has the name of a reader; has no meaning unless inQueue is set
	queueName   bool  // has the name of a queue entry or an alias
	participant bool  // counts in [Node.NumParticipants]
	native      bool  // is a queue entry of a Lockkeeper client; see isNative
}

// applyKind adapts the key to the znode's kind. Lock names are paths, so the parent of other locks may have the
// name of a queue entry: "job/lock-0000000001". Only these znodes with such a name are entries:
//   - ephemeral znodes
//   - TTL znodes named like Curator's lock entries (see isMainName): expired holders in their lock-delay
//   - persistent znodes with a name in kazoo's format: its acquire(ephemeral=False) creates them
func (k *queueKey) applyKind(name string, kind Kind) {
	k.participant = kind == Ephemeral && !k.queueName && name != readyName
	if !k.inQueue || kind == Ephemeral {
		return
	}
	k.inQueue = kind == TTL && isMainName(name) || kind == Persistent && IsPersistentEntryName(name)
}

// IsPersistentEntryName reports whether a persistent znode with this name is a queue entry: the name has the format of
// kazoo's locks.
func IsPersistentEntryName(name string) bool {
	head, digits := cutSequence(name)
	if digits == "" {
		return false
	}
	head = strings.TrimSuffix(head, "-")
	id, ok := strings.CutSuffix(head, "__lock__")
	if !ok {
		id, ok = strings.CutSuffix(head, "__rlock__")
	}
	return ok && len(id) == hexIDLength && strings.Trim(id, "0123456789abcdef") == ""
}

// compare orders two siblings by their sequence numbers. If these are equal, the shared entry comes last: an
// [OpDowngrade] creates a reader with the writer's number before it deletes the writer. Then the paths
// decide. Their order is that of the names, because the parents are the same.
func (k *queueKey) compare(b *queueKey, path, other string) int {
	switch {
	case k.seq != b.seq:
		return cmp.Compare(k.seq, b.seq)
	case k.shared != b.shared:
		if b.shared {
			return -1
		}
		return 1
	}
	return strings.Compare(path, other)
}

func queueKeyOf(name string) queueKey {
	head, digits := cutSequence(name)
	if digits == "" {
		return queueKey{seq: math.MaxInt64}
	}
	if shared, ok := matchQueueInfix(head); ok {
		key := queueKey{seq: parseSequence(digits), inQueue: !isAliasName(head), queueName: true}
		key.shared = shared && key.inQueue
		return key
	}
	if bare, minus := strings.CutSuffix(head, "-"); minus {
		if shared, ok := matchQueueInfix(bare); ok {
			return queueKey{seq: parseSequence("-" + digits), inQueue: true, shared: shared, queueName: true}
		}
	}
	return queueKey{seq: parseSequence(digits)}
}

// cutSequence splits a name before its sequence number. If there is none, digits is empty.
func cutSequence(name string) (head, digits string) {
	i := len(name)
	for i > 0 && '0' <= name[i-1] && name[i-1] <= '9' {
		i--
	}
	if len(name)-i < minSequenceDigits {
		return name, ""
	}
	return name[:i], name[i:]
}

// cutProtected returns the text between "_c_" and the sequence number of a name. It returns false if the name
// lacks one of them.
func cutProtected(name string) (middle string, ok bool) {
	head, digits := cutSequence(name)
	middle, ok = strings.CutPrefix(head, protectedPrefix)
	return middle, ok && digits != ""
}

// matchQueueInfix reports whether a name without its number is that of a queue entry, and whether that
// is a reader.
func matchQueueInfix(head string) (shared, ok bool) {
	for i := range queueInfixes {
		if strings.HasSuffix(head, queueInfixes[i].text) {
			return queueInfixes[i].shared, true
		}
	}
	return false, false
}

// IsRecipeName reports whether a name looks like one that clients give to queue entries, aliases or permits.
// That includes every name that begins with "_c_".
func IsRecipeName(name string) bool {
	if strings.HasPrefix(name, protectedPrefix) {
		return true
	}
	head, digits := cutSequence(name)
	if digits == "" {
		return false
	}
	_, headMatches := matchQueueInfix(head)
	_, bareMatches := matchQueueInfix(strings.TrimSuffix(head, "-")) // without the minus sign of a negative number
	return headMatches || bareMatches || strings.HasSuffix(head, strings.TrimPrefix(leaseInfix, "-"))
}

// parseSequence parses a sequence number. One that does not fit becomes the largest or smallest int64.
func parseSequence(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

// appendSequence appends a sequence number to the path of a sequential create.
func appendSequence(path string, seq int64) string {
	var buf [96]byte
	b := append(buf[:0], path...)
	for limit := int64(1_000_000_000); limit > 1 && seq < limit; limit /= 10 {
		b = append(b, '0')
	}
	return string(strconv.AppendInt(b, seq, 10))
}
