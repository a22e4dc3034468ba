package quorum

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// After the TLS handshake, etcd's peer listener closes a connection without a message unless the client's certificate names
// the connection's source address. The client listener has no such check.

// logRejectedSources returns a handler for the connections that a founder's peer listener rejects. It logs each source
// address that a trusted certificate lacks, once. Behind NAT or a proxy, the connecting member cannot know that address.
func logRejectedSources(log *slog.Logger) func(*tls.Conn, error) {
	var logged sync.Map
	return func(conn *tls.Conn, err error) {
		if !conn.ConnectionState().HandshakeComplete {
			return // the other side gets a TLS alert with the reason
		}
		source := ipOf(conn.RemoteAddr())
		if _, again := logged.LoadOrStore(source, true); !again {
			log.Warn("rejected a member whose certificate does not list its source address", "source", source, "err", err,
				"fix", "if this lasts, add the address to that certificate, or keep the members' ports out of the proxy or service mesh")
		}
	}
}

// A hangUpError means that a peer listener has closed a connection after the TLS handshake, without a response.
type hangUpError struct {
	source string // the IP address of this member's end
	err    error
}

func (e *hangUpError) Error() string { return e.err.Error() }
func (e *hangUpError) Unwrap() error { return e.err }

// sendToPeer sends req to a peer listener. Its error may be a [*hangUpError].
func sendToPeer(transport *http.Transport, req *http.Request) (*http.Response, error) {
	var source net.Addr // of a new connection whose handshake this member has completed
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		source = nil
		if !info.Reused {
			source = info.Conn.LocalAddr()
		}
	}}
	resp, err := transport.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	if err == nil || source == nil || req.URL.Scheme != "https" || req.Context().Err() != nil {
		return resp, err
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return nil, err // a TLS alert has its own reason
	}
	return nil, &hangUpError{source: ipOf(source), err: err}
}

// pingPeer returns nil if the peer listener at address answers a request that has padding further bytes. Its error may be
// a [*hangUpError].
func pingPeer(ctx context.Context, transport *http.Transport, address string, padding int) error {
	ctx, cancel := context.WithTimeoutCause(ctx, foundingTimeout, errors.New("no answer in time"))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/version", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Padding", strings.Repeat("x", padding))
	resp, err := sendToPeer(transport, req)
	if err != nil {
		return err
	}
	_, _ = io.CopyN(io.Discard, resp.Body, maxFoundingBytes) // so that the connection is used again
	_ = resp.Body.Close()
	return nil
}

func ipOf(address net.Addr) string {
	if tcp, ok := address.(*net.TCPAddr); ok {
		return tcp.IP.String()
	}
	return ""
}

// callerIP returns the source address of a gRPC call.
func callerIP(ctx context.Context) string {
	if caller, ok := peer.FromContext(ctx); ok {
		return ipOf(caller.Addr)
	}
	return ""
}

// sourceProblem explains why other members close this member's connections from the addresses in sources.
func (r *resolvedConfig) sourceProblem(sources []string) string {
	pair, err := r.PeerTLS.readPair(nil)
	if err != nil {
		return "it closes the connection, and this member cannot read its own certificate: " + err.Error()
	}
	missing := slices.DeleteFunc(slices.Clone(sources), func(ip string) bool { return pair.Leaf.VerifyHostname(ip) == nil })
	if len(missing) == 0 {
		return "it closes the connection after the TLS handshake: if this member is behind NAT, its certificate must list the translated address, which the other member logs"
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	hosts := slices.Concat([]string{r.peerAdvertise.Hostname()}, pair.Leaf.DNSNames, missing)
	for _, ip := range pair.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	slices.Sort(hosts)
	return fmt.Sprintf("it closes the connection, probably because this member connects from %s, which its certificate does not list: "+
		"add what is missing, for example by deleting DIR/%s and running 'lockkeeper cert create DIR --member %[2]s=%s'",
		strings.Join(missing, " and "), r.Name, strings.Join(slices.Compact(hosts), ","))
}

// checkPeers returns an error if this member could not run in the cluster of the member at address: a peer listener
// closes its connections, or none answers. Adding this member would then leave a learner that blocks other additions.
func (r *resolvedConfig) checkPeers(ctx context.Context, address *url.URL) error {
	cluster, err := r.callMember(ctx, address, membersMethod, joinRequest{})
	if status.Code(err) == codes.Unimplemented { // version 0.1.0
		return nil
	}
	if err != nil {
		return err
	}
	transport, err := r.peerTransport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	others := slices.DeleteFunc(cluster.Members, func(m joinMember) bool {
		return len(m.PeerURLs) == 0 || slices.Contains(m.PeerURLs, r.peerAdvertise.String())
	})
	errs := make([]error, len(others))
	var wg sync.WaitGroup
	for i, m := range others {
		wg.Go(func() { errs[i] = r.checkPeer(ctx, transport, m) })
	}
	wg.Wait()
	var sources []string
	for _, err := range errs {
		if hangUp, ok := errors.AsType[*hangUpError](err); ok {
			sources = append(sources, hangUp.source)
		}
	}
	switch {
	case len(sources) > 0:
		return errors.New(r.sourceProblem(sources))
	case len(errs) > 0 && !slices.Contains(errs, nil):
		return fmt.Errorf("no member's --peer-listen can be reached: %w", errors.Join(errs...))
	}
	return nil
}

// checkPeer sends a request to the peer listener of m. A [*hangUpError] has the source address as m sees it, which differs
// behind NAT, unless m's version does not report it.
func (r *resolvedConfig) checkPeer(ctx context.Context, transport *http.Transport, m joinMember) error {
	err := pingPeer(ctx, transport, m.PeerURLs[0], 0)
	if err == nil {
		return nil
	}
	if hangUp, ok := errors.AsType[*hangUpError](err); ok {
		hangUp.source = cmp.Or(r.sourceSeenBy(ctx, m), hangUp.source)
	}
	return fmt.Errorf("%s: %w", m.PeerURLs[0], err)
}

// sourceSeenBy asks m from which address this member connects. It returns "" if m does not say.
func (r *resolvedConfig) sourceSeenBy(ctx context.Context, m joinMember) string {
	for _, text := range m.ClientURLs {
		address, err := url.Parse(text)
		if err != nil {
			continue
		}
		if reply, err := r.callMember(ctx, address, membersMethod, joinRequest{}); err == nil {
			return reply.Source
		}
	}
	return ""
}
