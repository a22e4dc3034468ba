package znode

import "strings"

// A Library is the client library that has created a queue entry.
type Library uint8

// The libraries.
const (
	UnknownLibrary Library = iota
	Lockkeeper             // any of Lockkeeper's clients, including the Java library
	Curator
	Kazoo
	GoZooKeeper
)

// Library returns the library of a queue entry. For a ZooKeeper client, it follows from the id in the entry's name.
func (n *Node) Library() Library {
	library, _ := n.recipeName()
	return library
}

// recipeName returns the library of a queue entry and, for Curator and go-zookeeper, the text between the id and the
// sequence number, such as "lock-".
func (n *Node) recipeName() (library Library, infix string) {
	const uuidVersion = len("01234567-0123-")
	middle, isProtected := cutProtected(n.Name())
	switch {
	case n.native:
		return Lockkeeper, ""
	case IsPersistentEntryName(n.Name()):
		return Kazoo, ""
	case strings.HasSuffix(middle, "__lock__") && isProtected: // Curator's mutex with a driver that imitates kazoo
		return Kazoo, ""
	case !isProtected:
		return UnknownLibrary, ""
	case strings.IndexByte(middle, '-') == hexIDLength:
		return GoZooKeeper, middle[hexIDLength+1:]
	case len(middle) <= idLength || !isID(middle[:idLength]):
		return UnknownLibrary, ""
	case middle[uuidVersion] == '8': // clients/java; Curator's UUIDs have version 4
		return Lockkeeper, ""
	}
	return Curator, middle[idLength+1:]
}
