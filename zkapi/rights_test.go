package zkapi_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// A protected is a member that asks for accounts. Its port accepts connections with and without TLS.
type protected struct {
	address string
	clients *certtest.CA
	roots   *x509.CertPool
}

var protectedMember = &zktest.Shared[*protected]{Start: startProtected}

func startProtected(tb testing.TB) *protected {
	dir, ca := tb.TempDir(), certtest.NewCA(tb, "members")
	p := &protected{clients: certtest.NewCA(tb, "clients"), roots: x509.NewCertPool()}
	p.roots.AddCert(ca.Cert)
	files := server.TLS{CertFile: filepath.Join(dir, "crt"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	cert, key := ca.Issue(tb, "member")
	certtest.Write(tb, files.CertFile, cert)
	certtest.Write(tb, files.KeyFile, key)
	certtest.Write(tb, files.CAFile, p.clients.PEM())
	at, stop, err := startMember(func(cfg *server.Config) { cfg.HTTPTLS = files })
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := stop(); err != nil {
			tb.Error(err)
		}
	})
	p.address = at.ZooKeeper
	return p
}

// dialTLS connects with a certificate for the subject, or without one if the subject is empty.
func (p *protected) dialTLS(t *testing.T, subject string) *client {
	t.Helper()
	cfg := &tls.Config{RootCAs: p.roots}
	if subject != "" {
		pair, err := tls.X509KeyPair(p.clients.Issue(t, subject))
		if err != nil {
			t.Fatal(err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	nc, err := tls.Dial("tcp", p.address, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	return &client{t: t, nc: nc}
}

// open opens a session.
func (c *client) open() *client {
	c.t.Helper()
	if c.handshake(jute.ConnectRequest{Timeout: longTimeout}) == nil {
		c.t.Fatal("no session")
	}
	return c
}

func (c *client) logIn(payload string) znode.Code {
	c.t.Helper()
	return c.call(jute.Request{Operation: jute.Operation{Op: jute.OpAuth, Data: []byte(payload)}, Scheme: "digest"}).Code
}

// asSuper connects as the super user.
func (p *protected) asSuper(t *testing.T) *client {
	t.Helper()
	c := dialAt(t, p.address).open()
	c.auth("super:test")
	return c
}

func secretOf(account, text string) string { return "lk_" + account + "_" + text }

// setAccount creates or replaces an account. secrets has the texts of the secrets, with the time at which each expires.
func (p *protected) setAccount(t *testing.T, name string, a znode.Account, secrets map[string]time.Time) {
	t.Helper()
	for text, expires := range secrets {
		a.Secrets = append(a.Secrets, znode.Secret{SHA256: access.HashSecret(secretOf(name, text)), Expires: expires})
	}
	data, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	c, path := p.asSuper(t), znode.AccountsPath+"/"+name
	c.call(jute.Request{Operation: create(znode.AccountsPath, 0)}) // may exist
	if r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpCreate, Path: path, Data: data, ACL: znode.OpenACL}}); r.Code == znode.ErrNodeExists {
		c.do(set(path, string(data)), znode.OK)
	} else if r.Code != znode.OK {
		t.Fatal(r.Code)
	}
}

var forever = map[string]time.Time{"secret": {}}

// All numbers of requests, also those that no version of ZooKeeper has: a new operation must not forget the check.
func TestEveryOperationNeedsAnAccount(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	p.setAccount(t, "unused", znode.Account{Role: znode.User, Names: []string{"unused"}}, forever)
	for name, connect := range map[string]func(t *testing.T) *client{
		"without TLS":         func(t *testing.T) *client { return dialAt(t, p.address) },
		"without certificate": func(t *testing.T) *client { return p.dialTLS(t, "") },
		"with a certificate that no account lists": func(t *testing.T) *client { return p.dialTLS(t, "stranger") },
	} {
		t.Run(name, func(t *testing.T) {
			c := connect(t).open()
			c.auth("someone:password") // a digest that is no secret gives no rights
			for op := jute.Op(-20); op < 200; op++ {
				q := jute.Request{Operation: jute.Operation{Op: op, Path: "/", ACL: znode.OpenACL}}
				want := znode.ErrNoAuth
				switch op {
				case jute.OpCloseSession, jute.OpAuth:
					continue
				case jute.OpPing:
					want = znode.OK
				case jute.OpSASL:
					want = znode.ErrAuthFailed
				}
				if r := c.call(q); r.Code != want {
					t.Errorf("%v: %v; want %v", op, r.Code, want)
				}
			}
			if r := c.call(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}}); r.Code != znode.OK {
				t.Errorf("closeSession: %v", r.Code)
			}
		})
	}
}

