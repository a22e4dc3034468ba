package zkdata

import (
	"hash/adler32"
	"hash/crc32"
	"io"

	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	endOfRecord = 0x42
	txnHeader   = 32 // bytes of a transaction's header
	zxidOffset  = 12 // in that header
)

// nextRecord returns the next transaction of a log, and the offset of its record. It returns nil at the end of the
// log, and after an error.
//
// A record has a checksum, a length, the transaction and endOfRecord. ZooKeeper fills a log with zeros before it
// writes to it. So if the server was killed during a write, the last record lacks its end, and only zeros follow.
func (s *stream) nextRecord() (txn []byte, offset int64) {
	offset = s.offset
	if s.atEnd() {
		return nil, offset
	}
	if head, _ := s.in.Peek(12); isZero(head) {
		if !s.skipZeros() {
			s.failAt(offset, "zeros are followed by more data: the file is damaged")
		}
		return nil, offset
	}
	sum, size := s.long(), s.int()
	if sum>>32 != 0 {
		s.failAt(offset, "this is not the start of a record: the file is damaged")
	}
	s.checkSize(int64(size))
	record := s.read(int(size) + 1)
	if s.err != nil {
		return nil, offset
	}
	txn, end := record[:size], record[size]
	switch {
	case end == endOfRecord && size >= txnHeader && adler32.Checksum(txn) == uint32(sum):
		return txn, offset
	case end != 0 || !s.skipZeros():
		s.failAt(offset, "the checksum of the record does not match: the file is damaged")
	case containsRecord(txn, uint32(sum)):
		s.failAt(offset, "the length of the record is wrong: the file is damaged")
	}
	return nil, offset
}

func isZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// containsRecord reports whether b begins with a complete transaction that has the given checksum. If so, a record that
// looks torn has a damaged length instead, and hides the records after it.
func containsRecord(b []byte, sum uint32) bool {
	h, from := adler32.New(), 0
	for i, c := range b {
		if c == endOfRecord {
			_, _ = h.Write(b[from:i]) // never fails
			if from = i; h.Sum32() == sum {
				return true
			}
		}
	}
	return false
}

// readLog calls each for the transactions of a log until the stream has an error, which it returns.
func readLog(s *stream, each func(txn []byte, zxid, offset int64)) error {
	if s.atEnd() { // the server was killed before it wrote the header
		return s.err
	}
	s.header(logMagic, "log")
	for txn, offset := s.nextRecord(); txn != nil; txn, offset = s.nextRecord() {
		r := jute.NewReader(txn[zxidOffset:])
		each(txn, r.Long(), offset)
	}
	return s.err
}

// LastZxid returns the highest zxid in a log, or 0 if it has none. limit is the largest size of a transaction.
func LastZxid(r io.Reader, limit int) (last int64, err error) {
	err = readLog(newStream(r, limit), func(_ []byte, zxid, _ int64) { last = max(last, zxid) })
	return last, err
}

// Replay applies the transactions of a log that follow the snapshot. Call it for each log, in their order. It rejects
// a gap in the zxids. After an error, the state is unusable.
//
// A follower that synchronizes with a busy leader may log a run of transactions twice. Replay applies each once.
func (st *State) Replay(r io.Reader) error {
	s := newStream(r, st.limit)
	return readLog(s, func(txn []byte, zxid, offset int64) {
		startsEpoch := zxid>>32 > st.Zxid>>32 && uint32(zxid) == 1
		sum := crc32.ChecksumIEEE(txn[:txnHeader]) // the header has the session, its request's number and the time
		switch first, isRepeated := st.replayed[zxid]; {
		case zxid <= st.snapshotZxid || isRepeated && sum == first:
		case isRepeated:
			s.failAt(offset, "two different transactions have the zxid %#x: a log is from another ensemble", zxid)
		case zxid != st.Zxid+1 && !startsEpoch:
			s.failAt(offset, "zxid %#x follows %#x: a log is missing, truncated, or from another server", zxid, st.Zxid)
		default:
			if startsEpoch && (st.Zxid != 0 || zxid>>32 > 1) { // nothing precedes the first epoch of a new ensemble
				st.MayLackLog = true
			}
			if err := st.apply(txn); err != nil {
				s.failAt(offset, "transaction %#x: %v", zxid, err)
			}
			st.replayed[zxid] = sum
		}
	})
}
