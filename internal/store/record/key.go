package record

import (
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Prefix is the prefix of all keys that the store uses in etcd.
const Prefix = "lk/"

// Keys that exist only once.
const (
	IdentityKey = Prefix + "k" // [Identity]: the cluster's id and secret
	EpochKey    = Prefix + "e" // [Epoch]: the last takeover by a leader
	GuardKey    = Prefix + "w" // [Guard]: each batch compares and replaces it, so batches of former leaders fail
	BatchKey    = Prefix + "b" // [Batch]: the changes of the last batch
	MarkerKey   = Prefix + "t" // [Marker]: the last complete checkpoint; not in storage format 1
	ProgressKey = Prefix + "p" // each transaction of a checkpoint compares and replaces it
)

// A Kind is the kind of a key. The zero Kind means that the key does not belong to the store.
type Kind uint8

// Kinds of keys.
const (
	NodeKind         Kind = iota + 1 // [NodeKey]
	CountersKind                     // [CountersKey]
	SessionKind                      // [SessionKey]
	FenceKind                        // [FenceKey]
	IdentityKind                     // [IdentityKey]
	EpochKind                        // [EpochKey]
	GuardKind                        // [GuardKey]
	BatchKind                        // [BatchKey]
	RegistrationKind                 // [RegistrationKey]
	MarkerKind                       // [MarkerKey]
	ProgressKind                     // [ProgressKey]
)

var singleKeys = map[string]Kind{
	IdentityKey: IdentityKind, EpochKey: EpochKind, GuardKey: GuardKind, BatchKey: BatchKind, MarkerKey: MarkerKind,
	ProgressKey: ProgressKind,
}

// The prefixes of the other keys. All have the same length.
const (
	nodePrefix         = Prefix + "n/"
	countersPrefix     = Prefix + "c/"
	sessionPrefix      = Prefix + "s/"
	fencePrefix        = Prefix + "f/"
	registrationPrefix = Prefix + "m/"
)

// NodeKey returns the key of the znode at path. Its value is a [znode.Content].
func NodeKey(path string) string { return nodePrefix + path }

// CountersKey returns the key of the child counters of the znode at path. Its value is a [znode.Counters].
func CountersKey(path string) string { return countersPrefix + path }

// SessionKey returns the key of a session. Its value is a [znode.Session].
func SessionKey(id znode.SessionID) string { return idKey(sessionPrefix, uint64(id)) }

// FenceKey returns the key of a fence. A fence rejects fencing tokens below the highest that it has seen. The
// key's value is that highest token.
func FenceKey(name string) string { return fencePrefix + name }

// RegistrationKey returns the key of a member's [Registration].
func RegistrationKey(member uint64) string { return idKey(registrationPrefix, member) }

// ParseKey returns the kind of a key and the part after its prefix: a path, the name of a fence, or an
// id in hex for [ParseID]. The part is empty for keys that exist only once. ParseKey returns false for
// keys that this package does not create, such as a path without a leading slash, an empty fence name,
// or an id that does not have 16 digits.
func ParseKey(key string) (kind Kind, rest string, ok bool) {
	if len(key) < len(nodePrefix) {
		kind, ok = singleKeys[key]
		return kind, "", ok
	}
	prefix, rest := key[:len(nodePrefix)], key[len(nodePrefix):]
	switch prefix {
	case nodePrefix:
		kind, ok = NodeKind, strings.HasPrefix(rest, "/")
	case countersPrefix:
		kind, ok = CountersKind, strings.HasPrefix(rest, "/")
	case sessionPrefix:
		kind, ok = SessionKind, isID(rest)
	case fencePrefix:
		kind, ok = FenceKind, rest != ""
	case registrationPrefix:
		kind, ok = RegistrationKind, isID(rest)
	}
	if !ok {
		return 0, "", false
	}
	return kind, rest, true
}

// ParseID parses the id in the key of a session or a member. The id must have 16 lower-case hex digits. Other
// input returns a [*CorruptError].
func ParseID(digits string) (uint64, error) {
	if !isID(digits) {
		return 0, &CorruptError{Record: "id", Problem: "not 16 lower-case hex digits"}
	}
	return strconv.ParseUint(digits, 16, 64)
}

func idKey(prefix string, id uint64) string {
	return prefix + hex.EncodeToString(binary.BigEndian.AppendUint64(nil, id))
}

func isID(s string) bool { return len(s) == 16 && strings.Trim(s, "0123456789abcdef") == "" }
