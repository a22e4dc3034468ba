//go:build linux

package consoletest

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestLoginShowsWhatTheRoleAllows logs in over TLS with an account of each role.
func TestLoginShowsWhatTheRoleAllows(t *testing.T) {
	t.Parallel()
	certs := t.TempDir()
	create := exec.CommandContext(t.Context(), clustertest.Binary(t), "cert", "create", certs, "--member", "m1=127.0.0.1")
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("cert create: %v\n%s", err, out)
	}
	c := clustertest.Start(t, 1, clustertest.Options{})
	m := c.Members[0]
	admin := []string{"--endpoints", "unix:" + filepath.Join(m.DataDir, "admin.sock")}
	secrets := map[string]string{}
	for _, role := range []string{"viewer", "user", "operator", "admin"} {
		secrets[role] = strings.TrimSpace(c.MustRun(t, append([]string{"account", "create", role, "--role", role, "--names", "*"}, admin...)...))
	}
	limited := strings.TrimSpace(c.MustRun(t, append([]string{"account", "create", "limited", "--role", "user", "--names", "orders,my team/stock"}, admin...)...))
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "orders/42", "ann")
	m.Stop(t)
	m.AddFlags("--http-cert-file", filepath.Join(certs, "m1", "http.crt"), "--http-key-file", filepath.Join(certs, "m1", "http.key"))
	m.Restart(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the member is ready", func() bool {
		return c.Run(t, append([]string{"health", "--ready"}, admin...)...).Code == 0
	})

	browser := startBrowser(t)
	p := openOther(t, browser, "https://"+m.HTTP+"/console/", "status of 400", "status of 401")
	p.run(chromedp.EmulateViewport(320, 640))
	p.wait("Log in")
	p.fill("secret", "password"+kb.Enter)
	p.wait("is not the secret of an account")
	if n := strings.Count(p.text(), "it begins with lk_"); n != 1 {
		t.Errorf("the page gives the advice %d times:\n%s", n, p.text())
	}
	p.run(chromedp.Evaluate(`document.querySelector("[name=secret]").value = ""`, nil))
	p.fill("secret", limited+kb.Enter)
	p.wait("Longest holds", "orders/42", "limited (user)")
	if lines := evaluate[int](p, `(r => (r.selectNodeContents([...document.querySelectorAll("thead th")].findLast(h => h.innerText == "Waiting")), r.getClientRects().length))(new Range())`); lines != 1 {
		t.Errorf("on a phone, the header Waiting has %d lines", lines)
	}
	p.goTo("#/locks")
	p.wait("The list has only the names that your account may read.")
	for _, tt := range []struct {
		role              string
		release, accounts bool
	}{{"viewer", false, false}, {"user", false, false}, {"operator", true, false}, {"admin", true, true}} {
		p := openOther(t, browser, "https://"+m.HTTP+"/console/#/lock/orders/42", "status of 401", "status of 403", "status of 412")
		p.wait("Log in")
		p.fill("secret", "lk_wrong_0")
		p.click("Log in")
		p.wait("the secret is not valid")
		p.run(chromedp.Evaluate(`document.querySelector("[name=secret]").value = ""`, nil))
		p.fill("secret", secrets[tt.role]+kb.Enter)
		p.wait("ann has held it", "("+tt.role+")")
		shown := func(text string) bool {
			return evaluate[bool](p, fmt.Sprintf(`[...document.querySelectorAll("button, nav a")].some(b => b.innerText.startsWith(%q))`, text))
		}
		if shown("Force release") != tt.release || shown("Accounts") != tt.accounts {
			t.Errorf("%s: force release is shown: %v, accounts: %v; want %v and %v", tt.role, shown("Force release"), shown("Accounts"), tt.release, tt.accounts)
		}
		if tt.release {
			p.wait("without another keepalive")
		} else {
			p.wait("Only operators and admins see the address")
		}
		if tt.accounts {
			p.goTo("#/accounts")
			p.wait("5 accounts")
			p.click("New account")
			p.fill("name", "billing")
			p.fill("names", "orders")
			p.click("Create")
			p.wait("The secret of billing", "lk_billing_", "6 accounts")
			p.click("New account")
			p.fill("name", "billing")
			p.click("Create")
			p.wait("The account billing exists already")
			p.click("Cancel")
			p.click("Change limited")
			p.fill("note", "only the note changes")
			p.click("Save")
			p.wait("limited was changed", "orders, my team/stock", "only the note changes")
			p.checkAccounts()
			p.click("Hide")
			p.waitGone("lk_billing_")
			p.click("Hide")
		}
		if stored := evaluate[string](p, `JSON.stringify(localStorage) + document.cookie`); strings.Contains(stored, "lk_") {
			t.Errorf("scripts can read the secret in %s", stored)
		}
		p.click("Log out")
		p.wait("This member serves only clients with an account.")
	}
}

