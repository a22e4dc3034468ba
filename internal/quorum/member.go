// Package quorum runs one member of the replicated log: an embedded etcd server behind a small API. README.md maps its files.
//
// # Guarantees
//
// All members apply the same transactions in the same order, and each transaction as a whole.
// Revisions number them. A [Watch] returns every revision, complete and in order, or ends with
// [ErrGap]. [Member.Txn] reports that a transaction is committed, that it is not, or [ErrUnknown];
// it never guesses.
//
// # Non-guarantees
//
// A [Member] can still believe that it leads after another member has taken over. Callers can detect
// this if each new leader first writes a key that all leaders share. A transaction of the former leader then fails if
// it has a [Guard] with the key's old revision. A read of the key after [Member.ReadIndex] shows the new leader, too.
// Without ReadIndex, reads return what this member has applied, which may be outdated.
//
// No other package of the server imports etcd. The API uses types of gRPC, but none of etcd's.
package quorum

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"golang.org/x/sync/singleflight"
	"google.golang.org/grpc"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

var (
	// ErrClosed is returned by calls on a member that is closing or closed.
	ErrClosed = errors.New("member closed")

	// ErrRemoved is wrapped by [Member.Err] after the cluster has removed this member. The data
	// directory cannot be used again.
	ErrRemoved = errors.New("member removed from the cluster")

	// ErrStopped is returned after etcd has stopped by itself. [Member.Err] may have a more specific error.
	ErrStopped = errors.New("member stopped by itself")
)

// retryInterval is the pause before background work is tried again.
const retryInterval = 200 * time.Millisecond

// A Member is one running member. Its methods are safe for concurrent use.
type Member struct {
	// Settings, and the record of the data directory.
	cfg    *resolvedConfig
	log    *slog.Logger
	record *foundingRecord

	// The embedded etcd.
	etcd   *embed.Etcd
	server *etcdserver.EtcdServer
	raft   raft.Node // nil: see etcdRaft

	// The start and the stop.
	ready     chan struct{}
	exit      *exitState
	ctx       context.Context // canceled when Close begins
	cancel    context.CancelCauseFunc
	tasks     sync.WaitGroup // background goroutines
	calls     sync.WaitGroup // calls between beginCall and endCall; Close waits for them
	closeOnce sync.Once
	closeErr  error

	mu          sync.Mutex // guards only closing and grpcServers
	closing     bool
	grpcServers []*grpc.Server

	// Connections to the other members.
	stopPeers     func()                         // closes the peer listener
	transports    []*http.Transport              // see withDialer
	roster        roster                         // see presenceLoop
	presenceLinks atomic.Pointer[http.Transport] // the connections that presenceLoop keeps open; nil: none

	// The size of the log and the database.
	written    writtenBytes // by this member, for compact
	mayCompact atomic.Int64 // see AllowCompaction
	padding    padding      // that this member still has to propose
	entryBytes atomic.Int64 // see FitLogInto; 0: maxEntryBytes
	defragLock defragLock   // prevents defragmentation and snapshots at the same time

	// Reads.
	committedTerm atomic.Uint64 // term in which this member has committed an entry as the only voter; 0: none; see commitInTerm

	// Comparisons of data.
	differences atomic.Uint64          // number of comparisons in which this member's data differed from another's
	oldPeer     atomic.Pointer[string] // see OldPeer

	// A leader that stalls, or whose large packets are lost.
	suspect    atomic.Uint64                     // the leader that this member wants to vote out; 0: none
	packetLoss atomic.Pointer[health.PacketLoss] // see ReadPacketLoss
	probes     singleflight.Group                // see ProbeLeader

	// A leader with a slow disk; see health.Disk.
	searches, handOvers atomic.Uint64
	handedOver          atomic.Bool
}

