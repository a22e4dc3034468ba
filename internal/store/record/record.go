// Package record encodes the keys and values that the store keeps in etcd, and the messages of the
// forwarding stream. It does no I/O and reads no clock. It checks only the encoding: package znode
// decides whether a znode, a session or a request is valid.
//
// # Values
//
// Each value starts with a byte for its version: see [Version]. The Append functions append a value to dst and return the
// extended slice. They cannot fail. The Decode functions accept only what Append writes. They reject,
// for example, numbers with more bytes than necessary, optional fields with their default value,
// unordered labels, unknown kinds and trailing bytes. So each value has exactly one encoding, and two
// values are equal if their bytes are equal. The exception is [Registration], which is JSON.
//
// Decode functions return a [*CorruptError] for malformed input. They never panic and never allocate
// more than 120 times the size of the input. Decoded byte slices may alias the input, which must not be
// modified afterwards. Decoded strings are copies.
//
// Empty labels, credentials, operations and changes decode to nil. Data and ACLs distinguish empty from
// nil.
//
// All functions are safe for concurrent use.
package record

import (
	"errors"
	"fmt"
)

// Version is the first byte of each value and message, except for a [Batch] and a [Guard]: these begin with
// the storage format.
const Version = 1

// A Format is a storage format. A member reads all of them, and writes only the newest.
type Format byte

// The storage formats.
const (
	Format1 Format = 1 // a batch also writes the keys of all znodes, sessions and fences that it changes
	Format2 Format = 2 // checkpoints write these keys later; see [Marker]
	Format3 Format = 3 // as format 2, and the leader records the attempts of repeated requests

	NewestFormat = Format3 // this version reads all formats up to this one
)

// A FormatError reports data in a storage format that is newer than [NewestFormat].
type FormatError struct {
	Format  Format
	Version string // a version of Lockkeeper that reads Format; empty: not known
}

// Error returns the format and the version that it needs.
func (e *FormatError) Error() string {
	needed := "a later version"
	if e.Version != "" {
		needed = "version " + e.Version
	}
	return fmt.Sprintf("the data has storage format %d, but this version of Lockkeeper reads only formats up to %d: keep the data, and install %s", e.Format, NewestFormat, needed)
}

// ErrCorrupt matches every error of the Decode and Parse functions, except a [*FormatError].
var ErrCorrupt = errors.New("corrupt record")

// A CorruptError reports a value, message or id that cannot be decoded. It matches [ErrCorrupt].
type CorruptError struct {
	Record  string // the kind of record, such as "content", "batch" or "message"
	Problem string // the reason
}

// Error returns the kind of record and the reason.
func (e *CorruptError) Error() string { return "corrupt " + e.Record + ": " + e.Problem }

// Is reports whether target is [ErrCorrupt].
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }
