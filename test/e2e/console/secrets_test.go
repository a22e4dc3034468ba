//go:build linux

package consoletest

import (
	"context"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestAccountsLoseNothingUnseen follows an admin with a new secret, and then an operator with limited names, in one browser.
func TestAccountsLoseNothingUnseen(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	chromium := startBrowser(t)
	p := open(t, chromium, viewOf(m.Member, "#/accounts"), "status of 401", "a script opened a dialog")
	p.logIn(m.createAccount(t, "root", "admin"))
	for _, name := range []string{"a/b", ".."} {
		p.click("New account")
		p.fill("name", name+kb.Enter)
		p.waitMatch("dialog .problem", "is not the name of an account")
		p.click("Cancel")
		r := m.cluster.Run(t, "account", "create", name, "--role", "admin", "--endpoints", m.socket())
		if !strings.Contains(r.Err, "is not the name of an account") {
			t.Errorf("account create %s prints %s", name, r.Err)
		}
	}
	p.click("New account")
	p.run(chromedp.Evaluate(`document.querySelector("[name=role]").value = "operator"`, nil))
	p.fill("name", "oncall")
	p.fill("names", "orders"+kb.Enter)
	p.wait("The secret of oncall")
	secret := evaluate[string](p, `document.querySelector(".secret code").innerText`)
	p.checkCopy(secret)
	p.declineReload()
	p.wait(secret)

	p.goTo("#/")
	p.click("Log out")
	p.wait("You are still logged in, because the page shows a new secret.")
	other := open(t, chromium, viewOf(m.Member, "#/"), "status of 401")
	other.click("Log out")
	other.wait("You are still logged in, because another tab shows a new secret.")
	p.click("Hide")
	p.waitGone("You are still logged in")
	other.waitGone("You are still logged in")
	other.click("Log out")
	other.logIn(secret)

	hold := m.cluster.MustRun(t, "acquire", "stock", "--ttl", "30m", "--json", "--endpoints", m.socket())
	_, session, _ := strings.Cut(hold, `"session": "`)
	other.goTo("#/session/" + session[:16])
	other.click("Close the session")
	other.waitMatch("dialog", `may also hold or wait for names that your account cannot see\. It loses those, too`)
	other.waitGone("It neither holds nor waits")
}

// checkCopy copies the secret that the page shows, first without the permission to do so.
func (p *tab) checkCopy(secret string) {
	p.Helper()
	permit := func(setting browser.PermissionSetting) {
		for _, unsanitized := range []bool{false, true} { // Chromium checks the first one only shortly after a key was pressed
			p.run(browser.SetPermission(&browser.PermissionDescriptor{Name: "clipboard-write", AllowWithoutSanitization: unsanitized}, setting))
		}
	}
	permit(browser.PermissionSettingDenied)
	p.click("Copy")
	p.wait("The browser did not copy it")
	if selected := evaluate[string](p, `String(getSelection())`); selected != secret {
		p.Errorf("the selected text is %q; want the secret", selected)
	}
	permit(browser.PermissionSettingGranted)
	p.click("Copy")
	p.wait("Copied.")
}

// declineReload reloads the page, waits for the browser's question, and answers that the page is to stay.
func (p *tab) declineReload() {
	p.Helper()
	asked := make(chan struct{})
	ctx, stop := context.WithCancel(p.ctx)
	defer stop()
	chromedp.ListenTarget(ctx, func(event any) {
		if e, ok := event.(*page.EventJavascriptDialogOpening); ok && e.Type == page.DialogTypeBeforeunload {
			close(asked)
		}
	})
	p.run(chromedp.Evaluate(`void setTimeout(() => location.reload())`, nil), chromedp.ActionFunc(func(ctx context.Context) error {
		select {
		case <-asked:
			return page.HandleJavaScriptDialog(false).Do(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}))
}
