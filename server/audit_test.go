//go:build linux

package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// An auditedMember is a running member that asks for accounts and audits everything.
type auditedMember struct {
	t   *testing.T
	cfg server.Config
}

// send sends a request and returns the response. Without a secret, it uses the admin socket.
func (m auditedMember) send(secret, method, path, body string) (response map[string]any) {
	m.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		if secret == "" {
			return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(m.cfg.DataDir, "admin.sock"))
		}
		return (&net.Dialer{}).DialContext(ctx, "tcp", m.cfg.HTTPListen)
	}}}
	r := httpcall.Request{Method: method, URL: "http://member" + path, Body: body, Header: httpcall.Bearer(secret), Via: client.Do}
	_ = json.Unmarshal(httpcall.MustSend(m.t, r).Body, &response) // stays nil for a snapshot
	return response
}

func (m auditedMember) newAccount(name, role string) (secret string) {
	m.t.Helper()
	m.send("", "PUT", "/v1/accounts/"+name, `{"role":"`+role+`","names":["orders"]}`)
	secret, ok := m.send("", "POST", "/v1/accounts/"+name+"/secrets", "")["secret"].(string)
	if !ok {
		m.t.Fatalf("the account %s has no secret", name)
	}
	return secret
}

// stream sends requests on a new stream, each after the answer to the last one.
func (m auditedMember) stream(secret string, requests ...wire.Frame) {
	m.t.Helper()
	conn, _, err := websocket.Dial(m.t.Context(), "http://"+m.cfg.HTTPListen+wire.Path, &websocket.DialOptions{
		Subprotocols: []string{wire.Subprotocol}, HTTPHeader: http.Header{"Authorization": {"Bearer " + secret}},
	})
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = conn.CloseNow() }()
	var session uint64
	for i, f := range append([]wire.Frame{{Kind: wire.Hello}, {Kind: wire.Open}}, requests...) {
		f.ID = uint64(i + 1)
		if !f.Force {
			f.Session = session
		}
		if err := conn.Write(m.t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &f)); err != nil {
			m.t.Fatal(err)
		}
		var answer wire.Frame
		for answer.ID != f.ID {
			_, message, err := conn.Read(m.t.Context())
			if err != nil {
				m.t.Fatal(err)
			}
			for d := wire.NewDecoder(message); answer.ID != f.ID && d.Next(&answer) == nil; {
			}
		}
		if f.Kind == wire.Open {
			session = answer.Session
		}
	}
}

// A zkClient is a ZooKeeper client of an auditedMember.
type zkClient struct {
	t *testing.T
	*zktest.Conn
}

func (c zkClient) call(op jute.Operation) jute.Reply {
	c.t.Helper()
	r, err := c.Call(jute.Request{Xid: 1, Operation: op})
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// zooKeeper connects a ZooKeeper client, which sends a secret.
func (m auditedMember) zooKeeper(account, secret string) zkClient {
	m.t.Helper()
	c, err := zktest.Dial(m.cfg.ZooKeeperListen, 10*time.Second, jute.ConnectResponse{}, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = c.Close() })
	login := jute.Request{Xid: jute.XidAuth, Operation: jute.Operation{Op: jute.OpAuth, Data: []byte(account + ":" + secret)}, Scheme: "digest"}
	if _, err := c.Call(login); err != nil {
		m.t.Fatal(err)
	}
	return zkClient{m.t, c}
}

// sessionID matches the names of sessions.
var sessionID = regexp.MustCompile(`[0-9a-f]{16}`)

// entries returns the entries in a file, without the fields that differ between runs, as one text for each.
func (m auditedMember) entries(file string) (list []string) {
	m.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		m.t.Fatal(err)
	}
	if regexp.MustCompile(`lk_[a-z]+_\w`).Match(text) {
		m.t.Errorf("the file has a secret:\n%s", text)
	}
	for line := range strings.Lines(string(text)) {
		var e map[string]any
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			m.t.Fatalf("line %q: %v", line, err)
		}
		text := func(key string) string {
			if e[key] == nil {
				return "-"
			}
			return fmt.Sprint(e[key])
		}
		fields := []string{text("protocol"), text("account"), text("proof"), text("action"), sessionID.ReplaceAllString(text("names"), "ID"), text("result")}
		for _, key := range []string{"token", "session"} { // they differ between runs
			if e[key] != nil {
				fields = append(fields, key)
			}
		}
		for _, key := range []string{"holder", "reason"} {
			if e[key] != nil {
				fields = append(fields, key+"="+text(key))
			}
		}
		want := "127.0.0.1:"
		if text("proof") == "socket" {
			want = fmt.Sprintf("uid:%d", os.Getuid())
		}
		if !strings.HasPrefix(text("address"), want) || text("result") == "ok" && text("action") != "login" && e["revision"] == nil {
			m.t.Errorf("the address or the revision is wrong in %s", line)
		}
		list = append(list, strings.Join(fields, " "))
	}
	return list
}

