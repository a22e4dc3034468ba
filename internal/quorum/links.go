package quorum

import (
	"context"
	"net"
	"net/http"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
)

// The name server may fail together with a member, so the remaining members must be able to connect without it. All their
// connections, also etcd's, use one dialer. It keeps the last addresses of each name, and finishes a slow lookup for a
// later attempt.

// takeOverLinks makes etcd send its requests to other members with the member's dialer and with timeouts, and its database
// through a databaseSender.
func (m *Member) takeOverLinks() {
	defer m.cfg.start.open(m)
	streams, pipeline := etcdTransport(m.server, "r", "transport", "streamRt"), etcdTransport(m.server, "r", "transport", "pipelineRt")
	requests := etcdTransport(m.server, "peerRt") // renews leases, for example
	if streams == nil || pipeline == nil || requests == nil {
		m.log.Error("cannot supervise the links to other members; build with the version of etcd in Lockkeeper's go.mod")
		return
	}
	for original, own := range map[*http.Transport]http.RoundTripper{
		streams:  m.withTimeout(streams),
		requests: stoppableTransport{redialingTransport{m.withTimeout(requests)}, m.server.StoppingNotify()},
		pipeline: newDatabaseSender(m, m.withDialer(pipeline), m.withTimeout(pipeline)),
	} {
		original.RegisterProtocol("http", own)
		original.RegisterProtocol("https", own)
	}
}

// withDialer returns a copy of one of etcd's transports. The original is in use, and so cannot be changed.
func (m *Member) withDialer(original *http.Transport) *http.Transport {
	transport := original.Clone()
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, m.server.Cfg.PeerDialTimeout())
		defer cancel()
		return m.cfg.dialer.DialContext(ctx, network, address)
	}
	m.transports = append(m.transports, transport)
	return transport
}

// withTimeout is like withDialer, and the copy closes silent connections. TCP doubles the pause between its retransmissions,
// so after an outage an old connection can stay silent for as long again. Etcd's own timeout covers only its streams, and
// is a part of the dialer that withDialer replaces. An idle stream carries three heartbeats in that time.
func (m *Member) withTimeout(original *http.Transport) *http.Transport {
	transport := m.withDialer(original)
	dial, timeout := transport.DialContext, max(rafthttp.ConnReadTimeout, m.cfg.Election)
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return timeoutConn{conn, timeout}, nil
	}
	return transport
}

// A timeoutConn fails if neither direction makes progress for the timeout. A write also extends the time of a waiting read,
// because net/http reads while it sends a request. It sends a large one in many writes.
type timeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c timeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c timeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // Write reports a closed connection
	return c.Conn.Write(p)
}

// A redialingTransport does not reuse its connections after a rejection. A connection to an outdated address may have reached
// the wrong member, and etcd's retries would keep it open for ever.
type redialingTransport struct{ next *http.Transport }

func (t redialingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		t.next.CloseIdleConnections() // also this one, when its response has been read
	}
	return resp, err
}

// A stoppableTransport stops waiting for an answer when etcd begins to stop. A leader's etcd asks each member for its version,
// and would delay its stop by several seconds for each silent one.
type stoppableTransport struct {
	next     http.RoundTripper
	stopping <-chan struct{}
}

func (t stoppableTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context()) // not canceled after an answer, whose body the caller still reads
	answered := make(chan struct{})
	defer close(answered)
	go func() {
		select {
		case <-t.stopping:
			cancel()
		case <-answered:
		}
	}()
	return t.next.RoundTrip(r.WithContext(ctx))
}

// closeLinks must be called after etcd has stopped.
func (m *Member) closeLinks() {
	for _, transport := range m.transports {
		transport.CloseIdleConnections()
	}
	m.cfg.dialer.Close()
}

// lookUpInterval is the time between two lookups of a name that is not in use.
const lookUpInterval = 30 * time.Second

// lookUpClientListeners keeps the addresses of the other members' client listeners at hand. A follower first needs one when
// the leader has failed. last has the time of each URL's last lookup. The call does not block.
func (m *Member) lookUpClientListeners(last map[string]time.Time) {
	for _, info := range m.Members() {
		if info.Self || len(info.ClientURLs) == 0 || time.Since(last[info.ClientURLs[0]]) < lookUpInterval {
			continue
		}
		last[info.ClientURLs[0]] = time.Now()
		m.cfg.dialer.Prepare(info.ClientURLs)
	}
}
