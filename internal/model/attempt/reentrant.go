package attempt

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"hash/fnv"
	"slices"
	"strings"
)

// A reentrant hold is one znode for a session and an owner. Its data is a JSON object whose field "entries" has one
// entry for each acquire that is not released. An entry is derived from the request id, so a repeated request counts
// once. After a "+", it has a number that identifies the attempt that has written it last.

// entriesField begins the list of entries. It cannot occur in a JSON string, where quotes are escaped.
const entriesField = `"entries":["`

// EntryFor returns the entry of a request.
func EntryFor(requestID string) string {
	sum := sha256.Sum256([]byte(requestID))
	return hex.EncodeToString(sum[:8])
}

// IsEntry reports whether text has the form that EntryFor returns.
func IsEntry(text string) bool {
	return len(text) == 16 && strings.Trim(text, "0123456789abcdef") == ""
}

// EntryBase returns an entry without the number of its attempt: "ab" for "ab+2".
func EntryBase(entry string) string {
	base, _, _ := strings.Cut(entry, "+")
	return base
}

// Entries returns the entries in a znode's data. A znode that is not reentrant has none.
func Entries(data []byte) []string {
	_, list, _ := cutEntries(data)
	if list == nil {
		return nil
	}
	return strings.Split(string(list), `","`)
}

// cutEntries returns the data before the first entry, the entries, and the data after the last one.
func cutEntries(data []byte) (before, list, after []byte) {
	start := bytes.Index(data, []byte(entriesField))
	if start < 0 || !IsObject(data) {
		return data, nil, nil
	}
	start += len(entriesField)
	length := bytes.Index(data[start:], []byte(`"]`))
	if length < 0 {
		return data, nil, nil
	}
	return data[:start], data[start : start+length], data[start+length:]
}

// withEntries returns a copy of data, which has entries, with other entries. It returns nil if there are none.
func withEntries(data []byte, entries []string) []byte {
	if len(entries) == 0 {
		return nil
	}
	before, _, after := cutEntries(data)
	return slices.Concat(before, []byte(strings.Join(entries, `","`)), after)
}

// withoutEntry returns a copy of data without an entry, or nil if no other entry is left.
func withoutEntry(data []byte, entry string) []byte {
	return withEntries(data, slices.DeleteFunc(Entries(data), func(e string) bool { return EntryBase(e) == entry }))
}

// indexOfEntry returns the index of an entry, whichever attempt has written it, or -1.
func indexOfEntry(entries []string, entry string) int {
	return slices.IndexFunc(entries, func(e string) bool { return EntryBase(e) == entry })
}

// keyOf returns the [znode.Attempt].Key of the request with this entry at the lock, semaphore or barrier dir.
func keyOf(dir, entry string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(entry + dir)) // never fails
	return max(h.Sum64(), 1)
}
