// Package drivertest has the drivers through which tests use the clients for Go, Python and TypeScript, and their
// protocol. internal/e2e/conformance/README.md describes both. The package needs Linux.
package drivertest
