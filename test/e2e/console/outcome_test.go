//go:build linux

package consoletest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const releasePath = "/v1/locks/orders/42/release"

// startWithQueue starts a member at which ann holds orders/42, and bob waits.
func startWithQueue(t *testing.T) *clustertest.Member {
	t.Helper()
	c := clustertest.Start(t, 1, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	enqueue(t, client, "orders/42", "ann")
	enqueue(t, client, "orders/42", "bob")
	return c.Members[0]
}

// TestLostResponseLeavesTheOutcomeOpen lets a proxy lose the response to a forced release that has taken effect.
func TestLostResponseLeavesTheOutcomeOpen(t *testing.T) {
	t.Parallel()
	var lost atomic.Bool
	console := withHandler(t, startWithQueue(t), releasePath, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if lost.Swap(true) {
			member.ServeHTTP(w, r)
			return
		}
		member.ServeHTTP(httptest.NewRecorder(), r)
		http.Error(w, "Bad Gateway", http.StatusBadGateway)
	})
	p := open(t, startBrowser(t), console+"#/lock/orders/42", "status of 502", "status of 409")
	p.click("Force release")
	p.fill("reason", "OPS-7"+kb.Enter)
	p.waitMatch("dialog", `The request may have taken effect\.\s+Release by force\s*Close\s*$`)
	p.click("Release by force")
	p.waitMatch("dialog", `ann no longer holds orders/42\. No other client was affected\.\s+! An earlier attempt may have taken effect\.`)
	p.click("Close")
	p.wait("bob has held it", "An earlier attempt may have taken effect")
}

// TestDialogOffersNoCancelAfterSending closes the dialog while a proxy delays the request, which then succeeds or fails.
func TestDialogOffersNoCancelAfterSending(t *testing.T) {
	t.Parallel()
	forward := make(chan bool, 1)
	console := withHandler(t, startWithQueue(t), releasePath, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		select {
		case ok := <-forward:
			if ok {
				member.ServeHTTP(w, r)
				return
			}
		case <-t.Context().Done():
		}
		http.Error(w, "Gateway Timeout", http.StatusGatewayTimeout)
	})
	p := open(t, startBrowser(t), console+"#/lock/orders/42", "status of 504")
	for _, result := range []string{"may have taken effect", "orders/42 was released"} {
		p.click("Force release")
		p.fill("reason", "OPS-7"+kb.Enter)
		p.waitMatch("dialog", `Sending…\s*Close\s*$`)
		p.click("Close")
		p.waitMatch(".outcome", `Release by force: orders/42\. The request was sent, and cannot be cancelled`)
		forward <- strings.Contains(result, "released")
		p.waitMatch(".outcome", result)
	}
}

// TestRepeatedRequestIsNotShownAsRefused lets a proxy send each change twice, as a browser does after a broken connection.
func TestRepeatedRequestIsNotShownAsRefused(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	m.createAccount(t, "billing", "user")
	console := withHandler(t, m.Member, "/v1/", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body) // if it is incomplete, the member rejects it
			first := r.Clone(r.Context())
			first.Body, r.Body = io.NopCloser(bytes.NewReader(body)), io.NopCloser(bytes.NewReader(body))
			member.ServeHTTP(httptest.NewRecorder(), first)
		}
		member.ServeHTTP(w, r)
	})
	p := open(t, startBrowser(t), console+"#/accounts", "status of 401", "status of 404", "status of 412")
	p.logIn(m.createAccount(t, "root", "admin"))
	const secretIsLost = `(?s)the new secret is lost.*The request may have taken effect`
	p.click("New secret for billing")
	p.click("Create the secret")
	p.waitMatch("dialog", secretIsLost)
	p.click("Close")
	p.click("New account")
	p.fill("name", "stock")
	p.fill("names", "stock"+kb.Enter)
	p.waitMatch("dialog", secretIsLost)
	p.click("Close")
	p.click("Remove stock")
	p.click("Remove")
	p.wait("stock was removed")
}

// TestReasonNeedsMoreThanSpaces submits a blank reason, and then adds a text to it.
func TestReasonNeedsMoreThanSpaces(t *testing.T) {
	t.Parallel()
	p := open(t, startBrowser(t), viewOf(startWithQueue(t), "#/lock/orders/42"))
	p.click("Force release")
	p.fill("reason", "   "+kb.Enter)
	if evaluate[bool](p, `document.querySelector("dialog form")?.checkValidity() ?? true`) {
		t.Fatal("the dialog accepts a reason of only spaces")
	}
	p.fill("reason", "OPS-7"+kb.Enter)
	p.wait("released by force (OPS-7)")
}
