//go:build linux

package consoletest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// disabledFeatures lists the features of Chromium that the tests turn off. Chromium ignores names that it does not know.
const disabledFeatures = "site-per-process,Translate,BlinkGenPropertyTrees," + // chromedp's defaults, which this list replaces
	// Even without a screen, Chromium loads parts of each window as web pages, and starts a process for the next tab.
	// That takes more CPU time than most tests.
	"InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,WebUIOmniboxPopup,WebUIReloadButton," +
	"SpareRendererForSitePerProcess"

// startBrowser starts Chromium, which runs until the test ends.
func startBrowser(t testing.TB) context.Context {
	t.Helper()
	skiptest.RequirePrograms(t, "chromium")
	profile, err := os.MkdirTemp("", "lockkeeper-chromium-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // not t.TempDir: some of Chromium's processes write for a moment after the first one has exited
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.WaitTimeout)
		defer cancel()
		if !clustertest.Poll(ctx, func() bool { return os.RemoveAll(profile) == nil }) {
			t.Errorf("cannot remove %s", profile)
		}
	})
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath("chromium"), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(profile),
		chromedp.IgnoreCertErrors, chromedp.Flag("disable-dev-shm-usage", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("disable-features", disabledFeatures), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-software-rasterizer", true), // only WebGL needs it
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.WSURLReadTimeout(clustertest.WaitTimeout))
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	browser, stopBrowser := chromedp.NewContext(allocator, chromedp.WithErrorf(func(string, ...any) {})) // it reports events that it does not know
	t.Cleanup(stopBrowser)
	if err := chromedp.Run(browser); err != nil {
		t.Fatal(err)
	}
	return browser
}

// A tab is a page in a browser. Each error in its console, such as a violation of the Content-Security-Policy, fails the
// test.
type tab struct {
	testing.TB
	ctx context.Context

	mu         sync.Mutex
	allowed    []string // parts of expected errors
	unexpected []string
}

// open opens an address in a new tab. Errors that contain one of the allowed texts do not fail the test.
func open(t testing.TB, browser context.Context, url string, allowed ...string) *tab {
	t.Helper()
	return openWith(t, browser, url, allowed)
}

// openOther is like open, but in a profile of its own, as in another browser.
func openOther(t *testing.T, browser context.Context, url string, allowed ...string) *tab {
	t.Helper()
	var id target.ID
	err := chromedp.Run(browser, chromedp.ActionFunc(func(ctx context.Context) error {
		ctx = cdp.WithExecutor(ctx, chromedp.FromContext(ctx).Browser)
		profile, err := target.CreateBrowserContext().Do(ctx)
		if err == nil {
			id, err = target.CreateTarget("about:blank").WithBrowserContextID(profile).WithNewWindow(true).Do(ctx)
		}
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	return openWith(t, browser, url, allowed, chromedp.WithTargetID(id))
}

func openWith(t testing.TB, browser context.Context, url string, allowed []string, options ...chromedp.ContextOption) *tab {
	t.Helper()
	ctx, stop := chromedp.NewContext(browser, options...)
	// A page may ask for the session of a client that has just left.
	p := &tab{TB: t, ctx: ctx, allowed: append(allowed, "status of 410")}
	t.Cleanup(func() {
		stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, text := range p.unexpected {
			t.Errorf("error in the browser's console: %s", text)
		}
	})
	chromedp.ListenTarget(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			p.report(e.ExceptionDetails.Error())
		case *runtime.EventConsoleAPICalled:
			if e.Type == runtime.APITypeError || e.Type == runtime.APITypeWarning {
				var text []string
				for _, arg := range e.Args {
					text = append(text, string(arg.Value)+arg.Description)
				}
				p.report(strings.Join(text, " "))
			}
		case *log.EventEntryAdded:
			if e.Entry.Level == log.LevelError {
				p.report(fmt.Sprint(e.Entry.Source, ": ", e.Entry.Text, " ", e.Entry.URL))
			}
		case *page.EventJavascriptDialogOpening:
			p.report("a script opened a dialog: " + e.Message)
		}
	})
	if err := chromedp.Run(ctx); err != nil { // the tab works as long as the context of its first call
		t.Fatal(err)
	}
	p.run(emulation.SetFocusEmulationEnabled(true), chromedp.EmulateViewport(1200, 900), chromedp.Navigate(url))
	return p
}

func (p *tab) report(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, part := range p.allowed {
		if strings.Contains(text, part) {
			return
		}
	}
	p.unexpected = append(p.unexpected, text)
}

func (p *tab) run(actions ...chromedp.Action) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, clustertest.WaitTimeout)
	defer cancel()
	if err := chromedp.Run(ctx, actions...); err != nil {
		p.Fatalf("%v; the page shows:\n%s", err, p.text())
	}
}

// evaluate evaluates a JavaScript expression.
func evaluate[T any](p *tab, expression string) T {
	p.Helper()
	var result T
	p.run(chromedp.Evaluate(expression, &result))
	return result
}

// text returns the text of the page, or an empty text if it does not answer.
func (p *tab) text() string {
	ctx, cancel := context.WithTimeout(p.ctx, clustertest.WaitTimeout)
	defer cancel()
	var text string
	_ = chromedp.Run(ctx, chromedp.Evaluate(`document.body.innerText`, &text))
	return text
}

// wait waits until the page shows each of the texts.
func (p *tab) wait(texts ...string) {
	p.Helper()
	p.until(fmt.Sprintf("the page shows %q", texts), func() bool {
		shown := p.text()
		for _, text := range texts {
			if !strings.Contains(shown, text) {
				return false
			}
		}
		return true
	})
}

// pagePollInterval is the pause between two checks of a page. Each one costs CPU time in three processes.
const pagePollInterval = 100 * time.Millisecond

// until waits until done returns true.
func (p *tab) until(condition string, done func() bool) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, clustertest.WaitTimeout)
	defer cancel()
	for !done() {
		select {
		case <-time.After(pagePollInterval):
		case <-ctx.Done():
			p.Fatalf("timed out waiting until %s; it shows:\n%s", condition, p.text())
		}
	}
}

// goTo opens another view in the same page.
func (p *tab) goTo(hash string) {
	p.Helper()
	// Each address gets new elements, so a heading without the mark is that of the new view.
	p.run(chromedp.Evaluate(fmt.Sprintf(`(() => {
		const before = location.hash, heading = document.querySelector("h1")
		location.hash = %q
		if (heading && location.hash !== before) heading.previousView = true
	})()`, hash), nil))
	p.until("the view is "+hash, func() bool {
		return evaluate[bool](p, `[...document.querySelectorAll("h1")].some(heading => !heading.previousView)`)
	})
}

// click clicks the first link or button whose text or label begins with the given one.
func (p *tab) click(name string) {
	p.Helper()
	p.until("there is a button "+name, func() bool {
		return evaluate[bool](p, fmt.Sprintf(`(() => {
			const root = document.querySelector("dialog[open]") || document
			const found = [...root.querySelectorAll("button, a, summary")].find(b => (b.getAttribute("aria-label") || b.innerText).trim().startsWith(%q) && b.ariaDisabled !== "true")
			found?.click()
			return !!found
		})()`, name))
	})
}

// fill types a text into the field with the given name.
func (p *tab) fill(name, text string) {
	p.Helper()
	p.run(chromedp.SendKeys(fmt.Sprintf(`[name=%q]`, name), text, chromedp.ByQuery))
}
