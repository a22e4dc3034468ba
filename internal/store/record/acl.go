package record

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// The first number of an encoded ACL. A list of n entries begins with aclList + n.
const (
	aclNil  = 0
	aclOpen = 1 // world:anyone:cdrwa, the ACL of nearly all znodes
	aclList = 2
)

// minACL is the minimum size of an ACL entry in bytes: permissions and two empty strings.
const minACL = 3

// appendACL appends an ACL. The open ACL takes one byte.
func appendACL(dst []byte, list []znode.ACL) []byte {
	switch {
	case list == nil:
		return append(dst, aclNil)
	case slices.Equal(list, znode.OpenACL):
		return append(dst, aclOpen)
	}
	dst = appendCount(dst, len(list)+aclList)
	for i := range list {
		dst = appendInt32(dst, int32(list[i].Perms))
		dst = appendString(dst, list[i].Scheme)
		dst = appendString(dst, list[i].ID)
	}
	return dst
}

// acl reads an ACL. For the open ACL it returns the shared [znode.OpenACL].
func (r *reader) acl() []znode.ACL {
	n := r.uvarint()
	switch n {
	case aclNil:
		return nil
	case aclOpen:
		return znode.OpenACL
	}
	list := make([]znode.ACL, r.checkLen(n-aclList, minACL))
	r.readList(len(list), minACL, func(i int) {
		list[i] = znode.ACL{Perms: znode.Perm(r.int32()), Scheme: r.string(), ID: r.string()}
	})
	r.requireCanonical(!slices.Equal(list, znode.OpenACL))
	return list
}
