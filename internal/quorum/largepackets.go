package quorum

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A link with a wrong MTU passes heartbeats and pings. Each connection on it works until its first large packet, and then blocks.

// The errors of [Member.CheckPeerLink]. Operators read their texts.
var (
	errPeerSilent   = errors.New("its peer listener does not answer")
	errLargePackets = errors.New("large packets to it are lost")
)

// CheckPeerLink returns an error unless another member's peer listener, which carries raft's messages, answers a small
// and a large request. The error matches [ErrOtherCluster] if a member of another cluster answers there.
func (m *Member) CheckPeerLink(ctx context.Context, id uint64) error {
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
	switch err := link.ping(ctx, 0, foundingTimeout); {
	case errors.Is(err, errForeignMember):
		return fmt.Errorf("at its address, %w", ErrOtherCluster)
	case errors.Is(err, errOtherMember):
		return err
	case err != nil:
		return errPeerSilent
	}
	if link.ping(ctx, largeMessageBytes, foundingTimeout) != nil {
		return errLargePackets
	}
	return nil
}

// overtakingRequests is the number of small requests that must overtake a large one. With TLS, the large one needs five round trips.
const overtakingRequests = 10

// LosesLargePackets reports whether another member's peer listener answers ten small requests in a row, over at least half a
// second, while a large one waits on a new connection. A member that is slow, paused or far away delays both kinds. The call
// returns at most a second after ctx has ended.
func (m *Member) LosesLargePackets(ctx context.Context, id uint64) bool {
	info, _, err := m.findMember(id)
	open := m.presenceLinks.Load() // a new connection would not do for the small ones: a TLS handshake has large packets
	if err != nil || len(info.PeerURLs) == 0 || open == nil {
		return false
	}
	fresh, err := m.cfg.peerTransport()
	if err != nil {
		return false
	}
	defer fresh.CloseIdleConnections()
	var connected atomic.Bool // a connection that does not open loses small packets too
	fresh.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := m.cfg.dialer.DialContext(ctx, network, address)
		connected.Store(err == nil)
		return conn, err
	}
	var large sync.WaitGroup
	defer large.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	large.Go(func() {
		defer cancel()
		_, _ = peerLink{m, &info, fresh}.identify(ctx, largeMessageBytes) // an error is no silence either
	})
	small := peerLink{m, &info, open}
	for range overtakingRequests {
		// Not with ctx, whose end would close the open connection.
		if !clock.Sleep(ctx, health.Interval/overtakingRequests) || small.ping(m.ctx, 0, pingTimeout) != nil {
			return false
		}
	}
	return connected.Load() && ctx.Err() == nil
}