// An account for orders may use no operation on /secret.
func TestEveryOperationChecksTheName(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	super := p.asSuper(t)
	super.do(create("/secret", 0), znode.OK)
	super.do(create("/secret/a", 0), znode.OK)
	super.do(create("/secret/e", jute.FlagEphemeral), znode.OK)
	p.setAccount(t, "walker", znode.Account{Role: znode.Operator, Names: []string{"orders"}}, forever)
	acl := func(op jute.Op) jute.Operation {
		return jute.Operation{Op: op, Path: "/secret/a", ACL: znode.OpenACL, Version: -1}
	}
	creation := func(op jute.Op, flags int32) jute.Operation {
		return jute.Operation{Op: op, Path: "/secret/new", ACL: znode.OpenACL, Flags: flags, TTL: 1000}
	}
	lists := watch.Lists{
		Data: []string{"/secret/a", "/secret/none"}, Exist: []string{"/secret/a"}, Children: []string{"/secret", "/"},
		Persistent: []string{"/secret"}, Recursive: []string{"/", "/secret"},
	}
	type row struct {
		q    jute.Request
		want znode.Code
	}
	table := map[jute.Op]row{
		jute.OpCreate:               {jute.Request{Operation: creation(jute.OpCreate, 0)}, znode.ErrNoAuth},
		jute.OpCreate2:              {jute.Request{Operation: creation(jute.OpCreate2, jute.FlagEphemeralSequential)}, znode.ErrNoAuth},
		jute.OpCreateContainer:      {jute.Request{Operation: creation(jute.OpCreateContainer, jute.FlagContainer)}, znode.ErrNoAuth},
		jute.OpCreateTTL:            {jute.Request{Operation: creation(jute.OpCreateTTL, jute.FlagTTL)}, znode.ErrNoAuth},
		jute.OpDelete:               {jute.Request{Operation: acl(jute.OpDelete)}, znode.ErrNoAuth},
		jute.OpExists:               {jute.Request{Operation: acl(jute.OpExists)}, znode.ErrNoAuth},
		jute.OpGetData:              {jute.Request{Operation: acl(jute.OpGetData)}, znode.ErrNoAuth},
		jute.OpSetData:              {jute.Request{Operation: acl(jute.OpSetData)}, znode.ErrNoAuth},
		jute.OpGetACL:               {jute.Request{Operation: acl(jute.OpGetACL)}, znode.ErrNoAuth},
		jute.OpSetACL:               {jute.Request{Operation: acl(jute.OpSetACL)}, znode.ErrNoAuth},
		jute.OpGetChildren:          {jute.Request{Operation: get(jute.OpGetChildren, "/", false)}, znode.ErrNoAuth},
		jute.OpGetChildren2:         {jute.Request{Operation: get(jute.OpGetChildren2, "", true)}, znode.ErrNoAuth},
		jute.OpGetAllChildrenNumber: {jute.Request{Operation: acl(jute.OpGetAllChildrenNumber)}, znode.ErrNoAuth},
		jute.OpAddWatch:             {jute.Request{Operation: get(jute.OpAddWatch, "/", false), Mode: 1}, znode.ErrNoAuth},
		jute.OpMulti:                {jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: []jute.Operation{acl(jute.OpCheck)}}, znode.ErrNoAuth},
		jute.OpMultiRead:            {jute.Request{Operation: jute.Operation{Op: jute.OpMultiRead}, Ops: []jute.Operation{acl(jute.OpGetData), get(jute.OpGetChildren, "/secret", false)}}, znode.ErrNoAuth},

		// These tell nothing about other names.
		jute.OpSetWatches:    {jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches}, Watches: lists}, znode.OK},
		jute.OpSetWatches2:   {jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches2}, Watches: lists}, znode.OK},
		jute.OpGetEphemerals: {jute.Request{Operation: get(jute.OpGetEphemerals, "/", false)}, znode.OK},
		jute.OpCheckWatches:  {jute.Request{Operation: acl(jute.OpCheckWatches), Mode: 3}, znode.ErrNoWatcher},
		jute.OpRemoveWatches: {jute.Request{Operation: acl(jute.OpRemoveWatches), Mode: 3}, znode.ErrNoWatcher},
		jute.OpSync:          {jute.Request{Operation: acl(jute.OpSync)}, znode.OK},
		jute.OpReconfig:      {jute.Request{Operation: acl(jute.OpReconfig)}, znode.ErrReconfigDisabled},
		jute.OpWhoAmI:        {jute.Request{Operation: acl(jute.OpWhoAmI)}, znode.OK},
		jute.OpPing:          {jute.Request{Operation: acl(jute.OpPing)}, znode.OK},
		jute.OpSASL:          {jute.Request{Operation: acl(jute.OpSASL)}, znode.ErrAuthFailed},
		jute.OpAuth:          {jute.Request{Operation: jute.Operation{Op: jute.OpAuth, Data: []byte("a:b")}, Scheme: "digest"}, znode.OK},

		// No client may send these.
		jute.OpNotification:    {jute.Request{Operation: acl(jute.OpNotification)}, znode.ErrUnimplemented},
		jute.OpCheck:           {jute.Request{Operation: acl(jute.OpCheck)}, znode.ErrUnimplemented},
		jute.OpDeleteContainer: {jute.Request{Operation: acl(jute.OpDeleteContainer)}, znode.ErrUnimplemented},
		jute.OpCreateSession:   {jute.Request{Operation: acl(jute.OpCreateSession)}, znode.ErrUnimplemented},
		jute.OpError:           {jute.Request{Operation: acl(jute.OpError)}, znode.ErrUnimplemented},
		jute.OpCloseSession:    {jute.Request{Operation: acl(jute.OpCloseSession)}, znode.OK},
	}
	for op := jute.Op(-20); op < 200; op++ {
		row, ok := table[op]
		switch {
		case strings.HasPrefix(op.String(), "op "):
			continue // unknown
		case !ok:
			t.Errorf("%v is missing in the table", op)
			continue
		}
		t.Run(op.String(), func(t *testing.T) {
			c := p.dialTLS(t, "").open()
			c.auth("walker:" + secretOf("walker", "secret"))
			r := c.call(row.q)
			codes := []znode.Code{r.Code}
			if r.Code == znode.OK && len(row.q.Ops) > 0 {
				codes = nil
				for _, part := range r.Results {
					codes = append(codes, part.Code)
				}
			}
			if len(codes) == 0 || slices.ContainsFunc(codes, func(code znode.Code) bool { return code != row.want }) {
				t.Errorf("%v; want %v", codes, row.want)
			}
			if len(r.Children) > 0 || len(r.Data) > 0 || r.Stat != (znode.Stat{}) || len(c.events) > 0 {
				t.Errorf("the reply reveals %+v, %+v", r, c.events)
			}
		})
	}
}

