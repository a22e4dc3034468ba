// Package clustertest runs a cluster of real member processes for tests. It builds the lockkeeper binary once,
// and starts members on free ports or in their own network namespaces. Tests can kill, pause, isolate and
// restart members, and send REST requests with retries. All processes end with the test. The package needs Linux.
package clustertest
