// Package sidecar implements the sidecar, a process that lets an application on the same machine use the lock
// service over HTTP, without the SDK. It keeps a session alive while the application runs, forwards the
// application's REST requests to a member, holds the configured locks, campaigns in the configured elections,
// and reports every loss.
//
// A claim is a configured lock or election. A hold is the ownership of a lock, of leadership or of a semaphore's
// permits. It lasts from the grant until the release or the loss. Holds come from claims and from the application's
// requests.
//
// [Run] runs a sidecar until its context ends. Each time the sidecar detects the application, it uses a new session
// until the application is no longer detected. It closes that session if the application is known to be gone, and
// otherwise lets it expire.
package sidecar
