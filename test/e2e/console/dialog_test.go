//go:build linux

package consoletest

import (
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A point is a position in the window, in whole pixels.
type point struct{ X, Y float64 }

// controls returns the centre of each field and button of the open dialog.
func (p *tab) controls() []point {
	p.Helper()
	return evaluate[[]point](p, `[...document.querySelectorAll("dialog input, dialog button")].map(control => {
		const { x, y, width, height } = control.getBoundingClientRect()
		return { X: Math.round(x + width / 2), Y: Math.round(y + height / 2) }
	})`)
}

// TestControlsOfADialogDoNotMove aims at the checkbox before the holder's session has arrived, and clicks afterwards.
func TestControlsOfADialogDoNotMove(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	defer holdWithCurator(t, c.Members[0], "/orders", "eve")()
	var gate sync.RWMutex // requests for sessions wait while it is locked
	console := withHandler(t, c.Members[0], "/v1/sessions/", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		gate.RLock()
		defer gate.RUnlock()
		member.ServeHTTP(w, r)
	})
	p := open(t, startBrowser(t), console+"#/lock/orders")
	p.wait("eve has held it")
	for _, window := range []struct {
		name          string
		width, height int64
		showsName     bool
	}{
		{"a desktop", 1200, 900, true},
		{"a laptop", 1366, 650, true},
		{"a phone", 390, 780, true},
		{"a window lower than the dialog", 1200, 400, false},
	} {
		p.run(chromedp.EmulateViewport(window.width, window.height))
		before := func() []point {
			gate.Lock()
			defer gate.Unlock()
			p.click("Force release")
			p.waitMatch("dialog", "Also close its session")
			if evaluate[bool](p, `document.querySelector("dialog").innerText.includes("127.0.0.1")`) {
				t.Fatal("the proxy has not delayed the session")
			}
			return p.controls()
		}()
		p.waitMatch("dialog", `address\s+127\.0\.0\.1`)
		if after := p.controls(); !slices.Equal(before, after) {
			t.Errorf("%s: the controls moved from %v to %v", window.name, before, after)
		}
		p.run(chromedp.MouseClickXY(before[0].X, before[0].Y))
		if !evaluate[bool](p, `document.querySelector("[name=closeSession]").checked`) {
			t.Errorf("%s: the click missed the checkbox", window.name)
		}
		top := func(selector string) float64 {
			return evaluate[float64](p, `document.querySelector("`+selector+`").getBoundingClientRect().top`)
		}
		if shown := top("dialog .name") >= top("dialog"); shown != window.showsName {
			t.Errorf("%s: the lock's name is in view: %t, want %t", window.name, shown, window.showsName)
		}
		p.click("Cancel")
	}
}