// checkAccounts adds an admin without names, whose name and note are long, and checks the page of the accounts.
func (p *tab) checkAccounts() {
	p.Helper()
	p.click("New account")
	p.fill("name", "warehouse-inventory-synchronization")
	p.run(chromedp.Evaluate(`document.querySelector("[name=role]").value = "admin"`, nil))
	p.fill("note", "The service account of the nightly reconciliation in all European warehouses"+kb.Enter)
	p.waitMatch("tbody tr:last-child", `(?s)^warehouse.*admin\s+all names`)
	for _, width := range []int64{360, 800, 1200} {
		p.run(chromedp.EmulateViewport(width, 900))
		for _, fault := range evaluate[[]string](p, layoutFaults) {
			p.Errorf("the accounts at %d pixels: %s", width, fault)
		}
		if words := evaluate[[]string](p, brokenWords); len(words) > 0 {
			p.Errorf("the accounts at %d pixels: lines break within %q", width, words)
		}
	}
}

// brokenWords returns the words in tables that have a line break within them.
const brokenWords = `[...document.querySelectorAll("tbody *")].flatMap(e => [...e.childNodes]).filter(n => n instanceof Text)
	.flatMap(text => [...text.data.matchAll(/\w+/g)].filter(word => {
		const range = new Range()
		range.setStart(text, word.index)
		range.setEnd(text, word.index + word[0].length)
		return range.getClientRects().length > 1
	}).map(word => word[0]))`

// layoutFaults returns what is wrong with the tables, the labels and the tabs of a view.
const layoutFaults = `(() => {
	const all = selector => [...document.querySelectorAll(selector)]
	return [
		...all(".scroll").filter(s => s.scrollWidth > s.clientWidth).map(() => "a table is cut off"),
		...all("table").filter(t => t.offsetWidth < t.parentElement.clientWidth - 1).map(() => "a table is narrower than its section"),
		...all("thead th").filter(h => !h.textContent).map(() => "a column has no header"),
		...all("button[aria-label]").filter(b => !b.ariaLabel.startsWith(b.innerText.replace("…", "")))
			.map(b => "a label does not begin with its button's text: " + b.ariaLabel),
		...all(".top [aria-current]").length === 1 || document.querySelector("h1").innerText === "Not found" ? [] : ["no tab is active"],
	]
})()`

// press presses a key until the element with the focus has a name that begins with the given one.
func (p *tab) press(key, name string) {
	p.Helper()
	for range 100 {
		p.run(chromedp.KeyEvent(key))
		if focused := p.focused(); strings.HasPrefix(focused, name) {
			return
		}
	}
	p.Fatalf("the key never leads to %q; the focus is on %q", name, p.focused())
}

// focused returns the name of the element that has the focus.
func (p *tab) focused() string {
	return evaluate[string](p, `(e => e.getAttribute("aria-label") || e.name || e.innerText || e.tagName)(document.activeElement)`)
}

// waitFocus waits until an element whose name begins with the given one has the focus.
func (p *tab) waitFocus(name string) {
	p.Helper()
	p.until("the focus is on "+name, func() bool { return strings.HasPrefix(p.focused(), name) })
}

// TestKeyboardIsEnough releases a lock without a mouse.
func TestKeyboardIsEnough(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "orders/42", "ann")
	enqueue(t, client, "orders/42", "bob")
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	p.wait("orders/42", "Receives live events")
	p.run(chromedp.KeyEvent(kb.Tab))
	p.waitFocus("Skip to the content")
	p.run(chromedp.KeyEvent(kb.Enter))
	p.press(kb.Tab, "orders/42")
	p.run(chromedp.KeyEvent(kb.Enter))
	p.wait("ann has held it")
	p.waitFocus("orders/42") // the heading of the new view
	p.press(kb.Tab, "Force release")
	p.run(chromedp.KeyEvent(kb.Enter))
	p.waitFocus("reason")
	p.run(chromedp.KeyEvent(kb.Escape))
	p.until("the dialog is gone", func() bool { return evaluate[bool](p, `!document.querySelector("dialog")`) })
	p.waitFocus("Force release")
	p.run(chromedp.KeyEvent(kb.Enter))
	p.waitFocus("reason")
	p.run(chromedp.KeyEvent("OPS-7"), chromedp.KeyEvent(kb.Enter))
	p.wait("orders/42 was released", "bob has held it")
	p.waitFocus("Force release")

	// While a row has the focus, it stays where it is, even if its client is gone.
	eve := enqueue(t, client, "orders/42", "eve")
	p.wait("1 client waits")
	p.press(kb.Tab, "Remove eve")
	if _, err := client.Release(t.Context(), "orders/42", eve.Session, eve.Token); err != nil {
		t.Fatal(err)
	}
	p.wait("Nobody waits.")
	p.waitFocus("Remove eve")
	p.press(kb.Tab, "system") // in the footer
	p.until("the row is gone", func() bool { return evaluate[bool](p, `!document.querySelector(".gone")`) })
}

