// Package memberhttp creates HTTP clients that call the members of a cluster. The clients check the members'
// certificates, prove who they are with a certificate or a secret, and reach unix sockets.
package memberhttp

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// NewClient returns a client for requests to members, with the settings of base. The client reads the files again for
// each request, and opens new connections when the files have changed.
//
// Use the client only for members. It sends the secret to every host, unless the request would cross a network
// unencrypted. It follows no redirects, because they could take the secret to another server.
//
// The endpoints are only checked: if there is a secret, NewClient rejects those that would get it unencrypted over a
// network. The error is an [*Error].
func NewClient(base *http.Transport, endpoints []string, files Files) (*http.Client, error) {
	return newClient(&http.Client{}, endpoints, files, func(config *tls.Config) http.RoundTripper {
		t := base.Clone()
		t.TLSClientConfig = config
		dial := base.DialContext
		if dial == nil {
			dial = (&net.Dialer{}).DialContext
		}
		t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			if path := socketPath(address); path != "" {
				network, address = "unix", path
			}
			return dial(ctx, network, address)
		}
		return t
	})
}

// AddSecret returns a copy of client that also sends the secret in file. Use the copy only for members: [NewClient]
// explains why, and describes the endpoints and the error.
func AddSecret(client *http.Client, endpoints []string, file string) (*http.Client, error) {
	base := cmp.Or(client.Transport, http.DefaultTransport)
	return newClient(client, endpoints, Files{Secret: file}, func(*tls.Config) http.RoundTripper { return base })
}

func newClient(client *http.Client, endpoints []string, files Files, connect func(*tls.Config) http.RoundTripper) (*http.Client, error) {
	if files.Secret != "" {
		if err := checkEncrypted(endpoints); err != nil {
			return nil, err
		}
	}
	t := &transport{files: files, connect: connect}
	var err error
	if t.current, err = t.load(nil); err != nil {
		return nil, err
	}
	c := *client
	c.Transport = t
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &c, nil
}

// A transport is the [http.RoundTripper] of a client.
type transport struct {
	files   Files
	connect func(*tls.Config) http.RoundTripper // returns a transport for new connections

	mu      sync.Mutex      // not held while files are read
	current *identity       // never nil
	damaged error           // error of the last read of the files
	reading context.Context // ends when the running read ends, or after readWait; nil: no goroutine reads the files
}

// readWait is how long a request waits for the files.
const readWait = 2 * time.Second

// An identity is made from one version of the files.
type identity struct {
	from      contents
	secret    string
	transport http.RoundTripper
}

// refresh returns the identity for the present version of the files. While a file is missing or damaged, for
// example half written, it returns the identity for the previous version, with an error. While a read hangs, as on a
// network disk whose server is down, it returns the result of the last finished read.
func (t *transport) refresh() (*identity, error) {
	if t.files == (Files{}) {
		return t.current, nil
	}
	t.mu.Lock()
	reading := t.reading
	if reading == nil {
		ctx, finish := context.WithTimeout(context.Background(), readWait)
		reading, t.reading = ctx, ctx
		go func() { // nothing can interrupt the reading of a file
			defer finish()
			t.reload()
		}()
	}
	t.mu.Unlock()
	<-reading.Done()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current, t.damaged
}

// reload reads the files, and replaces the current identity if they have changed. Only one goroutine may call it at a
// time.
func (t *transport) reload() {
	next, err := t.load(t.current)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reading, t.damaged = nil, err
	if err == nil && next != t.current {
		t.current.closeIdle()
		t.current = next
	}
}

// load reads the files. It returns last if they have not changed since last was made.
func (t *transport) load(last *identity) (*identity, error) {
	var before contents
	if last != nil {
		before = last.from
	}
	now, err := t.files.read(before)
	if err != nil || last != nil && now == before {
		return last, err
	}
	next := &identity{from: now}
	if next.secret, err = t.files.parseSecret(now.secret.Text); err != nil {
		return nil, err
	}
	config, err := t.files.tlsConfig(now)
	if err != nil {
		return nil, err
	}
	next.transport = t.connect(config)
	return next, nil
}

func (i *identity) closeIdle() {
	if t, ok := i.transport.(interface{ CloseIdleConnections() }); ok {
		t.CloseIdleConnections()
	}
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.closeIdle()
}

// RoundTrip sends a request with the client's secret.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	id, damaged := t.refresh()
	var lookingUp atomic.Bool
	r = r.Clone(context.WithValue(r.Context(), awaitsLookup{}, &lookingUp))
	if id.secret != "" && mayGetSecret(r.URL) {
		r.Header.Set("Authorization", "Bearer "+id.secret)
	}
	if socketPath(r.URL.Host) != "" {
		r.Host = "localhost"
	}
	resp, err := sendToItsAddress(id.transport, r)
	if errors.Is(err, context.DeadlineExceeded) && lookingUp.Load() {
		err = &net.DNSError{UnwrapErr: err, Err: "the name server does not answer", Name: r.URL.Hostname(), IsTimeout: true}
	}
	if err != nil {
		err = t.files.explain(err)
	}
	if _, explained := err.(*Error); damaged != nil && (explained || err == nil && resp.StatusCode == http.StatusUnauthorized) {
		if err == nil {
			_ = resp.Body.Close()
		}
		return nil, damaged // the damaged file may be the cause, so report it instead
	}
	return resp, err
}
