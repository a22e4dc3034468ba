package memberhttp

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// addressMargin is the time that [Dialer.AskEachAddress] waits beyond twice the time of the first answer.
const addressMargin = 100 * time.Millisecond

// onlyAddress is the key of a context's address, to which all connections for this host go. Other hosts, such as the
// target of a redirect, are not affected.
type onlyAddress struct{ host string }

// AskEachAddress calls ask concurrently for each address of an endpoint's name, and waits for these calls. It makes no
// lookup, and calls nothing unless it knows several addresses. With the context that ask gets, the requests of a client
// from [NewClient] with this dialer go only to that address. ask reports whether a member has answered.
//
// A name can keep a stale address for ever, which must not delay each start of a program. So the first answer shows
// how long an answer takes, and the contexts of the other calls end a little later.
func (d *Dialer) AskEachAddress(ctx context.Context, endpoint string, ask func(ctx context.Context, ip string) (answered bool)) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return
	}
	addresses := d.knownAddresses(u.Hostname())
	if len(addresses) < 2 {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	var patience *time.Timer
	limitWait := sync.OnceFunc(func() { patience = time.AfterFunc(time.Since(began)+addressMargin, cancel) })
	var wg sync.WaitGroup
	for _, ip := range addresses {
		wg.Go(func() {
			answered := ask(context.WithValue(ctx, onlyAddress{u.Hostname()}, ip), ip)
			if answered {
				limitWait()
			}
		})
	}
	wg.Wait()
	if patience != nil {
		patience.Stop()
	}
}

// sendToItsAddress sends a request. One from [Dialer.AskEachAddress] gets a new connection, because an idle one may lead to
// another address of the name.
func sendToItsAddress(base http.RoundTripper, r *http.Request) (*http.Response, error) {
	pooled, ok := base.(*http.Transport)
	if !ok || pooled.DisableKeepAlives || r.Context().Value(onlyAddress{r.URL.Hostname()}) == nil {
		return base.RoundTrip(r)
	}
	unpooled := pooled.Clone()
	unpooled.DisableKeepAlives = true
	defer unpooled.CloseIdleConnections() // otherwise net/http continues to dial for a cancelled request
	return unpooled.RoundTrip(r)
}

// knownAddresses returns the result of the last successful lookup of host. The caller must not change it.
func (d *Dialer) knownAddresses(host string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[host]; n != nil {
		return n.addresses
	}
	return nil
}
