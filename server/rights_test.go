//go:build linux

package server_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A streamClient has a stream with one session.
type streamClient struct {
	t       *testing.T
	conn    *websocket.Conn
	session uint64
	lastID  uint64
	lost    []string // the names in HOLD_LOST
}

func (m auditedMember) openStream(secret string) *streamClient {
	m.t.Helper()
	header := http.Header{}
	if secret != "" {
		header.Set("Authorization", "Bearer "+secret)
	}
	conn, _, err := websocket.Dial(m.t.Context(), "http://"+m.cfg.HTTPListen+wire.Path, &websocket.DialOptions{
		Subprotocols: []string{wire.Subprotocol}, HTTPHeader: header,
	})
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = conn.CloseNow() })
	s := &streamClient{t: m.t, conn: conn}
	s.must(wire.Frame{Kind: wire.Hello})
	s.session = s.must(wire.Frame{Kind: wire.Open, TTLMS: 600_000}).Session
	return s
}

func (s *streamClient) ask(f wire.Frame) (answer wire.Frame) {
	s.t.Helper()
	s.lastID++
	if f.ID = s.lastID; f.Session == 0 {
		f.Session = s.session
	}
	if err := s.conn.Write(s.t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &f)); err != nil {
		s.t.Fatal(err)
	}
	for answer.ID != f.ID {
		_, message, err := s.conn.Read(s.t.Context())
		if err != nil {
			s.t.Fatal(err)
		}
		var got wire.Frame
		for d := wire.NewDecoder(message); d.Next(&got) == nil; got = (wire.Frame{}) {
			switch {
			case got.Kind == wire.HoldLost:
				s.lost = append(s.lost, got.Name)
			case got.ID == f.ID:
				answer = got
			}
		}
	}
	return answer
}

func (s *streamClient) must(f wire.Frame) wire.Frame {
	s.t.Helper()
	answer := s.ask(f)
	if answer.Kind != wire.OK {
		s.t.Fatalf("kind %d for %q: %s", f.Kind, f.Name, answer.Code)
	}
	return answer
}

// losses returns the names of the holds whose loss the member has reported so far.
func (s *streamClient) losses() []string {
	s.t.Helper()
	s.must(wire.Frame{Kind: wire.Touch})
	return s.lost
}

func (s *streamClient) id() string { return fmt.Sprintf("%016x", s.session) }