func TestAuditLog(t *testing.T) {
	t.Parallel()
	m := auditedMember{t, memberConfig(t, "m1")}
	file, reload := filepath.Join(t.TempDir(), "audit.json"), make(chan struct{})
	m.cfg.DataDir, m.cfg.ZooKeeperListen = shortDir(t), fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	m.cfg.RequireAccount, m.cfg.Audit, m.cfg.AuditFile, m.cfg.ReloadFiles = true, "all", file, reload
	stop, stopped := runMember(t, m.cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(m.cfg) == "ready" })

	ann, ops := m.newAccount("ann", "user"), m.newAccount("ops", "operator")
	m.send("", "GET", "/v1/snapshot", "")

	m.send(ann, "POST", "/v1/locks/orders/1/acquire", `{"ttl":"30s","owner":"a1","reason":"deploy"}`)
	ticket := m.send(ops, "POST", "/v1/locks/orders/1/enqueue", `{"ttl":"30s"}`)["ticket"]
	m.send(ops, "DELETE", fmt.Sprintf("/v1/tickets/%s", ticket), "")
	m.send(ann, "POST", "/v1/locks/orders/1/acquire", "")
	m.send(ops, "POST", "/v1/locks/orders/1/release", `{"force":true,"reason":"stuck"}`)
	m.send(ann, "POST", "/v1/multilocks/acquire", `{"names":["orders/1","stock"]}`)
	if r := m.send(ann, "GET", "/v1/locks/"+ann, ""); strings.Contains(fmt.Sprint(r["detail"], r["fix"]), ann) {
		t.Errorf("the error repeats the secret: %v", r)
	}
	m.send(ann, "GET", "/v1/accounts", "")
	m.send("lk_ann_wrong", "GET", "/v1/locks/orders/1", "")
	m.send(ops, "PUT", "/v1/semaphores/orders/s", `{"limit":3}`)
	session := m.send(ann, "POST", "/v1/sessions", "")["session"]
	m.send(ops, "DELETE", fmt.Sprintf("/v1/sessions/%s", session), "")
	m.send(ann, "GET", "/v1/locks/orders/1", "") // has no entry

	// The member opens a new file after a rotation.
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	reload <- struct{}{}
	quorumtest.Eventually(t, "there is a new file", func() bool { _, err := os.Stat(file); return err == nil })

	m.stream(ann, wire.Frame{Kind: wire.Acquire, Name: "orders/2", Owner: "a2"}, wire.Frame{Kind: wire.Queue, Name: "stock"})
	m.stream(ops, wire.Frame{Kind: wire.Release, Name: "orders/2", Force: true, Reason: "late"}, wire.Frame{Kind: wire.Close})

	a, o := m.zooKeeper("ann", ann), m.zooKeeper("ops", ops)
	lock := jute.Operation{Op: jute.OpCreate, Path: "/orders/2/lock-", ACL: znode.OpenACL, Flags: jute.FlagEphemeralSequential}
	first, second := a.call(lock).Path, a.call(lock).Path
	a.call(jute.Operation{Op: jute.OpDelete, Path: first, Version: -1})
	o.call(jute.Operation{Op: jute.OpDelete, Path: second, Version: -1})
	a.call(jute.Operation{Op: jute.OpGetData, Path: "/zookeeper/config"}) // as Curator does on every connection: no entry
	a.call(jute.Operation{Op: jute.OpGetData, Path: "/stock"})
	a.call(jute.Operation{Op: jute.OpCreate, Path: "/stock", ACL: znode.OpenACL})
	a.call(jute.Operation{Op: jute.OpCloseSession})
	stranger := m.zooKeeper("ann", "no secret")
	stranger.call(jute.Operation{Op: jute.OpGetData, Path: "/stock"})
	stranger.call(jute.Operation{Op: jute.OpCreate, Path: "/stock", ACL: znode.OpenACL})
	m.zooKeeper("ann", "lk_ann_wrong")

	stop()
	<-stopped
	after := m.entries(file)
	if got := append(m.entries(file+".1"), after...); !slices.Equal(got, auditedRequests) || len(after) == 0 {
		t.Errorf("the entries are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(auditedRequests, "\n"))
	}
}

// auditedRequests are the entries of TestAuditLog: protocol, account, proof, action, names, result, and the other fields.
var auditedRequests = []string{
	"rest - socket set_account [ann] ok",
	"rest - socket add_secret [ann] ok",
	"rest - socket set_account [ops] ok",
	"rest - socket add_secret [ops] ok",
	"rest - socket snapshot - ok",
	"rest ann secret acquire [orders/1] ok token reason=deploy",
	"rest ops secret acquire [orders/1] waiting token",
	"rest ops secret release [orders/1] ok token",
	"rest ann secret acquire [orders/1] lock_held",
	"rest ops secret force_release [orders/1] ok token session holder=a1 reason=stuck",
	"rest ann secret acquire [orders/1 stock] not_permitted",
	"rest ann secret GET /v1/locks/{name} [lk_ann_[hidden]] not_permitted",
	"rest ann secret GET /v1/accounts - not_permitted",
	"rest - - GET /v1/locks/{name} [orders/1] unauthenticated",
	"rest ops secret set_limit [orders/s] ok",
	"rest ops secret force_close_session [ID] ok",
	"stream ann secret acquire [orders/2] ok token",
	"stream ann secret queue [stock] not_permitted",
	"stream ops secret force_release [orders/2] ok token session holder=a2 reason=late",
	"stream ops secret close_session [ID] ok",
	"zookeeper ann secret login [ann] ok",
	"zookeeper ops secret login [ops] ok",
	"zookeeper ann secret acquire [orders/2] ok token",
	"zookeeper ann secret acquire [orders/2] ok token",
	"zookeeper ann secret release [orders/2] ok token",
	"zookeeper ops secret force_release [orders/2] ok token session",
	"zookeeper ann secret getData [stock] not_permitted",
	"zookeeper ann secret create [stock] not_permitted",
	"zookeeper ann secret close_session [ID] ok",
	"zookeeper - none getData [stock] not_permitted",
	"zookeeper - none create [stock] not_permitted",
	"zookeeper - none login - unauthenticated",
}
