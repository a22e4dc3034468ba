package quorum

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// An address does not identify a member: a container can get the address of a stopped one, and the dialer keeps the last
// addresses of a name. So each question has the id of its addressee, and all other members reject it.

var (
	errOtherMember   = errors.New("another member or program answers at its address")
	errForeignMember = fmt.Errorf("%w, for another cluster", errOtherMember)
)

// addresseeKey is the key of an addressee in gRPC's metadata.
const addresseeKey = "lockkeeper-addressee"

// An addressee is the id, in hexadecimal, of the member that may answer the calls on a connection to a client listener.
// If it is empty, any member may.
type addressee string

// GetRequestMetadata implements gRPC's PerRPCCredentials.
func (a addressee) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{addresseeKey: string(a)}, nil
}

// RequireTransportSecurity implements gRPC's PerRPCCredentials.
func (addressee) RequireTransportSecurity() bool { return false }

// addresseeAt returns the member that advertises a client listener. The result is empty before etcd runs. If several members
// advertise the address, the result matches none of them, because one answer would count for each.
func (r *resolvedConfig) addresseeAt(address *url.URL) addressee {
	var ids []string
	if m := r.start.member.Load(); m != nil {
		for _, info := range m.Members() {
			if slices.Contains(info.ClientURLs, address.String()) {
				ids = append(ids, hexID(info.ID))
			}
		}
	}
	return addressee(strings.Join(ids, ","))
}

// checkAddressee rejects a call that is meant for another member. Its code is Unavailable, as if the addressee were down.
func (r *resolvedConfig) checkAddressee(ctx context.Context) error {
	m := r.start.wait(ctx)
	if m == nil {
		return status.Error(codes.Unavailable, "member is starting")
	}
	for _, id := range metadata.ValueFromIncomingContext(ctx, addresseeKey) {
		if id != "" && id != hexID(m.ID()) {
			return status.Errorf(codes.Unavailable, "%v: %s (%s)", errOtherMember, m.Name(), hexID(m.ID()))
		}
	}
	return nil
}

// clusterHeader has etcd's id of the sender's cluster, in requests to a peer listener and in its responses.
const clusterHeader = "X-Etcd-Cluster-ID"

// A peerLink sends requests to the peer listener of one member, which must have a peer URL.
type peerLink struct {
	from *Member
	to   *MemberInfo
	via  http.RoundTripper
}

// ping returns nil if the member itself answers a request that has padding further bytes, within limit.
func (l peerLink) ping(ctx context.Context, padding int, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errors.New("no answer in time"))
	defer cancel()
	_, err := l.identify(ctx, padding)
	return err
}

// RoundTrip implements [http.RoundTripper]. It returns only a response from the address at which the member has just answered.
func (l peerLink) RoundTrip(req *http.Request) (*http.Response, error) {
	identified, err := l.identify(req.Context(), 0)
	if err != nil {
		return nil, err
	}
	resp, conn, err := l.send(req) // reuses the connection, unless that has broken
	if err == nil && conn.RemoteAddr().String() != identified.String() {
		return nil, errors.Join(errOtherMember, resp.Body.Close())
	}
	return resp, err
}

// identify returns the network address at which the member itself answers.
func (l peerLink) identify(ctx context.Context, padding int) (net.Addr, error) {
	req, err := l.newPing(ctx, padding)
	if err != nil {
		return nil, err
	}
	resp, conn, err := l.send(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		_ = conn.Close() // so that the next request looks up the name again
		cause := errOtherMember
		if id := resp.Header.Get(clusterHeader); id != "" && id != req.Header.Get(clusterHeader) {
			cause = errForeignMember
		}
		return nil, fmt.Errorf("%w (%v)", cause, conn.RemoteAddr())
	}
	return conn.RemoteAddr(), nil
}

// newPing returns a request that only the member accepts. The peer listener has only etcd's handlers, and their responses
// have no member id. But etcd checks the cluster and the addressee of a raft message. Raft then discards this one without
// blocking, because its type is for local use.
func (l peerLink) newPing(ctx context.Context, padding int) (*http.Request, error) {
	message, err := proto.Marshal(&raftpb.Message{Type: raftpb.MsgUnreachable.Enum(), To: &l.to.ID})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, l.to.PeerURLs[0]+rafthttp.RaftPrefix, bytes.NewReader(message))
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Server-From", l.from.server.MemberID().String())
	req.Header.Set("X-Server-Version", version.Version)
	req.Header.Set(clusterHeader, l.from.server.Cluster().ID().String())
	req.Header.Set("Padding", strings.Repeat("x", padding))
	req.Header["Idempotency-Key"] = nil // net/http retries the request if an idle connection has closed
	return req, nil
}

// send returns the response to req, and the connection that has carried it.
func (l peerLink) send(req *http.Request) (resp *http.Response, conn net.Conn, err error) {
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { conn = info.Conn }}
	resp, err = l.via.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	return resp, conn, err
}
