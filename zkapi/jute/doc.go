// Package jute encodes and decodes the messages of ZooKeeper's client protocol. A message is a frame with a
// four-byte length. It consists of big-endian numbers, length-prefixed strings, and vectors. The package
// does no I/O.
//
// Programs may not import this package, because its exported names change freely.
//
// A server decodes a [ConnectRequest] and then one [Request] per frame. It sends a [ConnectResponse], [Reply]
// messages and events. The package also has the client's side, for tests. Functions that decode a frame
// expect it without its length. Those that append a frame add the length.
//
// # Memory
//
// Decoding copies no data: decoded strings and buffers refer to the frame, which must not be changed while
// they are in use. Decoding allocates at most a small multiple of the frame's length.
package jute

import "errors"

// ErrMalformed is returned for a message that cannot be decoded, such as a truncated one.
var ErrMalformed = errors.New("jute: malformed record")
