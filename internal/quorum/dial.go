package quorum

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

// callMember calls a method of joinService at another member. addr is that member's --client-listen, which despite
// its name serves other members.
func (r *resolvedConfig) callMember(ctx context.Context, addr *url.URL, method string, req joinRequest) (*joinReply, error) {
	var reply joinReply
	if err := r.call(ctx, addr, r.addresseeAt(addr), method, req, &reply); err != nil {
		return nil, err
	}
	return &reply, nil
}

// call is callMember for any messages, and for a known addressee.
func (r *resolvedConfig) call(ctx context.Context, addr *url.URL, to addressee, method string, req, reply any) error {
	conn, err := r.dial(addr, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second+r.Election) // the cluster may have to elect a leader first
	defer cancel()
	return invoke(ctx, conn, method, req, reply)
}

// invoke calls a method of joinService.
func invoke(ctx context.Context, conn *grpc.ClientConn, method string, req, reply any) error {
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	out := new(wrapperspb.BytesValue)
	if err := conn.Invoke(ctx, "/"+joinService+"/"+method, wrapperspb.Bytes(body), out); err != nil {
		return err
	}
	if err := json.Unmarshal(out.GetValue(), reply); err != nil {
		return fmt.Errorf("join reply: %w", err)
	}
	return nil
}

// dial returns a connection to addr, another member's --client-listen. It uses no proxy.
func (r *resolvedConfig) dial(addr *url.URL, to addressee, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if addr.Scheme == "https" {
		conf, err := r.ClientTLS.renewingConfig()
		if err != nil {
			return nil, err
		}
		creds = credentials.NewTLS(conf)
	}
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		return r.dialer.DialContext(ctx, "tcp", address)
	}
	options = append(options, grpc.WithContextDialer(connect), grpc.WithTransportCredentials(creds), grpc.WithPerRPCCredentials(to))
	// gRPC's own resolver would also wait for a TXT record, even if the name is in /etc/hosts.
	return grpc.NewClient("passthrough:///"+addr.Host, options...)
}

// ClientConfig reads the files of t, which belong to one of this member's listeners, and returns the TLS
// configuration for calls to the corresponding listeners of other members. If t names no files, the
// configuration trusts the system's authorities.
func (t TLS) ClientConfig() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.Empty() {
		return conf, nil
	}
	ca := pemfile.File{Flag: "tls-ca-file", Name: t.CAFile}
	if err := ca.Read(); err != nil {
		return nil, err
	}
	cas, err := ca.Certificates()
	if err != nil {
		return nil, err
	}
	pair, err := t.readPair(nil)
	if err != nil {
		return nil, err
	}
	conf.RootCAs, conf.Certificates = pemfile.Pool(cas), []tls.Certificate{*pair}
	return conf, nil
}

// renewingConfig is like ClientConfig, but reads the certificate at each handshake: a gRPC client connects again for as
// long as the member runs, which may be longer than its first certificate is valid.
func (t TLS) renewingConfig() (*tls.Config, error) {
	conf, err := t.ClientConfig()
	if err == nil && !t.Empty() {
		conf.GetClientCertificate = t.readPair
	}
	return conf, err
}

func (t TLS) readPair(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	cert, key := pemfile.File{Flag: "tls-cert-file", Name: t.CertFile}, pemfile.File{Flag: "tls-key-file", Name: t.KeyFile}
	if err := errors.Join(cert.Read(), key.Read()); err != nil {
		return nil, err
	}
	pair, _, err := pemfile.Pair(&cert, &key)
	return &pair, err
}

// Dial returns a connection to the --client-listen of another member. It connects on first use. The
// caller must close it. The error wraps ErrNoMember if the member is unknown here or has not
// published its address yet. The handshakes may take up to [SilentAfter], because a new attempt would only add to the
// load of a busy member. If a different member has that address now, calls fail with the code Unavailable.
func (m *Member) Dial(member uint64) (*grpc.ClientConn, error) {
	for _, info := range m.Members() {
		if info.ID != member || len(info.ClientURLs) == 0 {
			continue
		}
		addr, err := url.Parse(info.ClientURLs[0])
		if err != nil {
			return nil, fmt.Errorf("address of member %s: %w", hexID(member), err)
		}
		return m.cfg.dial(addr, addressee(hexID(member)),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxTxnBytes), grpc.MaxCallSendMsgSize(MaxTxnBytes)),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: dialBackoff, MinConnectTimeout: SilentAfter}))
	}
	return nil, fmt.Errorf("member %s: %w", hexID(member), ErrNoMember)
}

// ErrNoMember is returned for a member that this member does not know, or whose address it does not
// know yet.
var ErrNoMember = errors.New("no such member, or its address is not known yet")

// dialBackoff reconnects quickly to a member that returns.
var dialBackoff = backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second}

// PausePeer makes this member drop the raft messages that it would send to the peer with that id, and those that it
// receives from the peer on raft's streams, until ResumePeer. Two kinds of traffic continue: snapshots that this
// member sends, and messages that the peer sends as single HTTP requests.
//
// Tests can partition a cluster within one process with it. Both members must then pause each other, so that neither
// sends messages.
func (m *Member) PausePeer(id uint64) { m.server.CutPeer(types.ID(id)) }

// ResumePeer reverts [Member.PausePeer].
func (m *Member) ResumePeer(id uint64) { m.server.MendPeer(types.ID(id)) }