// A client sets its watches again after it has lost rights. Those of exists on a parent stay.
func TestWatchesRevealNoOtherNames(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	p.setAccount(t, "watcher", znode.Account{Role: znode.Viewer, Names: []string{"w/mine"}}, forever)
	c, super := p.dialTLS(t, "").open(), p.asSuper(t)
	c.auth("watcher:" + secretOf("watcher", "secret"))
	super.do(create("/w", 0), znode.OK)
	since := super.do(create("/w/mine", 0), znode.OK).Zxid
	c.do(get(jute.OpExists, "/w", true), znode.OK)
	all := []string{"/", "/w", "/w/mine", "/w/other", znode.AccountsPath}
	c.call(jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches2}, Since: since, Watches: watch.Lists{
		Data: []string{"/w"}, Exist: []string{"/w/other"}, Children: all, Persistent: all, Recursive: all,
	}})
	if len(c.events) > 0 {
		t.Errorf("setWatches reports %v", c.eventList())
	}
	super.do(create("/w/other", 0), znode.OK)
	super.do(set("/w/mine", "x"), znode.OK)
	super.do(set("/w", "x"), znode.OK)
	c.call(jute.Request{Operation: jute.Operation{Op: jute.OpSync, Path: "/"}})
	want := []watch.Event{{Type: watch.NodeDataChanged, Path: "/w/mine"}, {Type: watch.NodeDataChanged, Path: "/w"}}
	if got := c.eventList(); !reflect.DeepEqual(got, want) {
		t.Errorf("events %v; want %v", got, want)
	}
}

