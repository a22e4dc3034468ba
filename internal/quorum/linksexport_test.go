package quorum

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/raft/v3"
)

// ErrOtherMember means that a ping has reached the wrong member.
var ErrOtherMember = errOtherMember

// AskForFitness sends a fitness test to a client listener.
func AskForFitness(ctx context.Context, m *Member, clientURL string) error {
	address, err := url.Parse(clientURL)
	if err != nil {
		return err
	}
	return m.cfg.call(ctx, address, m.cfg.addresseeAt(address), fitnessMethod, fitnessTest{}, new(fitness))
}

// FitVoters returns the names of the other voters that pass a fitness test.
func FitVoters(ctx context.Context, m *Member) (names []string) {
	for result := range m.testVoters(ctx, fitnessTest{}) {
		names = append(names, result.member.Name)
	}
	return names
}

// CountSuspicions returns how many other followers confirm a suspicion of the leader.
func CountSuspicions(ctx context.Context, m *Member, leader uint64) (n int64) {
	for range m.testVoters(ctx, fitnessTest{Suspect: leader}) {
		n++
	}
	return n
}

// CampaignWith makes a copy of m, which has another raft node, campaign in term 0 until ctx ends.
func CampaignWith(ctx context.Context, m *Member, node raft.Node, leader uint64) {
	(&Member{cfg: m.cfg, server: m.server, raft: node}).campaignInTurns(ctx, leader, 0)
}

// RaftPing returns a request with a raft message from m to another member.
func RaftPing(ctx context.Context, m *Member, to uint64, peerURL string) (*http.Request, error) {
	return peerLink{from: m, to: &MemberInfo{ID: to, PeerURLs: []string{peerURL}}}.newPing(ctx, 0)
}

// EtcdTransports returns the transports that m's etcd uses.
func EtcdTransports(m *Member) map[string]*http.Transport {
	return map[string]*http.Transport{
		"streams":  etcdTransport(m.server, "r", "transport", "streamRt"),
		"pipeline": etcdTransport(m.server, "r", "transport", "pipelineRt"),
		"requests": etcdTransport(m.server, "peerRt"),
	}
}

// WithTimeout returns conn with the timeout of a link.
func WithTimeout(conn net.Conn, timeout time.Duration) net.Conn { return timeoutConn{conn, timeout} }

// StartWithLateTakeOver starts only the etcd of a founder, and calls meanwhile before it takes over etcd's links.
func StartWithLateTakeOver(ctx context.Context, cfg Config, meanwhile func()) (*Member, error) {
	r, err := cfg.resolve()
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: r, log: r.Logger, exit: newExitState()}
	m.ctx, m.cancel = context.WithCancelCause(ctx)
	if err := m.startEtcd(ctx, startMode{members: r.memberList, state: embed.ClusterStateFlagNew}); err != nil {
		return nil, err
	}
	meanwhile()
	m.takeOverLinks()
	return m, nil
}

// LinkTo returns a link from m to its own peer listener.
func LinkTo(m *Member, peerURL string, via http.RoundTripper) http.RoundTripper {
	return peerLink{from: m, to: &MemberInfo{ID: m.ID(), PeerURLs: []string{peerURL}}, via: via}
}