// lowContrast returns the texts of the page whose contrast is below 4.5:1.
const lowContrast = `(() => {
	const channels = color => color.match(/[\d.]+/g).map(Number)
	const luminance = ([r, g, b]) => [r, g, b].map(v => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0)
	const background = e => {
		for (; e; e = e.parentElement) {
			const c = channels(getComputedStyle(e).backgroundColor)
			if (c.length === 3 || c[3] === 1) return c
		}
		return [255, 255, 255]
	}
	const found = []
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement
		if (!texts.currentNode.data.trim() || !e.checkVisibility() || e.closest("[aria-disabled], noscript, .gone")) continue
		const [a, b] = [luminance(channels(getComputedStyle(e).color)), luminance(background(e))].sort((a, b) => b - a)
		if ((a + 0.05) / (b + 0.05) < 4.5) found.push(texts.currentNode.data.trim() + ": " + ((a + 0.05) / (b + 0.05)).toFixed(1))
	}
	return found
})()`

// TestEveryViewIsAccessible checks the names of all controls, the contrast in both colour modes, and that nothing is wider
// than a small telephone.
func TestEveryViewIsAccessible(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	long := strings.Repeat("очень-длинное-имя-", 20)
	var hold clustertest.Hold
	for _, owner := range []string{long, "注文サービス@a1", "عميل@a1"} {
		hold = enqueue(t, client, "orders/42", owner)
	}
	enqueue(t, client, long, "worker-3002@host5")
	for _, request := range [][2]string{
		{"POST", "/v1/semaphores/encoders/enqueue?limit=2&permits=2&ttl=10m&owner=ann"},
		{"POST", "/v1/semaphores/encoders/enqueue?ttl=10m&owner=bob"},
		{"PUT", "/v1/barriers/deploys?owner=ann"},
	} {
		if err := client.Do(t.Context(), request[0], request[1], nil, 0, &struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	p := open(t, startBrowser(t), viewOf(c.Members[0], "#/"))
	for _, tt := range []struct{ hash, text string }{
		{"#/", "orders/42"},
		{"#/lock/orders/42", "Queue"},
		{"#/lock/free", "Nobody holds it"},
		{"#/locks", "2 locks"},
		{"#/locks?owner=a1", "Matching client"},
		{"#/semaphores", "2 of 2"},
		{"#/barriers", "1 closed barrier"},
		{"#/double-barriers", "There is no double barrier in use"},
		{"#/names", "4 results"},
		{"#/session/" + hold.Session, "orders/42"},
		{"#/semaphore/encoders", "2 of 2 permits"},
		{"#/election/orders/42", "Candidates"},
		{"#/barrier/deploys", "closed"},
		{"#/members", "1 of 1 voter"},
		{"#/find/o", "orders/42"},
		{"#/nothing", "no such view"},
		{"#/constructor", "no such view"},
	} {
		p.goTo(tt.hash)
		p.wait(tt.text)
		p.run(chromedp.EmulateViewport(360, 740))
		if width := evaluate[int](p, `document.documentElement.scrollWidth`); width > 360 {
			t.Errorf("%s is %d pixels wide on a telephone of 360", tt.hash, width)
		}
		onPhone := evaluate[[]string](p, layoutFaults)
		p.run(chromedp.EmulateViewport(1200, 900))
		if onDesktop := evaluate[[]string](p, layoutFaults); len(onPhone)+len(onDesktop) > 0 {
			t.Errorf("%s on a telephone: %q; on a desktop: %q", tt.hash, onPhone, onDesktop)
		}
		for _, scheme := range []string{"light", "dark"} {
			p.run(emulation.SetEmulatedMedia().WithFeatures([]*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}))
			for _, text := range evaluate[[]string](p, lowContrast) {
				t.Errorf("%s in %s mode: the contrast is too low: %s", tt.hash, scheme, text)
			}
		}
		p.checkNames(tt.hash)
	}
	p.goTo("#/locks")
	p.wait("worker-3002@host5")
	if width := evaluate[float64](p, `document.querySelector('[title="worker-3002@host5"]').getBoundingClientRect().width`); width < 120 {
		t.Errorf("beside a long name, its holder has only %.0f pixels", width)
	}
}

// checkNames reports controls without a name that a screen reader could say.
func (p *tab) checkNames(hash string) {
	p.Helper()
	var nodes []*accessibility.Node
	p.run(chromedp.ActionFunc(func(ctx context.Context) (err error) {
		nodes, err = accessibility.GetFullAXTree().Do(ctx)
		return err
	}))
	controls := 0
	for _, n := range nodes {
		if n.Ignored || n.Role == nil {
			continue
		}
		switch role := strings.Trim(string(n.Role.Value), `"`); role {
		case "button", "link", "textbox", "searchbox", "combobox", "spinbutton", "heading", "table", "meter", "navigation":
			controls++
			if n.Name == nil || strings.Trim(string(n.Name.Value), `" `) == "" {
				p.Errorf("%s has a %s without a name", hash, role)
			}
		}
	}
	if controls < 8 {
		p.Errorf("%s has %d controls; want at least those of the header", hash, controls)
	}
}
