package mismatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A client is a recipe's protocol and the name of its znodes.
type client struct {
	protocol znode.Protocol
	name     string
}

const uuid, hex = "_c_00000000-0000-0000-0000-%012d", "%032d"

var (
	nativeMutex   = client{znode.UnknownProtocol, uuid + "-lock-"}
	nativeReader  = client{znode.UnknownProtocol, uuid + "-__READ__"}
	nativeWriter  = client{znode.UnknownProtocol, uuid + "-__WRIT__"}
	nativeLatch   = client{znode.UnknownProtocol, uuid + "-latch-"}
	curatorMutex  = client{znode.ZooKeeper, uuid + "-lock-"}
	curatorReader = client{znode.ZooKeeper, uuid + "-__READ__"}
	curatorWriter = client{znode.ZooKeeper, uuid + "-__WRIT__"}
	curatorLatch  = client{znode.ZooKeeper, uuid + "-latch-"}
	curatorDriver = client{znode.ZooKeeper, uuid + "-lock-__lock__"}
	kazooLock     = client{znode.ZooKeeper, hex + "__lock__"}
	kazooReader   = client{znode.ZooKeeper, hex + "__rlock__"}
	javaLibrary   = client{znode.ZooKeeper, "_c_00000000-0000-8000-0000-%012d-lock-"}
	goLock        = client{znode.ZooKeeper, "_c_" + hex + "-lock-"}
	javaWriter    = client{znode.ZooKeeper, "_c_00000000-0000-8000-0000-%012d-__WRIT__"}
	aiozkLock     = client{znode.ZooKeeper, "lock-" + hex + "-"}
	groupMember   = client{znode.ZooKeeper, "server%d"}
	participant   = client{znode.ZooKeeper, "%08d-abcd-4000-8000-ab4711081542"} // of a double barrier; not sequential
	ownPrefix     = client{znode.ZooKeeper, "%d-lock-"}
)

// A member has a tree and its Detector. Its id is 1.
type member struct {
	*Detector
	tree      *znode.Tree
	sessions  znode.SessionID
	listsLate bool // clients do not list the queue when they join
}

func newMember() *member {
	return &member{Detector: New(func() uint64 { return 1 }), tree: znode.NewTree()}
}

// join lets clients join a lock's queue, each with a new session at the member with the id at.
func (m *member) join(t *testing.T, at uint64, lock string, clients ...client) {
	t.Helper()
	for _, c := range clients {
		m.sessions++
		path := "/" + lock + "/" + fmt.Sprintf(c.name, m.sessions)
		batch := znode.NewBatch(m.tree)
		code, _ := batch.Evaluate(&znode.Request{Ops: []znode.Op{
			{Kind: znode.OpOpenSession, Session: znode.Session{ID: m.sessions, Protocol: c.protocol, Owner: znode.Owner{Member: at}}},
			{Kind: znode.OpCreate, Path: path, Node: znode.Ephemeral, Sequential: c != participant, Parents: true, ACL: znode.OpenACL},
		}}, int64(m.sessions), 1)
		if code != znode.OK {
			t.Fatal(code)
		}
		for _, change := range batch.Changes() {
			effect := m.tree.Apply(&change)
			m.Changed(m.tree, 0, &change, &effect)
		}
		if !m.listsLate {
			m.Read(m.tree, m.sessions, "/"+lock)
		}
	}
}

func (m *member) foundAfterAWhile() int {
	m.Found(time.Second)
	return len(m.Found(time.Minute))
}

func TestPairsOfRecipes(t *testing.T) {
	for _, test := range []struct {
		name   string
		queue  []client
		remedy string // a part of it; empty: no mismatch
	}{
		{"Lockkeeper's clients wait for each other", []client{nativeMutex, nativeReader, nativeLatch, nativeWriter}, ""},
		{"aliases block kazoo", []client{nativeMutex, nativeWriter, kazooLock, kazooReader, nativeMutex}, ""},
		{"aliases block Curator's mutex", []client{nativeReader, nativeWriter, curatorMutex, goLock, curatorMutex}, ""},
		{"read-write locks fit", []client{curatorWriter, nativeReader, curatorReader, nativeWriter, curatorWriter}, ""},
		{"latches fit", []client{curatorLatch, nativeLatch, curatorLatch}, ""},
		{"the Java library fits kazoo", []client{javaLibrary, kazooLock, javaLibrary}, ""},
		{"Curator's writer waits for the Java library", []client{javaLibrary, curatorWriter}, ""},
		{"readers share", []client{curatorReader, kazooReader}, ""},
		{"Curator's writer waits for a mutex", []client{nativeMutex, curatorWriter, nativeMutex}, ""},
		{"Curator's mutex behind its writer", []client{curatorWriter, curatorMutex}, "writeLock()"},
		{"Curator's reader behind its mutex", []client{curatorMutex, kazooLock, curatorReader}, "writeLock()"},
		{"Curator's mutex behind its latch", []client{curatorLatch, curatorMutex}, "one of Curator's recipes"},
		{"Curator's mutex waits for one with kazoo's names", []client{nativeMutex, curatorDriver, curatorMutex}, ""},
		{"LeaderLatch waits for a candidate", []client{nativeMutex, curatorLatch}, ""},
		{"kazoo waits for other libraries", []client{nativeLatch, kazooLock, nativeReader, kazooLock, goLock, kazooLock}, ""},
		{"kazoo's Lock behind its reader", []client{kazooReader, kazooLock}, "WriteLock"},
		{"kazoo and Curator wait for each other", []client{curatorMutex, kazooLock, curatorMutex}, ""},
		{"an unknown entry behind kazoo", []client{kazooLock, ownPrefix}, "waits for all sequential znodes"},
		{"Java's write lock fits all", []client{javaWriter, curatorWriter, javaWriter, javaWriter}, ""},
		{"Java's write lock fits mutexes", []client{javaWriter, curatorMutex, javaWriter}, ""},
		{"Java's write lock fits kazoo", []client{javaWriter, kazooLock, javaWriter}, ""},
		{"a mutex behind aiozk", []client{aiozkLock, nativeMutex}, "no lock"},
		{"aiozk behind a reader", []client{nativeReader, aiozkLock, aiozkLock}, "no lock"},
		{"the Java library behind a prefix that ends in a digit", []client{groupMember, javaLibrary}, "no lock"},
		{"a mutex behind a large group", append(slices.Repeat([]client{aiozkLock}, 4*maxChildren), nativeMutex), "no lock"},
		{"an unknown entry behind a mutex", []client{nativeMutex, ownPrefix}, "waits for all sequential znodes"},
		{"a mutex waits for an unknown entry", []client{ownPrefix, ownPrefix, nativeMutex}, ""},
		{"unknown recipes without Lockkeeper", []client{aiozkLock, groupMember, ownPrefix, aiozkLock, ownPrefix}, ""},
		{"a UUID that ends in digits", []client{participant, nativeMutex, participant}, ""},
		{"a group beside Curator's election", []client{groupMember, curatorLatch, groupMember, curatorLatch}, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newMember()
			m.join(t, 1, "orders/42", test.queue...)
			m.Found(time.Second)
			switch found := m.Found(time.Minute); {
			case test.remedy == "" && len(found) == 0:
			case test.remedy == "", len(found) != 1, found[0].Name != "orders/42", !strings.Contains(found[0].Remedy, test.remedy):
				t.Errorf("found %+v; want the remedy %q", found, test.remedy)
			}
		})
	}
}

