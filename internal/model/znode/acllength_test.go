package znode

import (
	"fmt"
	"testing"
	"time"
)

// Quadratic steps would take minutes here.
func TestTimedLongACLsTakeLinearTime(t *testing.T) {
	const n = 200_000
	var acl []ACL
	var auth []Credential
	for i := range n {
		acl = append(acl, ACL{Perms: PermRead, Scheme: "digest", ID: fmt.Sprint(i, ":x")})
		auth = append(auth, Credential{Scheme: "digest", ID: fmt.Sprint(i, ":y")})
	}
	start := time.Now()
	b := NewBatch(NewTree())
	code, _ := b.Evaluate(&Request{Ops: []Op{{Kind: OpCreate, Path: "/a", ACL: append(acl, acl[0])}}}, 1, 1)
	if code != OK || len(b.Changes()[0].ACL) != n {
		t.Errorf("create: %v with %d entries, want %d", code, len(b.Changes()[0].ACL), n)
	}
	owner := append(auth, Credential{Scheme: "digest", ID: "7:x"})
	if Permits(acl, auth, PermRead) || !Permits(acl, owner, PermRead) || Permits(acl, owner, PermWrite) {
		t.Error("only the listed identity may read, and none may write")
	}
	if took := time.Since(start); took > 10*time.Second {
		t.Errorf("%d entries take %v", n, took)
	}
}
