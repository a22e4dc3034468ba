package attempt

import (
	"encoding/json"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// meetsOtherOwner reports whether another owner's request has this one's request id. Without a session, both get the same
// one-shot session, and would share a hold.
//
// The tree counts only after the leader's first answer: before, it may show a hold that has ended. If that answer says
// that the session exists, the attempt can still end without a trace, and without a keepalive for the other request.
func (a *Acquire) meetsOtherOwner(t *znode.Tree) bool {
	if !a.OneShot || a.RequestID == "" || a.Owner == "" || a.Rules.Off(rule.CompareOwners) {
		return false
	}
	if a.phase == submitting && a.Ops[0].Kind == znode.OpOpenSession {
		return false
	}
	for i := range a.Parts {
		p := &a.Parts[i]
		n := p.Find(t, p.UUID, 0)
		if n == nil || n.Czxid() == p.joined && !p.found { // this attempt has created it
			continue
		}
		if owner := ownerIn(n.Data()); owner != "" && owner != a.Owner {
			return true
		}
	}
	return false
}

// ownerIn returns the owner in the data that package lock or barrier has written, or "".
func ownerIn(data []byte) string {
	var fields struct {
		Owner string `json:"owner"`
	}
	if !IsObject(data) || json.Unmarshal(data, &fields) != nil {
		return ""
	}
	return fields.Owner
}