// Accounts are also protected on a listener that asks for none.
func TestAccountsAreHidden(t *testing.T) {
	p := protectedMember.Use(t)
	p.setAccount(t, "all", znode.Account{Role: znode.Operator, Names: []string{"*"}}, forever)
	operator := p.dialTLS(t, "").open()
	operator.auth("all:" + secretOf("all", "secret"))
	open := &protected{address: member.ZooKeeper}
	open.setAccount(t, "all", znode.Account{Role: znode.Operator}, nil)
	path := znode.AccountsPath + "/all"
	for name, c := range map[string]*client{"operator": operator, "client of an open listener": connect(t)} {
		t.Run(name, func(t *testing.T) {
			c.t = t
			for _, op := range []jute.Op{jute.OpExists, jute.OpGetData, jute.OpGetChildren, jute.OpGetACL, jute.OpGetAllChildrenNumber} {
				c.do(get(op, path, false), znode.ErrNoAuth)
			}
			lists := watch.Lists{Data: []string{path}, Exist: []string{path}, Children: []string{znode.AccountsPath}}
			c.call(jute.Request{Operation: jute.Operation{Op: jute.OpSetWatches}, Watches: lists})
			if len(c.events) > 0 {
				t.Errorf("setWatches reports %v", c.eventList())
			}
			c.do(get(jute.OpGetChildren, "/", false), znode.OK)
		})
	}
	super := open.asSuper(t)
	super.do(remove(path), znode.OK)
	super.do(remove(znode.AccountsPath), znode.OK)
}

// The password of a session is enough to continue it, but not after its account was removed.
func TestRemovedAccountLosesItsSessions(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	p.setAccount(t, "leaver", znode.Account{Role: znode.User, Names: []string{"leaver"}}, forever)
	first := p.dialTLS(t, "").open()
	first.auth("leaver:" + secretOf("leaver", "secret"))
	first.do(create("/leaver", jute.FlagEphemeral), znode.OK)
	resume := func() *client {
		c := p.dialTLS(t, "")
		c.handshake(jute.ConnectRequest{Timeout: longTimeout, SessionID: first.session.SessionID, Password: first.session.Password[:]})
		return c
	}
	second := resume() // without a login
	if second.session.SessionID != first.session.SessionID {
		t.Fatal("the client cannot continue its session")
	}
	p.asSuper(t).do(remove(znode.AccountsPath+"/leaver"), znode.OK)
	second.expectClosed()
	if id := resume().session.SessionID; id != 0 {
		t.Errorf("the client continues the session %x of a removed account", id)
	}
}

