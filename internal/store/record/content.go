package record

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// Flags of a znode's content. A field without its flag is zero, except that Mzxid is then Czxid and Mtime is Ctime.
const (
	contentData     = 1 << iota // Data is not nil
	contentKind                 // Kind
	contentTTL                  // TTL
	contentOwner                // Owner
	contentMzxid                // Mzxid is not Czxid
	contentMtime                // Mtime is not Ctime
	contentVersion              // Version
	contentAversion             // Aversion
)

// chargedVersion begins the value of a znode that has an account. The account and the usual value follow. Only storage
// format 3 has such values.
const chargedVersion = 3

// AppendContent appends the value of a znode's key. It distinguishes nil data from empty data.
func AppendContent(dst []byte, c *znode.Content) []byte {
	if c.Account != "" {
		dst = appendString(append(dst, chargedVersion), c.Account)
	}
	at := len(dst) + 1
	dst = appendACL(append(dst, versionFor(len(c.Attempts) > 0), 0), c.ACL)
	f := fields{dst: appendInt64(appendInt64(dst, c.Czxid), c.Ctime)}
	f.contentFields(c)
	f.dst[at] = byte(f.flags)
	if len(c.Attempts) > 0 {
		return appendAttempts(f.dst, c.Attempts)
	}
	return f.dst
}

// DecodeContent decodes the value of a znode's key. Data aliases v. For the open ACL, ACL is the shared
// [znode.OpenACL].
func DecodeContent(v []byte) (znode.Content, error) {
	account := ""
	if len(v) > 0 && v[0] == chargedVersion {
		r := reader{record: "content", b: v, pos: 1}
		account = r.string()
		r.requireCanonical(account != "")
		if r.err != nil {
			return finished(&r, znode.Content{})
		}
		v = v[r.pos:]
	}
	r, extended := newExtendedReader("content", v)
	f := fields{decode: &r, flags: uint32(r.byte())}
	c := znode.Content{ACL: r.acl(), Account: account}
	c.Czxid, c.Ctime = r.int64(), r.int64()
	f.contentFields(&c)
	if extended {
		c.Attempts = r.attempts()
	}
	return finished(&r, c)
}

func (f *fields) contentFields(c *znode.Content) {
	f.nodeKind(contentKind, &c.Kind)
	optInt64(f, contentTTL, &c.TTL)
	optInt64(f, contentOwner, &c.Owner)
	f.difference(contentMzxid, &c.Mzxid, c.Czxid)
	f.difference(contentMtime, &c.Mtime, c.Ctime)
	f.int32(contentVersion, &c.Version)
	f.int32(contentAversion, &c.Aversion)
	f.bytes(contentData, &c.Data)
}

// nodeKind reads the kind of a znode. It rejects Persistent, the default, which is never encoded.
func (r *reader) nodeKind() znode.Kind {
	k := znode.Kind(r.byte())
	r.requireCanonical(k != znode.Persistent)
	if k > znode.TTL {
		r.fail("unknown kind of znode")
	}
	return k
}

// AppendCounters appends the value of the key with a znode's child counters.
func AppendCounters(dst []byte, c znode.Counters) []byte {
	dst = append(dst, Version)
	dst = appendInt64(dst, c.Creates)
	return appendInt64(dst, c.Pzxid)
}

// DecodeCounters decodes the value of the key with a znode's child counters.
func DecodeCounters(v []byte) (znode.Counters, error) {
	r := newReader("counters", v)
	c := znode.Counters{Creates: r.int64(), Pzxid: r.int64()}
	return finished(&r, c)
}

// AppendFence appends the value of a fence's key, which is the highest token seen.
func AppendFence(dst []byte, token int64) []byte {
	return appendInt64(append(dst, Version), token)
}

// DecodeFence decodes the value of a fence's key.
func DecodeFence(v []byte) (int64, error) {
	r := newReader("fence", v)
	token := r.int64()
	return finished(&r, token)
}
