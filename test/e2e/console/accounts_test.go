//go:build linux

package consoletest

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestOwnNewSecretStaysUntilItIsHidden replaces the only admin's secret at once, which ends their login.
func TestOwnNewSecretStaysUntilItIsHidden(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	p := open(t, startBrowser(t), viewOf(m.Member, "#/accounts"), "status of 401")
	p.logIn(m.createAccount(t, "root", "admin"))
	p.click("New secret for root")
	p.waitMatch("dialog", "This is your own account")
	p.run(chromedp.Evaluate(`document.querySelector("[name=grace]").value = "0s"`, nil))
	p.click("Create the secret")
	p.wait("This member serves only clients with an account.", "The secret of root")
	p.waitGone("root (admin)")
	p.waitStopsReadingEvents()

	secret := evaluate[string](p, `document.querySelector(".secret code").innerText`)
	p.logIn(secret)
	p.run(chromedp.EmulateViewport(1200, 300))
	p.click("New account")
	p.run(chromedp.Evaluate(`scrollTo(0, document.body.scrollHeight)`, nil))
	p.fill("name", "billing")
	p.fill("names", "orders"+kb.Enter)
	p.wait("The secret of billing")
	p.waitInView(".secret + .secret code")
	p.goTo("#/locks")
	p.wait(secret, "lk_billing_")
	p.click("Hide")
	p.waitGone(secret)
	p.click("Log out")
	p.wait("lk_billing_", "You are still logged in, because the page shows a new secret.")
	p.click("Hide")
	p.click("Log out")
	p.wait("This member serves only clients with an account.")
}

// TestRemovalNamesTheOwnAccountAndTheLastAdmin opens the dialog for a user, for each of two admins, and for the last one.
func TestRemovalNamesTheOwnAccountAndTheLastAdmin(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	m.createAccount(t, "billing", "user")
	m.createAccount(t, "deputy", "admin")
	p := open(t, startBrowser(t), viewOf(m.Member, "#/accounts"), "status of 401")
	p.logIn(m.createAccount(t, "root", "admin"))
	p.click("Remove root")
	p.waitMatch("dialog", `^Remove root\s+! This is your own account\. You are logged out at once\.\s+Its clients lose`)
	p.click("Cancel")
	for _, name := range []string{"billing", "deputy"} {
		p.click("Remove " + name)
		p.waitMatch("dialog", `^Remove `+name+`\s+Its clients lose`)
		p.click("Remove")
		p.wait(name + " was removed")
	}
	p.click("Remove root")
	p.waitMatch("dialog", `(?s)This is your own account.*It is the last admin.*admin\.sock`)
	p.click("Remove")
	p.wait("root was removed", "This member serves only clients with an account.")
}

// TestNewAccountWithAPatternIsRefused gives an account the names orders/*, which would not cover orders/7.
func TestNewAccountWithAPatternIsRefused(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	p := open(t, startBrowser(t), viewOf(m.Member, "#/accounts"), "status of 401", "status of 400")
	p.logIn(m.createAccount(t, "root", "admin"))
	p.click("New account")
	p.fill("name", "billing")
	p.fill("names", "orders/*"+kb.Enter)
	p.waitMatch("dialog .problem", `(?s)"orders/\*" has a \*.*write names as in orders or orders/42`)
	p.wait("1 account")
}
