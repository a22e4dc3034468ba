//go:build linux

package server_test

import (
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestReleaseFailsAfterAnotherAccountHasClosedTheSession(t *testing.T) {
	t.Parallel()
	m := startWithAccounts(t, 100)
	ann, ops := m.newAccount("ann", "user"), m.newAccount("ops", "operator")
	for name, tt := range map[string]struct {
		closer           string // a secret
		overStream, lost bool
	}{
		"own-rest": {ann, false, false}, "own-stream": {ann, true, false},
		"other-rest": {ops, false, true}, "other-stream": {ops, true, true}, "admin-socket": {"", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			m, dir := auditedMember{t, m.cfg}, "orders/"+name
			holder := m.openStream(ann)
			attachment := holder.must(wire.Frame{Kind: wire.Attach}).Attachment
			ticket := holder.must(wire.Frame{Kind: wire.Enqueue, Name: dir + "/lock"}).Ticket
			holder.must(wire.Frame{Kind: wire.AcquirePermits, Name: dir + "/pool", Permits: 2, PermitLimit: 2})
			holder.must(wire.Frame{Kind: wire.Campaign, Name: dir + "/election"})
			holder.must(wire.Frame{Kind: wire.AcquireAll, Names: []string{dir + "/a", dir + "/b"}})

			if tt.overStream {
				m.openStream(tt.closer).must(wire.Frame{Kind: wire.Close, Session: holder.session, Attachment: attachment})
			} else if r := m.send(tt.closer, "DELETE", "/v1/sessions/"+holder.id(), ""); r["state"] != "closed" {
				t.Fatal(r)
			}

			session := fmt.Sprintf(`{"session":%q}`, holder.id())
			for _, request := range [][3]string{
				{"POST", "/v1/locks/" + dir + "/lock/release", session},
				{"POST", "/v1/semaphores/" + dir + "/pool/release", session},
				{"POST", "/v1/elections/" + dir + "/election/resign", session},
				{"POST", "/v1/multilocks/release", fmt.Sprintf(`{"session":%q,"names":[%q,%q]}`, holder.id(), dir+"/a", dir+"/b")},
				{"DELETE", "/v1/tickets/" + ticket, ""},
			} {
				r := m.send(ann, request[0], request[1], request[2])
				lost := r["code"] == "hold_lost" && r["cause"] == "forced" && r["reason"] == znode.ForcedCloseNote
				if lost != tt.lost || !lost && r["code"] != nil {
					t.Errorf("%s: %v; want a loss: %v", request[1], r, tt.lost)
				}
			}
			if answer := m.openStream(ann).ask(wire.Frame{Kind: wire.Leave, Ticket: ticket}); (answer.Code == wire.CodeHoldLost) != tt.lost {
				t.Errorf("LEAVE has the code %q; want a loss: %v", answer.Code, tt.lost)
			}
			// HOLD_LOST would change the cause that clients report from "closed" to "forced".
			if answer := holder.ask(wire.Frame{Kind: wire.Release, Name: dir + "/lock"}); answer.Kind != wire.Error || len(holder.lost) > 0 {
				t.Errorf("RELEASE has the code %q after HOLD_LOST for %q; want an error, and no HOLD_LOST", answer.Code, holder.lost)
			}
		})
	}
}
