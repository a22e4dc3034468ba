//go:build linux

package server_test

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// forAnonymousClients runs a test at a member without accounts, and at one whose anonymous clients are operators.
func forAnonymousClients(t *testing.T, test func(t *testing.T, m auditedMember)) {
	t.Parallel()
	for name, operators := range map[string]bool{"no accounts": false, "anonymous operators": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := auditedMember{t, memberConfig(t, "m1")}
			m.cfg.DataDir, m.cfg.ZooKeeperListen = shortDir(t), fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
			if operators {
				m.cfg.RequireAccount, m.cfg.Anonymous = true, "operator"
			}
			runMember(t, m.cfg)
			quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(m.cfg) == "ready" })
			test(t, m)
		})
	}
}

// sendAnonymously returns the status and the body of a response.
func (m auditedMember) sendAnonymously(method, path string) (int, string) {
	m.t.Helper()
	r := httpcall.MustSend(m.t, httpcall.Request{Method: method, URL: "http://" + m.cfg.HTTPListen + path})
	return r.StatusCode, string(r.Body)
}

// The flags of ZooKeeper's create.
const persistentFlags, ephemeralFlags, entryFlags = 0, 1, 3

// ownerOnly is an ACL that admits only the creator of a znode.
var ownerOnly = []znode.ACL{{Perms: znode.PermAll, Scheme: "auth"}}

// createAll creates a znode and its missing parents, all with the ACL.
func (c zkClient) createAll(path, data string, flags int32, acl []znode.ACL) {
	c.t.Helper()
	op := jute.Operation{Op: jute.OpCreate, Path: path, Data: []byte(data), Flags: flags, ACL: acl}
	r := c.call(op)
	if dir, _ := znode.Split(path); r.Code == znode.ErrNoNode {
		c.createAll(dir, "", persistentFlags, acl)
		r = c.call(op)
	}
	if r.Code != znode.OK {
		c.t.Fatalf("create %s: %v", path, r.Code)
	}
}

func TestListsAndEventsOmitProtectedData(t *testing.T) {
	forAnonymousClients(t, func(t *testing.T, m auditedMember) {
		events, err := httpcall.Open(t.Context(), httpcall.Request{Method: "GET", URL: "http://" + m.cfg.HTTPListen + "/v1/events"})
		if err != nil {
			t.Fatal(err)
		}
		defer events.Body.Close()
		stream := m.openStream("")

		// The same znodes are below "hidden" with an ACL, and below "shown" without one. Each has that word in its data.
		const id = "_c_00112233-4455-4677-8899-aabbccddeeff-"
		for _, top := range []string{"hidden", "shown"} {
			acl, limit := znode.OpenACL, "\x00\x00\x03\x09"
			if top == "hidden" {
				acl = ownerOnly
			}
			a, b, text := m.zooKeeper("ann", "password"), m.zooKeeper("ann", "password"), "text-"+top
			a.createAll("/"+top+"/x/"+id+"lock-", text, entryFlags, acl)
			b.createAll("/"+top+"/y/"+id+"latch-", text, entryFlags, acl)
			a.createAll("/"+top+"/y/"+id+"latch-", text, entryFlags, acl)
			b.createAll("/"+top+"/x/"+id+"lock-", text, entryFlags, acl) // a deadlock
			a.createAll("/"+top+"/pool/limit", limit, persistentFlags, acl)
			a.createAll("/"+top+"/pool/leases/"+id+"lease-", text, entryFlags, acl)
			a.createAll("/"+top+"/gate", `{"owner":"`+text+`","door":"rest"}`, persistentFlags, acl)
			a.createAll("/"+top+"/meeting/00112233-4455-4677-8899-aabbccddeeff", text, ephemeralFlags, acl)

			check := func(what, got, data string) {
				t.Helper()
				if strings.Contains(got, data) != (top == "shown") {
					t.Errorf("%s: %s", what, got)
				}
			}
			for _, request := range []string{
				"GET /v1/locks", "GET /v1/locks/TOP/x", "GET /v1/history/TOP/x", "GET /v1/locks/TOP/x/blockers", "GET /v1/deadlocks",
				"GET /v1/elections", "GET /v1/elections/TOP/y", "GET /v1/names", "GET /v1/names?owner=" + text,
				"GET /v1/semaphores/TOP/pool", "GET /v1/barriers", "GET /v1/barriers/TOP/gate", "GET /v1/double-barriers/TOP/meeting",
				"POST /v1/locks/TOP/x/acquire", fmt.Sprintf("GET /v1/sessions/%016x/holds", a.Session.SessionID),
			} {
				method, path, _ := strings.Cut(strings.ReplaceAll(request, "TOP", top), " ")
				_, body := m.sendAnonymously(method, path)
				check(request, body, text)
			}
			_, body := m.sendAnonymously("GET", "/v1/names?owner="+text)
			check("a search by the data", body, top+"/")
			_, body = m.sendAnonymously("GET", "/v1/semaphores/"+top+"/pool")
			check("the limit", body, `"limit":777`)
			check("the stream", fmt.Sprintf("%+v", stream.must(wire.Frame{Kind: wire.Queue, Name: top + "/x"}).Contenders), text)
		}
		for lines := bufio.NewScanner(events.Body); !strings.Contains(lines.Text(), "text-shown"); {
			if !lines.Scan() || strings.Contains(lines.Text(), "text-hidden") {
				t.Fatalf("the events have %q, %v", lines.Text(), lines.Err())
			}
		}
	})
}

func TestSessionWithProtectedZnodesIsClosedOnlyByAnAdmin(t *testing.T) {
	forAnonymousClients(t, func(t *testing.T, m auditedMember) {
		protected, open := m.zooKeeper("ann", "password"), m.zooKeeper("bob", "password")
		protected.createAll("/a/x-lock-", "", entryFlags, znode.OpenACL)
		protected.createAll("/b/x-lock-", "", entryFlags, ownerOnly)
		open.createAll("/c/x-lock-", "", entryFlags, znode.OpenACL)
		session := uint64(protected.Session.SessionID)
		path := fmt.Sprintf("/v1/sessions/%016x", session)

		if status, body := m.sendAnonymously("DELETE", path); status != http.StatusForbidden {
			t.Errorf("DELETE: %d %s; want 403", status, body)
		}
		// After an ATTACH, a client could close the session, or let a shorter TTL end it.
		if answer := m.openStream("").ask(wire.Frame{Kind: wire.Attach, Session: session}); answer.Code != wire.CodeNotPermitted {
			t.Errorf("ATTACH has the code %q; want not_permitted", answer.Code)
		}
		if status, body := m.sendAnonymously("DELETE", fmt.Sprintf("/v1/sessions/%016x", open.Session.SessionID)); status != http.StatusOK {
			t.Errorf("DELETE of a session without ACLs: %d %s", status, body)
		}

		again, err := zktest.Dial(m.cfg.ZooKeeperListen, time.Minute, protected.Session, 0)
		if err != nil {
			t.Fatalf("the session's client reconnects: %v", err)
		}
		defer again.Close()
		if response := m.send("", "DELETE", path, ""); response["state"] != "closed" {
			t.Errorf("DELETE by an admin: %v", response)
		}
	})
}
