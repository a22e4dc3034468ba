//go:build linux

package consoletest

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A guardedMember is a member that requires accounts. ann holds orders/42 there.
type guardedMember struct {
	*clustertest.Member
	cluster *clustertest.Cluster
}

func startGuarded(t *testing.T, flags ...string) guardedMember {
	t.Helper()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "orders/42", "ann")
	m := guardedMember{c.Members[0], c}
	m.requireAccounts(t, flags...)
	return m
}

// requireAccounts restarts the member with --require-account and further flags.
func (m guardedMember) requireAccounts(t *testing.T, flags ...string) {
	t.Helper()
	m.Stop(t)
	m.AddFlags(append(flags, "--require-account")...)
	m.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member is ready", func() bool {
		return m.cluster.Run(t, "health", "--ready", "--endpoints", m.socket()).Code == 0
	})
}

func (m guardedMember) socket() string { return "unix:" + filepath.Join(m.DataDir, "admin.sock") }

// createAccount returns the secret of a new account for all names.
func (m guardedMember) createAccount(t *testing.T, name, role string) string {
	t.Helper()
	return strings.TrimSpace(m.cluster.MustRun(t, "account", "create", name, "--role", role, "--names", "*", "--endpoints", m.socket()))
}

// logIn submits the login form, and waits until the footer shows the account.
func (p *tab) logIn(secret string) {
	p.Helper()
	p.fill("secret", secret+kb.Enter)
	p.wait("Log out")
}

// waitGone waits until the page shows none of the texts.
func (p *tab) waitGone(texts ...string) {
	p.Helper()
	for _, text := range texts {
		p.until("the page does not show "+text, func() bool {
			shown := p.text()
			return shown != "" && !strings.Contains(shown, text)
		})
	}
}

// waitInView waits until an element is inside the window.
func (p *tab) waitInView(selector string) {
	p.Helper()
	p.until(selector+" is in view", func() bool {
		return evaluate[bool](p, fmt.Sprintf(`(box => box?.top >= 0 && box.bottom <= innerHeight + 1)(
			document.querySelector(%q)?.getBoundingClientRect())`, selector))
	})
}

// TestLoginBehindAProxyWithTLSAndAPathPrefix goes from the proxy's address to a forced release. The proxy serves nothing
// outside its prefix, so a request that leaves the prefix is an error in the browser's console.
func TestLoginBehindAProxyWithTLSAndAPathPrefix(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	target, err := url.Parse(m.URL())
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.Handle("/tools/locks/", http.StripPrefix("/tools/locks", httputil.NewSingleHostReverseProxy(target)))
	proxy := httptest.NewTLSServer(routes)
	t.Cleanup(proxy.Close) // after the browser has closed its stream
	p := open(t, startBrowser(t), proxy.URL+"/tools/locks/", "status of 401")
	p.logIn(m.createAccount(t, "ops", "operator"))
	p.wait("Receives live events", "Grants 0/s")
	p.click("orders/42")
	p.click("Force release")
	p.fill("reason", "OPS-7"+kb.Enter)
	p.wait("orders/42 was released", "Nobody holds it")
	p.run(chromedp.Reload())
	p.wait("ops (operator)", "released by force (OPS-7)")
}

// TestLogoutLeavesNothingOfTheAccount logs out after an action, first while the member is down.
func TestLogoutLeavesNothingOfTheAccount(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	secret := m.createAccount(t, "ops", "operator")
	p := open(t, startBrowser(t), viewOf(m.Member, "#/lock/orders/42"), "status of 401", "status of 503", "ERR_")
	p.logIn(secret)
	p.click("Force release")
	p.fill("reason", "OPS-7"+kb.Enter)
	p.wait("orders/42 was released", "Member m1")

	m.Kill(t)
	p.wait("You cannot change anything here now", "These data are") // both move the footer
	p.run(chromedp.EmulateViewport(1200, 300))
	p.click("Log out")
	p.wait("You are still logged in. This member does not answer.", "ops (operator)")
	p.waitInView("footer .problem")
	m.Restart(t)
	p.wait("The service works", "Receives live events")

	p.click("Log out")
	p.wait("This member serves only clients with an account.")
	p.waitGone("orders/42", "Member m1", "ops", "You are still logged in", "Continue without a login")
	p.waitStopsReadingEvents()
}