func TestKazooClientThatWatchesAReaderIsNoMismatch(t *testing.T) {
	m := newMember()
	m.join(t, 1, "prices", kazooReader, kazooLock)
	if found := m.Found(time.Second); len(found) != 0 {
		t.Errorf("found %+v before the client could set its watch", found)
	}
	m.Read(m.tree, 2, "/other/"+fmt.Sprintf(kazooLock.name, 9)+"0000000000")
	if m.foundAfterAWhile() != 1 {
		t.Error("the watch of an exclusive entry has ended the mismatch")
	}
	m.Read(m.tree, 2, "/prices/"+fmt.Sprintf(kazooReader.name, 1)+"0000000000")
	if m.foundAfterAWhile() != 0 {
		t.Error("the mismatch remains after the watch of the reader")
	}
}

func TestUnknownRecipeThatWatchesLockkeepersEntryIsNoMismatch(t *testing.T) {
	m := newMember()
	m.join(t, 1, "orders", ownPrefix, nativeMutex, ownPrefix)
	m.Read(m.tree, 3, "/orders/"+fmt.Sprintf(ownPrefix.name, 1)+"0000000000")
	if m.foundAfterAWhile() != 1 {
		t.Error("the watch of its own kind of entry has ended the mismatch")
	}
	m.Read(m.tree, 3, "/orders/"+fmt.Sprintf(nativeMutex.name, 2)+"0000000001")
	if m.foundAfterAWhile() != 0 {
		t.Error("the mismatch remains after the watch of Lockkeeper's entry")
	}
}

func TestOutsidersAreReportedByTheirMember(t *testing.T) {
	m := newMember()
	m.join(t, 2, "elsewhere", aiozkLock)
	m.join(t, 1, "elsewhere", nativeMutex)
	m.join(t, 1, "here", aiozkLock)
	m.join(t, 2, "here", nativeMutex)
	if found := m.Found(time.Second); len(found) != 1 || found[0].Name != "here" || !strings.Contains(found[0].Ignored.Recipe, `"lock-0`) {
		t.Errorf("found %+v; want the lock of this member's ZooKeeper client, and the name of its znode", found)
	}
}

func TestReaderThatLeavesBeforeKazooListsItIsNoMismatch(t *testing.T) {
	m := newMember()
	m.listsLate = true
	m.join(t, 1, "prices", kazooReader, kazooLock)
	if m.foundAfterAWhile() != 0 {
		t.Error("there is a mismatch before the client has listed the queue")
	}
	m.tree.Apply(&znode.Change{Kind: znode.Deleted, Path: "/prices/" + fmt.Sprintf(kazooReader.name, 1) + "0000000000"})
	m.Read(m.tree, 2, "/prices")
	if m.foundAfterAWhile() != 0 || len(m.found) != 0 {
		t.Error("there is a mismatch with a reader that the client has not seen")
	}
}

func TestMismatchesAreLocalLimitedAndEnd(t *testing.T) {
	m := newMember()
	m.join(t, 2, "elsewhere", curatorMutex, curatorLatch)
	if m.foundAfterAWhile() != 0 {
		t.Error("the member reports another member's clients")
	}
	for i := range 2 * maxFound {
		m.join(t, 1, fmt.Sprint(i), curatorMutex, curatorLatch)
	}
	if got := m.foundAfterAWhile(); got != maxFound {
		t.Errorf("%d mismatches; want %d", got, maxFound)
	}
	m.join(t, 1, "0", curatorMutex, curatorLatch)
	for _, mismatch := range m.Found(time.Minute + keepFor) {
		if mismatch.Name != "0" {
			t.Errorf("%+v remains, although its recipes have not met again", mismatch)
		}
	}
	if len(m.found) != 1 {
		t.Errorf("%d mismatches remain; want the one whose recipes have met again", len(m.found))
	}
}
