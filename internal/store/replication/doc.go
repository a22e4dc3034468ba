// Package replication decides how requests become entries of the replicated log. It is the core of package
// store, as state machines: they do no I/O, start no goroutine and read no clock. Package store connects them
// to the quorum, the network and the clock.
//
//   - The [Writer] is the leader's part. It evaluates requests and builds batches.
//   - The [Forwarder] is every member's part. It sends the requests of its member to the leader, and finds
//     their outcomes in the log.
//   - The [Replica] is a member's copy of the tree. It applies the log.
//
// Events, such as a message or the end of a transaction, are method calls. [Writer.TakeActions] returns the work that
// the caller must then do. Points in time, such as the parameter now, are readings of Boot in internal/system/clock.
//
// The simulation, which is a test, runs these state machines for three members. It also turns off one rule of
// the protocol at a time, to show that each is needed. Package rule lists them. The code asks whether a rule
// is on or off only for the simulation: in production, all are on.
package replication
