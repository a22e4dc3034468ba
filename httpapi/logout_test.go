package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// loggedIn returns a browser with a new login.
func loggedIn(t *testing.T, url, secret string) *browser {
	t.Helper()
	b := &browser{t: t}
	if status, r := b.send("POST", url+"/v1/login", `{"secret":"`+secret+`"}`); status != http.StatusOK {
		t.Fatalf("login: %d %v", status, r)
	}
	return b
}

// copied returns a browser with a copy of b's cookie.
func (b *browser) copied() *browser { return &browser{t: b.t, cookie: b.cookie} }

func TestLogoutEndsOnlyItsLoginAtEveryMemberAlsoAfterARestart(t *testing.T) {
	members := membertest.Start(t, 3)
	serve := func(m *membertest.Member) string {
		return serveWithPolicy(t, newAPIOf(t, m, nil), access.Policy{RequireAccount: true})
	}
	admin := accountServer{t: t, adminAt: serveWithPolicy(t, newAPIOf(t, members[0], nil), access.Policy{LocalAdmin: true})}
	secret, url := admin.newAccount("ops", `{"role":"viewer","names":["*"]}`), serve(membertest.WaitFollower(t, members...))
	colleague := loggedIn(t, url, secret)
	var ended []*browser
	for range 8 {
		ended = append(ended, loggedIn(t, url, secret))
	}
	var wg sync.WaitGroup
	for _, b := range append(ended, ended[0]) { // all at once, and one of them twice
		wg.Go(func() {
			if status, r := b.copied().send("DELETE", url+"/v1/login", ""); status != http.StatusOK {
				t.Errorf("logout: %d %v", status, r)
			}
		})
	}
	wg.Wait()
	if _, r := admin.send("admin", "GET", "/v1/accounts", ""); strings.Contains(jsonText(r), "logouts") {
		t.Errorf("the accounts are %v; want only ops", r)
	}
	if status, r := admin.send("admin", "DELETE", "/v1/accounts/ops~logouts", ""); status != http.StatusNotFound {
		t.Errorf("removing the logouts like an account: %d %v; want 404", status, r)
	}
	check := func(when string) {
		for _, m := range members {
			membertest.CheckError(t, "Sync", m.Store.Sync(membertest.StepContext(t)), nil)
			url := serve(m)
			for _, b := range ended {
				if status, _ := b.copied().send("GET", url+"/v1/whoami", ""); status != http.StatusUnauthorized {
					t.Errorf("%s, a copy of the cookie gets %d at %s; want 401", when, status, m.Name())
				}
			}
			for _, b := range []*browser{colleague, loggedIn(t, url, secret)} {
				if status, _ := b.send("GET", url+"/v1/whoami", ""); status != http.StatusOK {
					t.Errorf("%s, another login gets %d at %s", when, status, m.Name())
				}
			}
		}
	}
	check("after the logout")
	membertest.RestartAll(t, members)
	check("after a restart")

	members[0].Store.View(func(tree *znode.Tree, _ int64) {
		after := func(d time.Duration) []string { return tree.Reapable(time.Now().Add(d).UnixMilli(), 10) }
		if early, late := after(access.LoginLifetime), after(2*access.LoginLifetime); len(early) != 0 || len(late) != 1 {
			t.Errorf("%q expire with the logins, and %q later; want the logouts to expire later", early, late)
		}
	})
}

func TestEventStreamEndsWithItsLoginAndSendsNothingLater(t *testing.T) {
	s, _ := newAccountServer(t)
	secret := s.newAccount("ops", `{"role":"admin"}`)
	b := loggedIn(t, s.url, secret)
	stream := openEvents(t, s.url, b)
	defer stream.Close()
	b.send("DELETE", s.url+"/v1/login", "")
	if status, r := s.send(secret, "POST", "/v1/locks/orders/acquire", `{"ttl":"30s"}`); status != http.StatusOK {
		t.Fatalf("acquire: %d %v", status, r)
	}
	if events, err := io.ReadAll(stream); err != nil || strings.Contains(string(events), "orders") {
		t.Errorf("the stream sends %q, and ends with %v; want its end, and no event", events, err)
	}
}

func TestIdleEventStreamEndsCleanlyWithItsLogin(t *testing.T) {
	t.Parallel()
	s, _ := newAccountServer(t, func(c *Config) { c.Limits.WriteTimeout, c.Limits.Heartbeat = 2*time.Second, 3*time.Second })
	b := loggedIn(t, s.url, s.newAccount("ops", `{"role":"admin"}`))
	stream := openEvents(t, s.url, b)
	defer stream.Close()
	b.send("DELETE", s.url+"/v1/login", "")
	if _, err := io.ReadAll(stream); err != nil {
		t.Errorf("the stream ends with %v; want a complete response", err)
	}
}

// openEvents opens an event stream with the browser's login.
func openEvents(t *testing.T, url string, b *browser) io.ReadCloser {
	t.Helper()
	r, err := http.NewRequestWithContext(membertest.StepContext(t), http.MethodGet, url+"/v1/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.AddCookie(b.cookie)
	stream, err := http.DefaultClient.Do(r)
	if err != nil || stream.StatusCode != http.StatusOK {
		t.Fatal(stream, err)
	}
	return stream.Body
}

func TestLogoutWithoutQuorumRemovesTheCookieAndReportsTheRest(t *testing.T) {
	members := membertest.Start(t, 3)
	a := newAPIOf(t, members[0], nil)
	admin := accountServer{t: t, adminAt: serveWithPolicy(t, a, access.Policy{LocalAdmin: true})}
	url := serveWithPolicy(t, a, access.Policy{RequireAccount: true})
	b := loggedIn(t, url, admin.newAccount("ops", `{"role":"admin"}`))
	membertest.Isolate(members[0])
	status, r := b.send("DELETE", url+"/v1/login", "")
	if status != http.StatusServiceUnavailable || b.cookie != nil || !strings.Contains(fmt.Sprint(r["detail"]), "may still be valid") {
		t.Errorf("logout: %d %v, cookie %v; want 503 with a warning, and no cookie", status, r, b.cookie)
	}
}