func TestHolderLearnsOfEveryLoss(t *testing.T) {
	t.Parallel()
	m := auditedMember{t, memberConfig(t, "m1")}
	m.cfg.DataDir, m.cfg.ZooKeeperListen = shortDir(t), fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	m.cfg.RequireAccount, m.cfg.AuditFile = true, filepath.Join(t.TempDir(), "audit.json")
	stop, stopped := runMember(t, m.cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(m.cfg) == "ready" })
	ann, bob, ops, stranger := m.newAccount("ann", "user"), m.newAccount("bob", "user"), m.newAccount("ops", "operator"), m.newAccount("stranger", "operator")
	m.send("", "PUT", "/v1/accounts/stranger", `{"role":"operator","names":["stock"]}`)

	// Each row ends a hold in the name of the holder's session. NAME, SESSION, TICKET and NEXT are replaced.
	var audited []string
	for _, tt := range []struct {
		name         string
		acquire      wire.Frame
		method, path string
	}{
		{"release", wire.Frame{Kind: wire.Acquire}, "POST", "/v1/locks/NAME/release?session=SESSION"},
		{"reentrant", wire.Frame{Kind: wire.Acquire, Reentrant: true, Owner: "o"}, "POST", "/v1/locks/NAME/release?session=SESSION"},
		{"ticket", wire.Frame{Kind: wire.Enqueue}, "DELETE", "/v1/tickets/TICKET"},
		{"several", wire.Frame{Kind: wire.Acquire}, "POST", "/v1/multilocks/release"},
		{"permits", wire.Frame{Kind: wire.AcquirePermits, Permits: 2, PermitLimit: 2}, "POST", "/v1/semaphores/NAME/release?session=SESSION"},
		{"handover", wire.Frame{Kind: wire.Campaign}, "POST", "/v1/elections/NAME/handover?session=SESSION&candidate=NEXT"},
		{"handover-value", wire.Frame{Kind: wire.Campaign, Value: "v"}, "POST", "/v1/elections/NAME/handover?session=SESSION&candidate=NEXT"},
		{"resign-with-value", wire.Frame{Kind: wire.Campaign, Value: "v"}, "POST", "/v1/elections/NAME/resign?session=SESSION"},
		{"generation", wire.Frame{Kind: wire.Acquire}, "POST", "/v1/locks/NAME/release?session=SESSION&generation=1"},
		{
			"metadata",
			wire.Frame{Kind: wire.Acquire, Metadata: map[string]string{"door": "rest"}},
			"POST", "/v1/locks/NAME/release?session=SESSION",
		},
	} {
		for who, secret := range map[string]string{"ops": ops, "ann": ann} {
			t.Run(tt.name+" by "+who, func(t *testing.T) {
				m := auditedMember{t, m.cfg}
				holder, name := m.openStream(ann), "orders/"+tt.name+"-"+who
				tt.acquire.Name = name
				hold, body, next := holder.must(tt.acquire), "", 0.0
				switch tt.name {
				case "reentrant":
					holder.must(tt.acquire)
				case "several":
					body = `{"names":["NAME"],"session":"SESSION"}`
				case "handover", "handover-value":
					next, _ = m.send(bob, "POST", "/v1/elections/"+name+"/enqueue?ttl=10m", "")["token"].(float64)
				}
				fill := strings.NewReplacer("NAME", name, "SESSION", holder.id(), "TICKET", hold.Ticket, "NEXT", fmt.Sprintf("%.0f", next)).Replace
				for _, refused := range []string{bob, stranger} {
					if r := m.send(refused, tt.method, fill(tt.path), fill(body)); r["code"] != "not_permitted" || len(holder.losses()) > 0 {
						t.Fatalf("without the right: %v, and the holder has lost %v; want not_permitted", r, holder.lost)
					}
				}
				if r := m.send(secret, tt.method, fill(tt.path), fill(body)); r["code"] != nil {
					t.Fatal(r)
				}
				if r := m.send(ops, tt.method, fill(tt.path), fill(body)); r["code"] != nil {
					t.Errorf("the repeated request: %v", r)
				}
				if got := holder.losses(); !slices.Equal(got, []string{name}) {
					t.Errorf("the holder has lost %v; want %s", got, name)
				}
				audited = append(audited, fmt.Sprintf("rest %s secret force_release [%s] ok", who, name))
			})
		}
	}

	t.Run("the holder's own release is no loss", func(t *testing.T) {
		holder := auditedMember{t, m.cfg}.openStream(ann)
		holder.must(wire.Frame{Kind: wire.Leave, Ticket: holder.must(wire.Frame{Kind: wire.Enqueue, Name: "orders/own"}).Ticket})
		holder.must(wire.Frame{Kind: wire.Acquire, Name: "orders/own"})
		holder.must(wire.Frame{Kind: wire.Release, Name: "orders/own"})
		if got := holder.losses(); len(got) > 0 {
			t.Errorf("the holder has lost %v", got)
		}
	})

	t.Run("an application releases over REST in the session of its sidecar", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		sidecar := m.openStream(ann)
		for range 2 {
			m.send(ann, "POST", "/v1/locks/orders/app/acquire?reentrant=true&owner=app&session="+sidecar.id(), "")
		}
		for range 2 {
			if r := m.send(ann, "POST", "/v1/locks/orders/app/release?session="+sidecar.id(), ""); r["code"] != nil || len(sidecar.losses()) > 0 {
				t.Errorf("release: %v, and the sidecar has lost %v", r, sidecar.lost)
			}
		}
	})

	t.Run("a candidate with only a value resigns over REST in the session of its sidecar", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		sidecar := m.openStream(ann)
		for _, request := range []string{"campaign?value=a&", "resign?", "campaign?value=a&", "proclaim?value=b&", "resign?"} {
			r := m.send(ann, "POST", "/v1/elections/orders/app/"+request+"session="+sidecar.id(), "")
			if r["code"] != nil || len(sidecar.losses()) > 0 {
				t.Errorf("%s: %v, and the sidecar has lost %v", request, r, sidecar.lost)
			}
		}
	})

	t.Run("the selected hold decides, not another one of its session", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		holder := m.openStream(ann)
		const path = "/v1/semaphores/orders/mixed/"
		overREST := m.send(ann, "POST", path+"acquire?limit=2&session="+holder.id(), "")["token"]
		overStream := holder.must(wire.Frame{Kind: wire.AcquirePermits, Name: "orders/mixed"}).Token
		m.send(ann, "POST", fmt.Sprintf("%srelease?session=%s&token=%d", path, holder.id(), overStream), "")
		holder.must(wire.Frame{Kind: wire.AcquirePermits, Name: "orders/mixed"})
		if got := holder.losses(); len(got) != 1 {
			t.Errorf("the holder has lost %v; want the permit that it has acquired itself", got)
		}
		r := m.send(ann, "POST", fmt.Sprintf("%srelease?session=%s&token=%.0f", path, holder.id(), overREST), "")
		if r["code"] != nil || len(holder.losses()) != 1 {
			t.Errorf("release of the other permit: %v, and the holder has lost %v", r, holder.lost)
		}
		audited = append(audited, "rest ann secret force_release [orders/mixed] ok")
	})

	t.Run("only the holder downgrades", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		holder := m.openStream(ann)
		holder.must(wire.Frame{Kind: wire.Acquire, Name: "orders/rw", Mode: "write"})
		if r := m.send(ops, "POST", "/v1/locks/orders/rw/downgrade?session="+holder.id(), ""); r["field"] != "session" {
			t.Errorf("downgrade by an operator: %v; want an error for the session", r)
		}
		holder.must(wire.Frame{Kind: wire.Downgrade, Name: "orders/rw"})
	})

	t.Run("a session does not replace the right to a name", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		holder, other := m.openStream(ann), m.openStream(stranger)
		token := holder.must(wire.Frame{Kind: wire.Acquire, Name: "orders/read"}).Token
		for _, session := range []string{holder.id(), other.id(), "0000000000000007"} {
			for _, path := range []string{"locks/orders/read/keepalive?", "double-barriers/orders/read/leave?id=x&", fmt.Sprintf("locks/orders/read/release?token=%d&", token)} {
				if r := m.send(stranger, "POST", "/v1/"+path+"session="+session, ""); r["code"] != "not_permitted" {
					t.Errorf("%s with the session %s: %v; want not_permitted", path, session, r)
				}
			}
		}
		if got := other.must(wire.Frame{Kind: wire.Attach, Session: holder.session}); len(got.Names) > 0 || got.Total > 0 {
			t.Errorf("ATTACH reveals %d holds: %v", got.Total, got.Names)
		}
	})

	t.Run("a chosen number displaces the holder only for an operator", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		holder := m.openStream(ann)
		holder.must(wire.Frame{Kind: wire.Acquire, Name: "orders/zk"})
		ahead := jute.Operation{Op: jute.OpCreate, Path: "/orders/zk/x-lock--", ACL: znode.OpenACL, Flags: jute.FlagEphemeralSequential}
		if code := m.zooKeeper("bob", bob).call(ahead).Code; code != znode.ErrNoAuth || len(holder.losses()) > 0 {
			t.Fatalf("as a user: %v, and the holder has lost %v", code, holder.lost)
		}
		if code := m.zooKeeper("ops", ops).call(ahead).Code; code != znode.OK || !slices.Equal(holder.losses(), []string{"orders/zk"}) {
			t.Errorf("as an operator: %v, and the holder has lost %v; want orders/zk", code, holder.lost)
		}
	})

	t.Run("a holder releases after it has lost the right to the name", func(t *testing.T) {
		m := auditedMember{t, m.cfg}
		lock := m.send(bob, "POST", "/v1/locks/orders/late/acquire?ttl=10m", "")["session"]
		permit := m.send(bob, "POST", "/v1/semaphores/orders/pool/acquire?ttl=10m&limit=1", "")["session"]
		m.send("", "PUT", "/v1/accounts/bob", `{"role":"user","names":["stock"]}`)
		for _, action := range []string{"keepalive", "release"} {
			for object, session := range map[string]any{"locks/orders/late": lock, "semaphores/orders/pool": permit} {
				if r := m.send(bob, "POST", fmt.Sprintf("/v1/%s/%s?session=%s", object, action, session), ""); r["code"] != nil {
					t.Errorf("%s of %s: %v", action, object, r)
				}
			}
		}
	})

	stop()
	<-stopped
	entries := m.entries(m.cfg.AuditFile)
	for _, want := range audited {
		if !slices.ContainsFunc(entries, func(e string) bool { return strings.HasPrefix(e, want) }) {
			t.Errorf("the audit log lacks %q", want)
		}
	}
}