// Start starts a member and returns as soon as the member runs, which may be before it has a quorum: see
// [Member.Ready]. The caller must close the member.
//
// If the data directory is empty and Join or InitialCluster names other members, Start first waits for them,
// until ctx ends:
//
//   - With Join, a quorum of the running cluster must add this member.
//   - With InitialCluster, all other members must report that they have no data either. If they
//     already run a cluster without this member, this member joins it.
//   - Before this member joins a running cluster, its certificates must be valid for its advertised addresses.
//
// If the data directory is empty and no other member is named, Start first listens for two seconds for a cluster that dials
// this member, unless the advertised peer address is a loopback address.
//
// If the peer address has changed and the cluster has other voters, Start also waits: until the address that the cluster has
// stored leads to this member.
//
// Start returns [ErrDataLost] if a cluster already has this member but the data directory
// is empty, [ErrFewerFounders] if an earlier start named more members, [ErrOtherCluster] if the data directory
// belongs to another cluster, and [ErrDataDiffers] if the member once stopped because its data differed from the
// majority's. If ctx ends first, Start returns ctx's cause and stops etcd in the background.
func Start(ctx context.Context, cfg Config) (*Member, error) {
	r, err := cfg.resolve()
	if err != nil {
		return nil, err
	}
	if err := r.checkDifferFile(); err != nil {
		return nil, err
	}
	log, err := r.checkFiles()
	if err != nil {
		return nil, r.unreadable(err)
	}
	if err := errors.Join(r.removeFiles(temporaryFiles...), r.discardUnusedLog()); err != nil {
		return nil, err
	}
	rec, err := r.openRecord()
	if err != nil {
		return nil, err
	}
	mode, err := r.chooseStartMode(ctx, rec, log)
	if err != nil {
		return nil, err
	}

	m := &Member{cfg: r, log: r.Logger, exit: newExitState(), record: rec, ready: make(chan struct{}), padding: make(padding, catchUpEntries)}
	m.ctx, m.cancel = context.WithCancelCause(context.Background())
	m.exit.expectChanges()
	fsyncRegistry() // its first call collects all metrics, and those of a running etcd can block
	err = m.startEtcd(ctx, mode)
	if err := r.removeFiles(tornLogCopies); err != nil {
		m.log.Warn("cannot remove the copy of a repaired log file", "err", err)
	}
	if err != nil {
		m.cancel(err)
		return nil, fmt.Errorf("start member %q: %w", r.Name, err)
	}
	m.takeOverLinks() // at once: an election takes longer
	m.tasks.Go(m.watchExit)
	if err := r.syncMemberDir(r.DataDir); err != nil {
		return nil, errors.Join(fmt.Errorf("sync the data directory: %w", err), m.Close(ctx))
	}
	m.tasks.Go(m.becomeReady)
	m.tasks.Go(m.presenceLoop)
	m.tasks.Go(m.compactLoop)
	m.tasks.Go(m.padLoop)
	m.tasks.Go(m.purgeLoop)
	m.tasks.Go(m.compareLoop)
	return m, nil
}

// startEtcd starts etcd. It retries if a joining member has read the member list from a member whose list does not
// contain the new member yet.
func (m *Member) startEtcd(ctx context.Context, mode startMode) error {
	for {
		err := m.tryStartEtcd(ctx, mode)
		if err == nil || mode.state == embed.ClusterStateFlagNew || !strings.Contains(err.Error(), "error validating peerURLs") {
			return err
		}
		if !clock.Sleep(ctx, retryInterval) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// tryStartEtcd starts etcd once. If ctx ends first, it closes etcd in the background.
func (m *Member) tryStartEtcd(ctx context.Context, mode startMode) error {
	socket, cleanup, err := m.cfg.httpSocket()
	if err != nil {
		return err
	}
	setWALFileSize()
	conf := m.cfg.embedConfig(mode, socket, m.exit, m.register)
	peers, err := m.cfg.listenForPeers(conf)
	if err != nil {
		cleanup()
		return err
	}
	defer func() {
		if m.stopPeers == nil {
			_ = peers.Close() // etcd has not started
		}
	}()
	type started struct {
		etcd *embed.Etcd
		err  error
	}
	restart := m.cfg.initialized()
	result := make(chan started, 1)
	go func() { // StartEtcd takes no context
		res := started{err: ErrStopped} // remains if a fatal log entry ends this goroutine
		defer func() {
			if p := recover(); p != nil {
				res.err = fmt.Errorf("%w: %v", ErrStopped, p)
			}
			result <- res
		}()
		res.etcd, res.err = embed.StartEtcd(conf)
	}()
	select {
	case res := <-result:
		cleanup()
		if res.err != nil {
			err := errors.Join(res.err, m.exit.cause())
			if restart && suggestsDamage(res.err) {
				return m.cfg.unreadable(err)
			}
			return err
		}
		m.etcd, m.server = res.etcd, res.etcd.Server
		m.stopPeers = m.servePeers(peers)
		if m.raft = etcdRaft(m.server); m.raft == nil {
			m.log.Error("cannot begin elections before the timeout; build with the version of etcd in Lockkeeper's go.mod")
		}
		return nil
	case <-m.exit.halted: // StartEtcd may never return
		cleanup()
		return m.exit.cause()
	case <-ctx.Done():
		go func() {
			if res := <-result; res.err == nil {
				res.etcd.Server.HardStop()
				res.etcd.Close()
			}
			cleanup()
		}()
		return context.Cause(ctx)
	}
}

// register adds the services to the client listener's gRPC server. Etcd calls it.
func (m *Member) register(s *grpc.Server) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.grpcServers = append(m.grpcServers, s)
	s.RegisterService(&joinDesc, m)
	if m.cfg.Register != nil {
		m.cfg.Register(s)
	}
	if m.closing { // Close has not seen s
		s.Stop()
	}
}

// ID returns the member's id in the cluster, never 0.
func (m *Member) ID() uint64 { return uint64(m.server.MemberID()) }

// ClusterID returns the cluster's id, which is the same at all members.
func (m *Member) ClusterID() uint64 { return uint64(m.server.Cluster().ID()) }

// Name returns the member's configured name.
func (m *Member) Name() string { return m.cfg.Name }
