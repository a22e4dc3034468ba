// Package znode is the data model of Lockkeeper: a tree of znodes as in ZooKeeper, sessions, fences,
// quotas, accounts, and the rules by which the quorum's leader evaluates requests. It does no I/O and
// reads no clock, so every decision can be replayed.
//
// The package has two sides. The leader's [Batch] evaluates requests in order, and turns them into a list of
// [Change] values. Every member's [Tree] applies this list with [Tree.Apply]. Package store also writes the
// state to keys in etcd: one for each znode, session and fence, and one more for the child counters of each
// znode that has had a child. A member that starts builds its Tree from these keys with the Load methods, and
// applies the later changes in the log. Both ways lead to the same tree.
//
// A lock is a znode. Some of its children are the entries of the lock's queue, in the order of their sequence
// numbers. They have names like "_c_<uuid>-lock-0000000007"; see [QueueSequence]. An entry is either exclusive or
// shared; shared entries are readers. Entries that have the lock are holders, all others are waiters. An entry may
// have aliases: znodes beside it, for clients that look for other names. The fencing token of an entry is its czxid.
//
// A fence stores the highest fencing token that it has seen, and rejects lower ones.
package znode
