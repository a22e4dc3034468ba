package mismatch

import (
	"strconv"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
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
	library znode.Library // an unknown one may wait for any entries, or only for its own
	shared  bool
}

func recipeOf(n *znode.Node) recipe {
	if !n.InQueue() {
		return recipe{family: outside}
	}
	return recipe{family: familyOf(n), library: n.Library(), shared: n.Shared()}
}

// native reports whether the recipe is that of a Lockkeeper client, which waits for all entries.
func (r recipe) native() bool { return r.library == znode.Lockkeeper }

func (r recipe) unknown() bool { return r.library == znode.UnknownLibrary }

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

func (r recipe) String() string {
	switch {
	case r.native() && r.shared:
		return "Lockkeeper's read lock"
	case r.native():
		return [...]string{mutex: "Lockkeeper's mutex or election", readWrite: "Lockkeeper's write lock", latch: "compat=latch"}[r.family]
	case r.unknown():
		return "an unknown recipe"
	case r.library == znode.GoZooKeeper:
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
// kazoo's Lock ignores more entries than its WriteLock, but both create the same znodes. The result is not certain if it
// depends on this difference, or on what an unknown recipe does.
func (r recipe) ignores(other recipe) (remedy string, certain bool) {
	switch {
	case r.native(), r.library == znode.GoZooKeeper, r.shared && other.shared:
		return "", false
	case r.unknown() && (other.native() || r.family != other.family):
		return useKnownRecipe + " If its recipe waits for all sequential znodes, nothing is wrong.", false
	case r.library != other.library:
		return "", false // the client sees an alias or a stand-in
	case r.library == znode.Kazoo && other.shared:
		return "Use kazoo's WriteLock instead of its Lock. If the client already does, nothing is wrong.", false
	case r.family == other.family:
		return "", false
	case r.family == latch, other.family == latch:
		return "Use only one of Curator's recipes for this name.", true
	}
	return "Use writeLock() of Curator's InterProcessReadWriteLock instead of its mutex.", true
}