// TestLogoutWithoutQuorumWarnsOfCopies logs out at a member that answers, but cannot end the login at the others.
func TestLogoutWithoutQuorumWarnsOfCopies(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 2, clustertest.Options{})
	m := guardedMember{c.Members[0], c}
	m.requireAccounts(t)
	secret := m.createAccount(t, "ops", "operator")
	p := open(t, startBrowser(t), viewOf(m.Member, "#/"), "status of 401", "status of 503")
	p.logIn(secret)
	c.Members[1].Kill(t)
	p.wait("You cannot change anything here now") // this moves the footer
	p.click("Log out")
	p.wait("This member serves only clients with an account.", "a copy of its cookie may still be valid", "account rotate")
	p.waitGone("You are still logged in")
	p.logIn(secret)
	p.waitGone("a copy of its cookie")
}

// TestLogoutWithoutQuorumWarnsABrowserThatHasACertificate logs out in a browser that then still has an account. A proxy presents
// the certificate for it.
func TestLogoutWithoutQuorumWarnsABrowserThatHasACertificate(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 2, clustertest.Options{Protected: true})
	m := guardedMember{c.Members[0], c}
	ca, caFile := certtest.NewCA(t, "clients"), filepath.Join(t.TempDir(), "ca.crt")
	certtest.Write(t, caFile, ca.PEM())
	m.requireAccounts(t, "--http-ca-file", caFile)
	c.MustRun(t, "account", "create", "desk", "--role", "viewer", "--names", "*", "--certificate", "CN=desk", "--endpoints", m.socket())
	secret := m.createAccount(t, "ops", "operator")
	certificate, err := tls.X509KeyPair(ca.Issue(t, "desk"))
	if err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(m.URL())
	if err != nil {
		t.Fatal(err)
	}
	member := httputil.NewSingleHostReverseProxy(target)
	member.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.Roots(t), Certificates: []tls.Certificate{certificate}}}
	proxy := httptest.NewTLSServer(member)
	t.Cleanup(proxy.Close) // after the browser has closed its stream
	p := open(t, startBrowser(t), proxy.URL+"/console/", "status of 503")
	p.wait("desk (viewer)", "Receives live events")
	p.click("Log out")
	p.wait("Without a login, you have the role viewer.")
	p.logIn(secret)
	c.Members[1].Kill(t)
	p.wait("ops (operator)", "You cannot change anything here now") // this moves the footer
	p.click("Log out")
	p.wait("Without a login, you have the role viewer.", "a copy of its cookie may still be valid", "account rotate")
	p.waitGone("You are still logged in")
}

// waitStopsReadingEvents waits until no tab has the turn to read the event stream, or waits for it.
func (p *tab) waitStopsReadingEvents() {
	p.Helper()
	p.until("the page has stopped asking for events", func() bool {
		return evaluate[bool](p, `navigator.locks.query().then(l => {
			window.turns = [...l.held, ...l.pending].filter(lock => !lock.name.includes("secret")).length
		}), window.turns === 0`)
	})
}

// TestGuestFindsBackFromTheLoginForm opens the form during an outage of a member that admits viewers, and later logs out there.
func TestGuestFindsBackFromTheLoginForm(t *testing.T) {
	t.Parallel()
	m := startGuarded(t, "--anonymous", "viewer")
	p := open(t, startBrowser(t), viewOf(m.Member, "#/lock/orders/42"), "status of 503", "ERR_")
	wantSessionLinks := func(want bool) {
		t.Helper()
		p.wait("ann has held it")
		if got := evaluate[bool](p, `!!document.querySelector('a[href^="#/session/"]')`); got != want {
			t.Errorf("the page has links to sessions: %t; want %t", got, want)
		}
	}
	continueAsGuest := func() {
		t.Helper()
		p.wait("Without a login, you have the role viewer.")
		p.waitGone("only clients with an account")
		p.click("Continue without a login")
		p.wait("No account (viewer)")
		wantSessionLinks(false)
	}
	p.wait("No account (viewer)")
	m.Kill(t)
	p.click("Log in")
	p.wait("This member does not answer")
	m.Restart(t)
	continueAsGuest()

	p.click("Log in")
	p.logIn(m.createAccount(t, "ops", "operator"))
	wantSessionLinks(true)
	p.click("Log out")
	continueAsGuest()
}
