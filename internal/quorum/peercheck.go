package quorum

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
)

var errHangUp = errors.New("it closes the connection after the TLS handshake; check its log")

// sendToPeer sends req to a peer listener. Its error may wrap errHangUp.
func sendToPeer(transport *http.Transport, req *http.Request) (*http.Response, error) {
	fresh := false // the connection is new, and this member has completed its handshake
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { fresh = !info.Reused }}
	resp, err := transport.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	if err == nil || !fresh || req.URL.Scheme != "https" || req.Context().Err() != nil {
		return resp, err
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return nil, err // a TLS alert has its own reason
	}
	return nil, fmt.Errorf("%w (%w)", errHangUp, err)
}

// pingPeer returns nil if the peer listener at address answers. Its error may wrap errHangUp.
func pingPeer(ctx context.Context, transport *http.Transport, address string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, foundingTimeout, errors.New("no answer in time"))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/version", nil)
	if err != nil {
		return err
	}
	resp, err := sendToPeer(transport, req)
	if err != nil {
		return err
	}
	_, _ = io.CopyN(io.Discard, resp.Body, maxFoundingBytes) // so that the connection is used again
	_ = resp.Body.Close()
	return nil
}

// checkPeers returns an error if this member could not run in the cluster of the member at address: a peer listener
// closes its connections, or none answers. Adding this member would then leave a learner that blocks other additions.
func (r *resolvedConfig) checkPeers(ctx context.Context, address *url.URL) error {
	cluster, err := r.callMember(ctx, address, membersMethod, joinRequest{})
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
		wg.Go(func() {
			if err := pingPeer(ctx, transport, m.PeerURLs[0]); err != nil {
				errs[i] = fmt.Errorf("%s: %w", m.PeerURLs[0], err)
			}
		})
	}
	wg.Wait()
	switch err := errors.Join(errs...); {
	case errors.Is(err, errHangUp):
		return err
	case err != nil && !slices.Contains(errs, nil):
		return fmt.Errorf("no member's --peer-listen can be reached: %w", err)
	}
	return nil
}
