//go:build linux

package robustness

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

const (
	longestDelay = 3 * time.Second  // of data in a proxy
	longestOpen  = 15 * time.Second // of a connection to a member after its client has gone; longer than any fault
)

// A proxy is a bad load balancer in front of one member. It delays and duplicates requests, gives up on them before
// the member has answered, and keeps its connections to the member open after the client has gone. It connects from
// the member's own network namespace, so clients also reach a member that is cut off.
type proxy struct {
	address   string // of the member
	transport *http.Transport
	*proxies
}

// proxies are the proxies of all members.
type proxies struct {
	all    []*proxy              // in the order of the members
	target atomic.Pointer[proxy] // gets many late attempts; nil: none
	ctx    context.Context       // ends when the proxies stop
	wg     sync.WaitGroup        // for their goroutines
}

// aim sends late attempts and copies of requests to one member, so that they wait there when its fault begins.
func (p *proxies) aim(t *testing.T, member int) {
	p.target.Store(p.all[member])
	clustertest.Sleep(t, 1500*time.Millisecond)
	p.target.Store(nil)
}

// startProxies starts a proxy on loopback for each member, and returns their URLs.
func (s *suite) startProxies(t *testing.T) (urls []string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	s.proxies = &proxies{ctx: ctx}
	t.Cleanup(func() {
		cancel()
		s.proxies.wg.Wait()
	})
	config := &tls.Config{RootCAs: s.cluster.Roots(t)}
	for i, m := range s.cluster.Members {
		transport := &http.Transport{DialContext: s.network.Members[i].Dial, TLSClientConfig: config, MaxIdleConnsPerHost: 32}
		p := &proxy{m.HTTP, transport, s.proxies}
		p.all = append(p.all, p)
		server := httptest.NewServer(p)
		t.Cleanup(server.Close)
		urls = append(urls, server.URL)
	}
	return urls
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.wg.Add(1) // the server does not wait for hijacked connections
	defer p.wg.Done()
	if r.Header.Get("Upgrade") != "" {
		p.serveStream(w, r)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	var delay time.Duration
	var timeout <-chan time.Time
	open := keepOpen()
	// A copy of a first attempt that arrives after the release is a new request. See docs/programs/retries.md.
	mayCopy := !bytes.Contains(body, []byte(`"attempt":1,`))
	switch target := p.target.Load(); {
	case r.Method == http.MethodGet:
	case target != nil && target != p && mayCopy:
		_, done := target.forward(r, body, upTo(100*time.Millisecond), longestOpen)
		done()
	case target != nil:
		p, delay, open, timeout = target, rand.N(200*time.Millisecond), rand.N(4*time.Second), time.After(0)
	default:
		if oneIn(8) {
			delay = upTo(longestDelay)
		}
		if delay > 0 || oneIn(3) {
			timeout = time.After(upTo(time.Second))
		}
		if mayCopy && oneIn(8) {
			_, done := p.all[rand.IntN(len(p.all))].forward(r, body, upTo(longestDelay), keepOpen())
			done()
		}
	}
	answers, done := p.forward(r, body, delay, open)
	defer done()
	select {
	case a := <-answers:
		maps.Copy(w.Header(), a.header)
		w.WriteHeader(a.status)
		_, _ = w.Write(a.body)
	case <-timeout:
		w.WriteHeader(http.StatusServiceUnavailable)
	case <-r.Context().Done():
	}
}

// An answer is a member's answer to a request.
type answer struct {
	status int
	header http.Header
	body   []byte
}

// forward sends a request to the member after a delay. The caller calls done when it no longer waits for the answer.
// The connection to the member then stays open for the time in open.
func (p *proxy) forward(r *http.Request, body []byte, delay, open time.Duration) (_ <-chan answer, done func()) {
	ctx, cancel := context.WithCancel(p.ctx)
	request := httpcall.Request{
		Method: r.Method, URL: "https://" + p.address + r.RequestURI, Body: string(body), Header: r.Header.Clone(), Via: p.transport.RoundTrip,
	}
	answers, sent := make(chan answer, 1), time.Now().Add(delay)
	p.wg.Go(func() {
		defer cancel()
		sleep(ctx, delay)
		a := answer{status: http.StatusServiceUnavailable}
		if response, err := httpcall.Send(ctx, request); err == nil {
			a = answer{response.StatusCode, response.Header, response.Body}
		}
		answers <- a
	})
	return answers, func() {
		p.wg.Go(func() {
			defer cancel()
			sleep(ctx, max(0, time.Until(sent))+open)
		})
	}
}

// serveStream forwards a stream for a few seconds. Then it closes the client's connection, and delivers the client's
// last bytes late.
func (p *proxy) serveStream(w http.ResponseWriter, r *http.Request) {
	conn, err := p.transport.DialContext(p.ctx, "tcp", p.address)
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	defer conn.Close()
	defer context.AfterFunc(p.ctx, func() { conn.Close() })()
	config := p.transport.TLSClientConfig.Clone()
	config.ServerName, _, _ = net.SplitHostPort(p.address)
	member := tls.Client(conn, config)
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer client.Close()
	if r.Write(member) != nil {
		return
	}
	p.wg.Go(func() {
		_, _ = io.Copy(client, member)
		client.Close()
	})
	_ = client.SetReadDeadline(time.Now().Add(rand.N(4 * time.Second)))
	_, _ = io.Copy(member, client)
	_ = client.SetReadDeadline(time.Now().Add(upTo(300 * time.Millisecond)))
	last, _ := io.ReadAll(client)
	client.Close()
	sleep(p.ctx, upTo(longestDelay))
	_, _ = member.Write(last)
	sleep(p.ctx, keepOpen())
}

// keepOpen returns how long a proxy keeps a connection to a member open after the client has gone.
func keepOpen() time.Duration {
	switch rand.IntN(3) {
	case 0:
		return rand.N(5 * time.Millisecond) // the member has received the request, and its commit is not done
	case 1:
		return rand.N(3 * time.Second)
	}
	return longestOpen
}

func oneIn(n int) bool { return rand.IntN(n) == 0 }

// upTo returns a random duration from 1 ms to longest. Each order of magnitude is equally likely, so that events
// come both within one commit and seconds apart.
func upTo(longest time.Duration) time.Duration {
	return time.Duration(float64(time.Millisecond) * math.Pow(float64(longest/time.Millisecond), rand.Float64()))
}
