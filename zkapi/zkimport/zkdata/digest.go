package zkdata

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
	"unicode"
)

// A DigestResult is the result of [State.CheckDigest].
type DigestResult int

// The results of [State.CheckDigest].
const (
	NoDigest DigestResult = iota // ZooKeeper is older than 3.6, its digests are switched off, or they cannot decide
	DigestMatches
	DigestDiffers
)

// CheckDigest compares the tree with the checksum that ZooKeeper has logged with the last transaction. Call it before
// [State.Finish].
func (st *State) CheckDigest() DigestResult {
	if len(st.replayed) == 0 && st.snapshotHasDigest { // the snapshot's own checksum covers the whole tree
		return DigestMatches
	}
	if st.digest == nil {
		return NoDigest
	}
	for id, paths := range st.owned { // the digest covers no sessions, and Finish would delete these ephemerals
		if st.MayLackLog && len(paths) > 0 && st.Sessions[id] == 0 {
			return NoDigest
		}
	}
	// ZooKeeper encodes paths in Java's default charset, which the files do not name: try UTF-8, ASCII and Latin-1.
	for _, highest := range []rune{unicode.MaxRune, unicode.MaxASCII, unicode.MaxLatin1} {
		if st.sum(highest) == *st.digest {
			return DigestMatches
		}
	}
	if st.counterIsStuck {
		return NoDigest
	}
	return DigestDiffers
}

// sum returns ZooKeeper's digest of the tree. highest is the last character of the charset.
func (st *State) sum(highest rune) (sum uint64) {
	var b []byte
	for path, n := range st.Nodes {
		if isInternal(path) {
			continue
		}
		b = append(appendEncoded(b[:0], strings.TrimSuffix(path, "/"), highest), n.Data...)
		for _, v := range [...]int64{n.Czxid, n.Mzxid, n.Pzxid, n.Ctime, n.Mtime} {
			b = binary.BigEndian.AppendUint64(b, uint64(v))
		}
		for _, v := range [...]int32{n.Version, n.Creates, n.Aversion} {
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		}
		sum += uint64(crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(b, uint64(n.Owner))))
	}
	return sum
}

// isInternal reports whether a znode is one of those that each server maintains for itself, such as a quota's usage.
func isInternal(path string) bool { return strings.HasPrefix(path, "/zookeeper/") }

// appendEncoded appends text in UTF-8, or in a charset of single bytes, in which Java writes "?" for other characters.
func appendEncoded(b []byte, text string, highest rune) []byte {
	if highest == unicode.MaxRune {
		return append(b, text...)
	}
	for _, c := range text {
		if c > highest {
			c = '?'
		}
		b = append(b, byte(c))
	}
	return b
}
