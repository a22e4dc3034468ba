package quorum

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// These values let compaction keep up with a busy lock service, and limit the raft log in memory. They were chosen by
// measurements.
const (
	snapshotCount    = 1000 // log entries between two raft snapshots; the log files keep those since the last one
	catchUpEntries   = 2000 // log entries kept in memory for a slow follower, whatever their size; see padLoop
	compactionBatch  = 5000 // revisions that one step of a compaction removes; compactionPause follows each step
	compactionPause  = time.Millisecond
	slowApplyWarning = 5 * time.Second // if a transaction takes longer, etcd logs all its operations; large transactions exceed etcd's default thresholds
)

// backendBatch is the number of written keys after which etcd commits its database early, instead of every 100 ms.
// A commit blocks all writes. With etcd's default of 10,000, each commit during a checkpoint would be a long pause.
const backendBatch = 1000

// embedConfig returns etcd's configuration for r. socket is the path of the Unix socket for etcd's HTTP
// endpoints; without it, etcd would serve them on the client listener. exit receives etcd's fatal errors.
// register adds services to the gRPC server.
func (r *resolvedConfig) embedConfig(mode startMode, socket string, exit *exitState, register func(*grpc.Server)) *embed.Config {
	c := embed.NewConfig()
	c.Name, c.Dir = r.Name, r.DataDir
	c.ListenPeerUrls, c.AdvertisePeerUrls = nil, []url.URL{*r.peerAdvertise} // see listenForPeers
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{*r.clientListen}, []url.URL{*r.clientAdvertise}
	c.ListenClientHttpUrls = []url.URL{{Scheme: "unix", Path: socket}}
	c.PeerTLSInfo, c.ClientTLSInfo = r.PeerTLS.transportInfo(), r.ClientTLS.transportInfo()
	c.InitialCluster, c.ClusterState, c.InitialClusterToken = mode.members, mode.state, mode.clusterToken
	c.TickMs, c.ElectionMs = uint(r.Heartbeat.Milliseconds()), uint(r.Election.Milliseconds())

	// With this check, etcd would reject membership changes until enough members have been connected for
	// five seconds, without a way to force a change. Adding a learner is safe; membership.go checks
	// promotions and removals.
	c.StrictReconfigCheck = false

	c.ServiceRegister = register
	admit := func(ctx context.Context) error { return cmp.Or(checkUser(ctx), r.checkAddressee(ctx)) }
	c.GRPCAdditionalServerOptions = append(newServiceAllowlist(r.ServicePrefix).serverOptions(admit),
		grpc.ConnectionTimeout(SilentAfter)) // Close waits for handshakes; other members give up theirs after the same time
	if checksUser(r.clientListen, r.InsecureClientListen) {
		c.GRPCAdditionalServerOptions = append(c.GRPCAdditionalServerOptions, grpc.Creds(r.newUserCredentials()))
	}
	c.EnableGRPCGateway = false
	c.MaxRequestBytes = MaxTxnBytes

	c.SnapshotCount, c.SnapshotCatchUpEntries = snapshotCount, cmp.Or(r.catchUpEntries, catchUpEntries)
	c.AutoCompactionRetention = "0" // off: see compactLoop
	c.MaxWalFiles = 0               // off: see purgeLoop
	c.CompactionBatchLimit, c.CompactionSleepInterval = compactionBatch, compactionPause
	c.BackendBatchLimit = backendBatch
	// The quota is off: above it, etcd would reject every transaction with a put, and so every batch of package store.
	// Package store limits the size of the database instead.
	c.QuotaBackendBytes = -1
	c.WarningApplyDuration, c.WarningUnaryRequestDuration = slowApplyWarning, slowApplyWarning
	c.UnsafeNoFsync = r.NoFsync

	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(newZap(r.etcdLog, exit).WithOptions(
		zap.WithFatalHook(haltHook{exit, fatalHook{exit}}), zap.WithPanicHook(haltHook{exit, raftPanicHook{r, exit}})))
	return c
}

// transportInfo returns t in etcd's form. The CA alone authenticates a member that connects: to match its source address with
// its certificate, etcd would need DNS for each connection.
func (t TLS) transportInfo() transport.TLSInfo {
	if t.Empty() {
		return transport.TLSInfo{}
	}
	return transport.TLSInfo{
		CertFile: t.CertFile, KeyFile: t.KeyFile, TrustedCAFile: t.CAFile, ClientCertAuth: true, SkipClientSANVerify: true,
	}
}

// maxSocketPath is the length, in bytes, up to which a Unix socket's path works on all supported systems.
const maxSocketPath = 100

// httpSocket returns the path of the Unix socket for etcd's HTTP endpoints (version, health,
// metrics), and creates its directory. That is the data directory, or a temporary one if the path
// would be too long. remove deletes the socket and a temporary directory. Call it as soon as etcd has started: the member does
// not use these endpoints, and etcd's Close would wait for ever for a silent connection to them.
func (r *resolvedConfig) httpSocket() (socket string, remove func(), err error) {
	dir, err := filepath.Abs(r.DataDir)
	if err != nil {
		return "", nil, fmt.Errorf("--data-dir %s: %w", r.DataDir, err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", nil, fmt.Errorf("create --data-dir: %w", err)
	}
	if socket = filepath.Join(dir, "http.sock"); len(socket) <= maxSocketPath {
		return socket, func() { _ = os.Remove(socket) }, nil
	}
	parent := os.TempDir()
	if len(filepath.Join(parent, "lockkeeper-4294967295", "http.sock")) > maxSocketPath { // as under some test runners
		parent = "/tmp"
	}
	if dir, err = os.MkdirTemp(parent, "lockkeeper-"); err != nil {
		return "", nil, fmt.Errorf("create a directory for the HTTP socket: %w", err)
	}
	return filepath.Join(dir, "http.sock"), func() { _ = os.RemoveAll(dir) }, nil
}
