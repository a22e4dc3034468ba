// Package differential sends the same requests to Apache ZooKeeper and to Lockkeeper, and compares the
// replies and the events of every client: errors, paths, data, and Stat without times. Zxids must have the
// same order on both. The tests use Debian's ZooKeeper 3.8.0. Where Lockkeeper behaves like a later ZooKeeper, the
// scripts avoid the difference, and a comment gives the reason.
package differential
