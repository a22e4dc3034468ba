package mismatch

import (
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/znode"
)

// A family is a set of recipes whose queue entries have the same kind of name.
type family uint8

const (
	mutex     family = iota // "lock-"
	readWrite               // "__READ__" and "__WRIT__"
	latch                   // "latch-"
	kazoo                   // "__lock__" and "__rlock__"
	outside                 // any other name: the znode is no queue entry, so Lockkeeper's clients do not wait for it
)

func familyOf(n *znode.Node) family {
	switch stem := strings.TrimRight(n.Path(), "-0123456789"); {
	case !n.InQueue():
		return outside
	case strings.HasSuffix(stem, "lock"):
		return mutex
	case strings.HasSuffix(stem, "latch"):
		return latch
	case strings.HasSuffix(stem, "lock__"):
		return kazoo
	}
	return readWrite
}

// A recipe is the way in which a client uses a lock's queue.
type recipe struct {
	family  family
	native  bool // a Lockkeeper client, which waits for all entries
	goZK    bool // go-zookeeper's Lock, which also waits for all entries
	unknown bool // none of the known libraries, so it may wait for any entries, or only for its own
	shared  bool
}

func recipeOf(t *znode.Tree, n *znode.Node) recipe {
	const goZKIDEnd = len("_c_") + 32 // Curator's ids have hyphens
	name := n.Name()
	s, open := t.Session(n.Owner())
	r := recipe{family: familyOf(n), shared: n.Shared()}
	r.native = r.family != kazoo && (!open || !s.FromZooKeeper() || isJavaLibrary(name))
	r.goZK = !r.native && strings.HasPrefix(name, "_c_") && strings.Index(name, "-") == goZKIDEnd
	r.unknown = !r.native && (r.family == outside || !isKnownName(name))
	return r
}

// isKnownName reports whether the name of a queue entry or alias has the format of Lockkeeper, Curator, go-zookeeper or kazoo.
func isKnownName(name string) bool {
	return strings.HasPrefix(name, "_c_") || strings.Contains(name, "lock__")
}

// isOutsider reports whether n is a sequential ephemeral of a ZooKeeper client, but neither a queue entry nor an alias.
//
// The tree does not record that a znode is sequential. A name can also end in digits by chance, as one in a hundred UUIDs
// does, but hardly in a number that the parent has already assigned.
func isOutsider(t *znode.Tree, n *znode.Node) bool {
	const sequenceDigits = 10
	name := n.Name()
	if !n.IsParticipant() || len(name) < sequenceDigits {
		return false
	}
	number, err := strconv.ParseUint(name[len(name)-sequenceDigits:], 10, 63)
	if err != nil || int64(number) >= n.Parent().Counters().Creates {
		return false
	}
	s, open := t.Session(n.Owner())
	return open && s.FromZooKeeper()
}

// isJavaLibrary reports whether a ZooKeeper client's entry belongs to clients/java, which waits for all entries and creates
// kazoo's alias itself. Its UUIDs have version 8, and Curator's have version 4.
func isJavaLibrary(name string) bool {
	const version = len("_c_01234567-0123-")
	return strings.HasPrefix(name, "_c_") && len(name) > version && name[version-1:version+1] == "-8"
}

func (r recipe) String() string {
	switch {
	case r.native && r.shared:
		return "Lockkeeper's read lock"
	case r.native:
		return [...]string{mutex: "Lockkeeper's mutex or election", readWrite: "Lockkeeper's write lock", latch: "compat=latch"}[r.family]
	case r.unknown:
		return "an unknown recipe"
	case r.goZK:
		return "go-zookeeper's Lock"
	case r.family == kazoo && r.shared:
		return "kazoo's ReadLock"
	}
	return [...]string{
		mutex: "Curator's InterProcessMutex or LeaderSelector", readWrite: "Curator's InterProcessReadWriteLock",
		latch: "Curator's LeaderLatch", kazoo: "kazoo's Lock",
	}[r.family]
}

// The remedies for a recipe that Lockkeeper does not know.
const (
	useKnownRecipe = "Move that program to a Lockkeeper client, or to a recipe that the manual lists under ZooKeeper compatibility."
	outsiderRemedy = useKnownRecipe + " If its znodes are no lock, give the lock another name."
)

// ignores returns the remedy if a client with the recipe r does not wait for one with the recipe other, and "" if it does.
//
// kazoo's Lock ignores more entries than its WriteLock or a Lock with extra_lock_patterns, but all create the same znodes.
// The result is not certain if it depends on this difference, or on what an unknown recipe does.
func (r recipe) ignores(other recipe) (remedy string, certain bool) {
	switch {
	case r.native, r.goZK, r.shared && other.shared:
		return "", false
	case r.unknown && other.native:
		return useKnownRecipe + " If its recipe waits for all sequential znodes, nothing is wrong.", false
	case (r.family == latch) != (other.family == latch):
		return "Use one recipe for this name. Beside LeaderLatch, Lockkeeper's candidates need compat=latch, and beside other recipes " +
			"they must not have it.", true
	case r.family == kazoo && other.shared && (other.native || other.family == kazoo):
		return "Use kazoo's WriteLock instead of its Lock. If the client already does, nothing is wrong.", false
	case r.family == other.family:
		return "", false
	case r.family == kazoo && other.goZK:
		return `Use kazoo's Lock with extra_lock_patterns=["-lock-"]. If the client already does, nothing is wrong.`, false
	case other.native && r.family != readWrite:
		return "", false // the leader adds aliases
	case r.family == kazoo, other.family == kazoo:
		return "Do not use kazoo and Curator for one name: move one of the programs to a Lockkeeper client.", true
	}
	return "Use the write lock instead of the mutex: writeLock() in Curator, mode=write over REST, --mode write in a shell, " +
		`RWMutex in Go, write=True in Python, mode: "write" in TypeScript and in the sidecar's file, or withWriteLocks() in Java.`, true
}
