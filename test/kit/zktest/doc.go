// Package zktest helps tests to compare Lockkeeper with Apache ZooKeeper. It starts Apache ZooKeeper
// servers, and has a minimal client of the protocol.
package zktest