func TestLogIn(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	p.setAccount(t, "billing", znode.Account{Role: znode.User, Names: []string{"billing"}}, map[string]time.Time{"secret": {}, "expired": time.Now().Add(-time.Minute)})
	p.setAccount(t, "my_team", znode.Account{Role: znode.User, Names: []string{"billing"}}, forever)
	for _, tt := range []struct {
		name, payload string
		plain         bool
		want          znode.Code
	}{
		{"right", "billing:lk_billing_secret", false, znode.OK},
		{"with the line break of its file", "billing:lk_billing_secret\r\n", false, znode.OK},
		{"name with an underscore", "my_team:lk_my_team_secret", false, znode.OK},
		{"wrong secret", "billing:lk_billing_wrong", false, znode.ErrAuthFailed},
		{"expired", "billing:lk_billing_expired", false, znode.ErrAuthFailed},
		{"another account's name", "my_team:lk_billing_secret", false, znode.ErrAuthFailed},
		{"secret for another account's name", "billing:lk_my_team_secret", false, znode.ErrAuthFailed},
		{"no such account", "nobody:lk_nobody_secret", false, znode.ErrAuthFailed},
		{"no name", ":lk_billing_secret", false, znode.ErrAuthFailed},
		{"without TLS", "billing:lk_billing_secret", true, znode.ErrAuthFailed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := dialAt(t, p.address)
			if !tt.plain {
				c = p.dialTLS(t, "")
			}
			c.open()
			if code := c.logIn(tt.payload); code != tt.want {
				t.Fatalf("%v; want %v", code, tt.want)
			}
			if tt.want != znode.OK {
				c.expectClosed()
				return
			}
			c.do(create("/billing/x", 0), znode.ErrNoNode)
		})
	}
}

// reopen connects again to the session of c, with a new certificate for the subject.
func (p *protected) reopen(t *testing.T, c *client, subject string) *client {
	t.Helper()
	again := p.dialTLS(t, subject)
	again.handshake(jute.ConnectRequest{Timeout: longTimeout, SessionID: c.session.SessionID, Password: c.session.Password[:]})
	if again.session.SessionID != c.session.SessionID {
		t.Fatal("the session is gone")
	}
	return again
}

func TestConnectionEndsWhenItsAccountChanges(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	account := znode.Account{Role: znode.User, Names: []string{"rotated"}}
	p.setAccount(t, "rotated", account, map[string]time.Time{"old": {}})
	c := p.dialTLS(t, "").open()
	c.auth("rotated:lk_rotated_old")
	c.do(create("/rotated", 0), znode.OK)
	own := create("/rotated/e", jute.FlagEphemeral)
	own.ACL = []znode.ACL{{Perms: znode.PermAll, Scheme: "auth"}}
	c.do(own, znode.OK)

	dialAt(t, p.address).open().call(jute.Request{Operation: set(znode.AccountsPath+"/rotated", "")}) // refused
	other := p.dialTLS(t, "").open()
	other.auth("rotated:lk_rotated_old")
	other.do(set(znode.AccountsPath+"/rotated", ""), znode.ErrNoAuth)
	other.do(get(jute.OpExists, "/rotated", false), znode.OK)
	c.do(get(jute.OpExists, "/rotated", false), znode.OK) // a refused change closes no connection

	const grace = 4 * time.Second
	end := time.Now().Add(grace)
	p.setAccount(t, "rotated", account, map[string]time.Time{"old": end, "new": {}})
	c.expectClosed() // although the client sends nothing
	c = p.reopen(t, c, "")
	if code := c.logIn("rotated:lk_rotated_old"); code != znode.OK && time.Now().Before(end) {
		t.Fatalf("during the grace period: %v", code)
	}
	for closed := false; !closed; time.Sleep(100 * time.Millisecond) { // the client's pings, until the secret expires
		c.send(jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}})
		_, ok := c.readReply(jute.OpPing)
		closed = !ok
	}
	if time.Now().Before(end) {
		t.Error("the connection ended during the grace period")
	}
	c = p.reopen(t, c, "")
	if code := c.logIn("rotated:lk_rotated_old"); code != znode.ErrAuthFailed {
		t.Errorf("after the grace period: %v", code)
	}
	c = p.reopen(t, c, "")
	c.auth("rotated:lk_rotated_new")
	c.do(set("/rotated/e", "x"), znode.OK) // its ACL names the account, not the old secret

	p.asSuper(t).do(remove(znode.AccountsPath+"/rotated"), znode.OK)
	c.expectClosed()
	if code := p.dialTLS(t, "").open().logIn("rotated:lk_rotated_new"); code != znode.ErrAuthFailed {
		t.Errorf("after the removal of the account: %v", code)
	}
}

