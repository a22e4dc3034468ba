// Package drivertest has the drivers through which tests use the clients for Go, Python and TypeScript, and their
// protocol. test/e2e/conformance/README.md describes both. It also compiles programs that use the Java library.
// The package needs Linux.
package drivertest
