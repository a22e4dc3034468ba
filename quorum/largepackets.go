package quorum

import (
	"context"
	"errors"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// A link with a wrong MTU passes heartbeats and pings. Each connection on it works until its first large packet, and then blocks.

// The errors of [Member.CheckPeerLink]. Operators read their texts.
var (
	errPeerSilent   = errors.New("its peer listener does not answer")
	errLargePackets = errors.New("large packets to it are lost")
)

// CheckPeerLink returns an error unless another member's peer listener, which carries raft's messages, answers a small
// and a large request.
func (m *Member) CheckPeerLink(ctx context.Context, id uint64) error {
	return m.checkPeerLink(ctx, id, foundingTimeout)
}

// LosesLargePackets reports whether another member's peer listener answers a small request, but not a large one within half an
// election timeout. With TLS, the handshake has large packets, so an accepted connection counts as the small request.
// LosesLargePackets never reports true sooner, or after ctx has ended.
func (m *Member) LosesLargePackets(ctx context.Context, id uint64) bool {
	var beganTLS atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{TLSHandshakeStart: func() { beganTLS.Store(true) }})
	began, limit := time.Now(), m.cfg.Election/2
	err := m.checkPeerLink(ctx, id, limit)
	unanswered := errors.Is(err, errLargePackets) || errors.Is(err, errPeerSilent) && beganTLS.Load()
	return unanswered && time.Since(began) >= limit && ctx.Err() == nil
}

// checkPeerLink is CheckPeerLink with a time limit for each of the two requests.
func (m *Member) checkPeerLink(ctx context.Context, id uint64, limit time.Duration) error {
	info, _, err := m.findMember(id)
	if err != nil || len(info.PeerURLs) == 0 {
		return ErrNoMember
	}
	transport, err := m.cfg.peerTransport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	link := peerLink{m, &info, transport}
	switch err := link.ping(ctx, 0, limit); {
	case errors.Is(err, errOtherMember):
		return err
	case err != nil:
		return errPeerSilent
	}
	if link.ping(ctx, largeMessageBytes, limit) != nil {
		return errLargePackets
	}
	return nil
}