// TestCertificateIdentifiesAccount shows statements 26 and 107.
func TestCertificateIdentifiesAccount(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	c := p.dialTLS(t, "worker").open()
	c.do(create("/certs", 0), znode.ErrNoAuth)
	account := znode.Account{Role: znode.User, Names: []string{"certs"}, Certificates: []string{"CN=worker", "CN=other"}}
	p.setAccount(t, "certs", account, nil)
	c.expectClosed() // so that the client gets its new rights
	c = p.reopen(t, c, "worker")
	c.do(create("/certs", 0), znode.OK)
	want := []znode.Credential{{Scheme: "ip", ID: "127.0.0.1"}, {Scheme: "x509", ID: "CN=worker"}, {Scheme: "account", ID: "certs"}}
	if who := c.do(jute.Operation{Op: jute.OpWhoAmI}, znode.OK).Who; !reflect.DeepEqual(who, want) {
		t.Errorf("whoAmI returned %v", who)
	}
	for scheme, want := range map[string]znode.Code{"x509": znode.OK, "world": znode.ErrAuthFailed} {
		if r := p.reopen(t, c, "worker").call(jute.Request{Operation: jute.Operation{Op: jute.OpAuth}, Scheme: scheme}); r.Code != want {
			t.Errorf("auth with the scheme %s: %v", scheme, r.Code)
		}
	}
	c = p.reopen(t, c, "worker")
	own := create("/certs/own", 0)
	own.ACL = []znode.ACL{{Perms: znode.PermAll, Scheme: "x509", ID: "CN=worker"}}
	c.do(own, znode.OK)
	c.do(get(jute.OpGetData, "/certs/own", false), znode.OK)
	other := p.dialTLS(t, "other").open()
	other.do(get(jute.OpGetData, "/certs/own", false), znode.ErrNoAuth)
	other.do(set("/certs/own", "x"), znode.ErrNoAuth)

	p.setAccount(t, "certadmin", znode.Account{Role: znode.Admin, Certificates: []string{"CN=admin"}}, nil)
	admin := p.dialTLS(t, "admin").open()
	admin.do(get(jute.OpGetData, "/certs/own", false), znode.OK) // like writes, reads of an admin pass every ACL
	admin.do(set("/certs/own", "x"), znode.OK)
	if r := admin.do(get(jute.OpGetData, znode.AccountsPath+"/certs", false), znode.OK); !strings.Contains(string(r.Data), "CN=worker") {
		t.Errorf("the account is %s", r.Data)
	}
}

func TestFourLetterWordsNeedAnAccount(t *testing.T) {
	p := protectedMember.Use(t)
	t.Parallel()
	p.setAccount(t, "monitor", znode.Account{Role: znode.Viewer, Names: []string{"*"}, Certificates: []string{"CN=monitor"}}, nil)
	p.setAccount(t, "narrow", znode.Account{Role: znode.Operator, Names: []string{"orders"}, Certificates: []string{"CN=narrow"}}, nil)
	at, stop, err := startMember(func(cfg *server.Config) { cfg.RequireAccount, cfg.Anonymous = true, "viewer" })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
	for word := range strings.SplitSeq(zkapi.DefaultFourLetterWords, ",") {
		for client, tt := range map[string]struct {
			c  *client
			ok bool
		}{
			"without account":              {dialAt(t, p.address), word == "ruok"},
			"account for some names":       {p.dialTLS(t, "narrow"), word == "ruok"},
			"viewer":                       {p.dialTLS(t, "monitor"), true},
			"member with anonymous viewer": {dialAt(t, at.ZooKeeper), true},
		} {
			if answer := tt.c.fourLetterWord(word); strings.Contains(answer, word+" needs an account") == tt.ok {
				t.Errorf("%s, %s: %q", word, client, answer)
			}
		}
	}
}
