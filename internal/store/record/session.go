package record

import (
	"maps"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// Flags of a session. A field without its flag is zero.
const (
	sessionID      = 1 << iota // ID
	sessionTTL                 // TTL
	sessionOwner               // Owner
	sessionOneShot             // OneShot is true
	sessionLabels              // Labels
	sessionOpened              // Opened
	sessionCzxid               // Czxid
	sessionClient              // Protocol, Account and Origin; not in storage format 1
)

// withOrigin is set in the byte of a session's protocol if an Origin follows the account. Only storage format 3 has it.
const withOrigin = 0x80

// importedVersion begins the value of a session that was imported from ZooKeeper. ImportedZxid and the usual value
// follow. Only storage format 3 has such values.
const importedVersion = 3

// AppendSession appends the value of a session's key. It sorts labels by name.
func AppendSession(dst []byte, s *znode.Session) []byte {
	if s.ImportedZxid != 0 {
		dst = appendInt64(append(dst, importedVersion), s.ImportedZxid)
	}
	dst = appendSession(append(dst, versionFor(len(s.Ended) > 0)), s)
	if len(s.Ended) > 0 {
		return appendKeys(dst, s.Ended)
	}
	return dst
}

// DecodeSession decodes the value of a session's key. Labels is nil if the session has none.
func DecodeSession(v []byte) (znode.Session, error) {
	var imported int64
	if len(v) > 0 && v[0] == importedVersion {
		r := reader{record: "session", b: v, pos: 1}
		imported = r.int64()
		r.requireCanonical(imported != 0)
		if r.err != nil {
			return finished(&r, znode.Session{})
		}
		v = v[r.pos:]
	}
	r, extended := newExtendedReader("session", v)
	s := r.session()
	s.ImportedZxid = imported
	if extended {
		s.Ended = r.keys()
	}
	return finished(&r, s)
}

// appendSession appends a session as a part of another record, without Ended and ImportedZxid. [reader.session] reads it.
func appendSession(dst []byte, s *znode.Session) []byte {
	at := len(dst)
	f := fields{dst: append(dst, 0)}
	f.sessionFields(s)
	f.dst[at] = byte(f.flags)
	return f.dst
}

func (r *reader) session() (s znode.Session) {
	f := fields{decode: r, flags: uint32(r.byte())}
	f.sessionFields(&s)
	return s
}

func (f *fields) sessionFields(s *znode.Session) {
	optInt64(f, sessionID, &s.ID)
	optInt64(f, sessionTTL, &s.TTL)
	switch {
	case !f.has(sessionOwner, s.Owner != znode.Owner{}):
	case f.decode == nil:
		f.dst = appendOwner(f.dst, s.Owner)
	default:
		s.Owner = f.decode.owner()
		f.decode.requireCanonical(s.Owner != znode.Owner{})
	}
	f.bool(sessionOneShot, &s.OneShot)
	switch {
	case !f.has(sessionLabels, len(s.Labels) > 0):
	case f.decode == nil:
		f.dst = appendLabels(f.dst, s.Labels)
	default:
		s.Labels = f.decode.labels()
	}
	optInt64(f, sessionOpened, &s.Opened)
	optInt64(f, sessionCzxid, &s.Czxid)
	switch {
	case !f.has(sessionClient, hasClient(s)):
	case f.decode == nil:
		f.dst = appendClient(f.dst, s)
	default:
		f.decode.client(s)
	}
}

func hasClient(s *znode.Session) bool {
	return s.Protocol != 0 || s.Account != "" || s.Origin != znode.Origin{}
}

func appendClient(dst []byte, s *znode.Session) []byte {
	if s.Origin == (znode.Origin{}) {
		return appendString(append(dst, byte(s.Protocol)), s.Account)
	}
	dst = appendString(append(dst, byte(s.Protocol)|withOrigin), s.Account)
	return appendString(appendString(dst, s.Origin.Address), s.Origin.Client)
}

// client reads what appendClient has written. The texts are copies, because the tree keeps them.
func (r *reader) client(s *znode.Session) {
	protocol := r.byte()
	s.Protocol, s.Account = znode.Protocol(protocol&^withOrigin), r.string()
	if protocol&withOrigin != 0 {
		s.Origin = znode.Origin{Address: r.string(), Client: r.string()}
		r.requireCanonical(s.Origin != znode.Origin{})
	}
	r.requireCanonical(hasClient(s))
}

// isZero reports whether all fields of s are zero, so that its encoding is one byte without flags.
func isZero(s *znode.Session) bool {
	return s.ID == 0 && s.TTL == 0 && s.Owner == znode.Owner{} && !s.OneShot &&
		len(s.Labels) == 0 && s.Opened == 0 && s.Czxid == 0 && !hasClient(s)
}

func appendOwner(dst []byte, o znode.Owner) []byte {
	return appendInt64(appendFixed64(dst, o.Member), o.Generation)
}

func (r *reader) owner() znode.Owner {
	return znode.Owner{Member: r.fixed64(), Generation: r.int64()}
}

// minLabel is the minimum size of a label: two empty strings.
const minLabel = 2

func appendLabels(dst []byte, labels map[string]string) []byte {
	dst = appendCount(dst, len(labels))
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		dst = appendString(dst, name)
		dst = appendString(dst, labels[name])
	}
	return dst
}

func (r *reader) labels() map[string]string {
	n := r.count(minLabel)
	r.requireCanonical(n > 0)
	// Do not preallocate: a map entry takes much more memory than the two bytes that count has checked.
	labels := make(map[string]string)
	last := ""
	r.readList(n, minLabel, func(i int) {
		name, value := r.string(), r.string()
		if i > 0 && name <= last {
			r.fail("labels out of order")
			return
		}
		labels[name], last = value, name
	})
	return labels
}
