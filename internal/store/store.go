// Package store replicates one tree of znodes to all members of the quorum. The tree also holds the clients'
// sessions and the fences. A fence rejects outdated fencing tokens.
//
// # Writes
//
// The raft leader evaluates the waiting requests in order and commits them as one etcd transaction, a
// batch. The other members forward their requests to the leader, and send unanswered ones again after a
// change of leader. So callers see a pause and not an error. Each member reads the outcomes of its
// requests, rejections included, from the log: etcd's revisions in order. Before its first batch, a new
// leader takes over: it commits a new epoch, a number like raft's term but counted separately. From then on,
// the batches of earlier leaders fail.
//
// A member sends only a window of requests at a time. Under overload, the others wait in a backlog, in which the
// sessions take turns. Keepalives pass both the backlog and the leader's queue.
//
// # Reads
//
// Each member applies the log to its own copy of the tree and answers reads from it. Reads are
// sequentially consistent. They are linearizable after [Store.Sync].
//
// # Event order
//
// A member answers requests and fires watches in the order of the log. A watch fires before a reader
// can see the change, and before the request that caused the change is answered.
//
// # Structure
//
// Package replication makes the decisions, without I/O. Store connects it to the quorum, the clock and the
// network: each event is a call of the [replication.Writer] (the leader's part) or the [replication.Forwarder]
// (every member's part), followed by runActions.
//
// # Lock order
//
// This is the lock order of the whole server. A goroutine that holds a mutex of this list may take only
// mutexes with a higher number:
//
//  1. Store.mu, or the turn of lock's searches for deadlocks; never both
//  2. replica.mu, which guards the znode tree and its watches
//  3. the mutex of lease, lock, election or barrier; never two of these four
//  4. the mutex of the server in httpapi/stream
//  5. the mutex of one stream in httpapi/stream
//  6. the mutex of zkapi's server, or of one of its connections; never both
//
// The callbacks of [Observer], [Store.View] and [Store.Watches] run with mutex 2 held. OpenConfig.OnConfirmed
// and the callbacks of [Store.Start], [Store.Begin] and [Store.DoWithCleanup] run with mutex 1 held. All of them may take the
// mutexes 3 to 6, but must not call a method of Store except [Store.CaughtUp]. The other mutexes of these packages can be taken
// at any time, because their holders take no further mutex.
package store

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A Store is one member's copy of the tree, and its connection to the leader. Its methods are safe for
// concurrent use after Open has returned.
type Store struct {
	cfg Config
	log *slog.Logger

	// Set by Open.
	parts   OpenConfig
	q       *quorum.Member // this member's etcd server
	self    uint64         // this member's id
	replica *replication.Replica

	registration *quorum.KeptValue // this member's

	ctx    context.Context // ends with Close
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // counts the store's goroutines

	opened         atomic.Bool   // Open has loaded the tree
	failed         chan error    // see Failed
	trusted        chan struct{} // closed by awaitTrust
	admitted       chan struct{} // closed by admit, through setAdmitted
	setAdmitted    func()
	obstacle       atomic.Pointer[string] // why admit has last refused; see currentObstacle
	inbox          inbox
	revisions      revisionWaiters
	catchUp        catchUp
	probes         probes
	decision       atomic.Pointer[decision]        // the last one of healthLoop
	syncedAt       atomic.Int64                    // see SyncedAt
	proposingSince atomic.Pointer[time.Time]       // see CommitWait
	leaderAnswered atomic.Int64                    // when the leader last answered, by clock.Boot; 0: never
	leaderConn     atomic.Pointer[grpc.ClientConn] // carries the forwarding stream to another member; nil: there is none
	lowDisk        bool                            // the disk had less free space than cfg.MinFreeDisk; only tickLoop uses it
	crowded        bool                            // see adaptWindow; only tickLoop uses it
	memories       memberMemories                  // only tickLoop uses it
	leastMemory    int64                           // of all members, in bytes; 0: unknown; only tickLoop uses it
	memoryLimit    memoryLimit                     // only tickLoop uses it
	dataLimit      atomic.Int64                    // see DataLimit
	Stats          Stats

	mu             sync.Mutex          // guards the fields below; see the lock order above
	writer         *replication.Writer // nil until Open has loaded the tree
	forwarder      *replication.Forwarder
	localStream    replication.StreamID                    // forwarding stream to this member's own writer; 0: none
	remoteStreams  map[replication.StreamID]*forwardStream // forwarding streams from other members
	lastStream     replication.StreamID                    // the last id that was assigned
	runningTxns    map[uint64]runningTxn                   // by transaction id
	proposals      chan proposal                           // to idle proposeLoops
	sendKeepAlives bool                                    // send the next round of keepalives now, not after KeepAliveInterval
	lastKeepAlives time.Duration                           // when the last round of keepalives was sent, by clock.Boot
	wake           chan struct{}                           // wakes sendRemote
	reconnect      chan struct{}                           // closed to make connectLoop open a new stream
	delayTimer     *time.Timer                             // ends the delay of a batch; nil before the first delay
	runningActions bool                                    // runActions is running
	spareActions   []replication.Action                    // reused by the writer
	spareRequests  []*replication.Pending                  // reused by the inbox
	answers        []*Call                                 // whose callers do not know of the answer yet
}

// New returns a store that is not open. Until it is, only RegisterForwarding and Close may be called.
func New(cfg Config) *Store {
	cfg.fill()
	s := &Store{
		cfg: cfg, log: cfg.Logger,
		remoteStreams: map[replication.StreamID]*forwardStream{},
		runningTxns:   map[uint64]runningTxn{},
		memories:      memberMemories{},
		proposals:     make(chan proposal),
		wake:          make(chan struct{}, 1),
		failed:        make(chan error, 1),
		trusted:       make(chan struct{}),
		admitted:      make(chan struct{}),
	}
	s.setAdmitted = sync.OnceFunc(func() { close(s.admitted) })
	s.obstacle.Store(new(string))
	s.inbox.limit = cfg.MaxInFlight
	s.inbox.window = min(cfg.Window, cfg.MaxInFlight)
	s.Stats.init()
	s.decision.Store(new(decision))
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// Open loads the tree and starts the store. The tree may still be behind the quorum then; see
// [Store.AwaitCaughtUp]. ctx limits only the loading. The caller must close the store before it closes
// parts.Quorum, also after an error.
func (s *Store) Open(ctx context.Context, parts OpenConfig) error {
	s.parts, s.q, s.self = parts, parts.Quorum, parts.Quorum.ID()
	s.replica = replication.NewReplica(parts.Observers...)
	s.registration = quorum.NewKeptValue(s.encodeRegistration(notice.Report{}))
	s.forwarder = replication.NewForwarder(s.self, newRandomID(), rule.All)
	setCaughtUp := s.catchUp.begin()
	unconfirmed := !isClosed(s.q.Ready())
	changes, err := s.loadTree(ctx)
	if err != nil {
		return err
	}
	s.inbox.callerRuns.Store(true)
	s.mu.Lock()
	s.writer = replication.NewWriter(replication.WriterConfig{
		Self: s.self, Replica: s.replica, Tracker: parts.Tracker, NewIdentity: newIdentity, WallClock: wallClock,
		AccountShare: s.cfg.AccountShare, EnforceQuota: s.cfg.EnforceQuota, TokensAbove: s.cfg.TokensAbove,
		CheckpointEvery: s.cfg.CheckpointEvery,
	})
	s.mu.Unlock()
	s.checkMemory()
	s.updateDataLimit()
	s.opened.Store(true)
	s.wg.Go(func() { s.applyLoop(changes, unconfirmed) })
	s.wg.Go(func() { s.awaitQuorumRevision(setCaughtUp) })
	s.wg.Go(s.tickLoop)
	s.wg.Go(s.connectLoop)
	s.wg.Go(s.reapLoop)
	s.wg.Go(s.registerLoop)
	s.watchHealth()
	return nil
}

// Member returns the id of this member.
func (s *Store) Member() uint64 { return s.self }

// Failed returns a channel that receives an error if the store cannot continue, because the cluster has changed to
// a storage format that this version cannot read. The caller must then close the store.
func (s *Store) Failed() <-chan error { return s.failed }

// Close stops the store and waits for its goroutines. Unanswered requests fail with ErrClosed if they
// were never sent, else with ErrUncertain.
func (s *Store) Close() {
	s.cancel(ErrClosed)
	s.inbox.close()
	s.mu.Lock()
	if s.writer != nil {
		s.writer.SetLeading(clock.Boot(), false)
		s.runActions(clock.Boot())
		s.forwarder.FailAll(ErrUncertain, ErrClosed)
		s.answerCallers()
	}
	s.mu.Unlock()
	s.revisions.close()
	s.wg.Wait()
}

// KeepAlive records a keepalive of a session. The store sends it to the leader in the next round, together
// with those of other sessions, or at once if now is true. OpenConfig.OnConfirmed reports the confirmation.
func (s *Store) KeepAlive(id znode.SessionID, now bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forwarder.KeepAlive(id)
	if now {
		s.sendKeepAlives = true
		s.runActions(clock.Boot())
	}
}

// View calls fn with the tree and the revision of the log that the tree has reached. The tree does not
// change while fn runs, so fn must be short. It must not keep the tree and must not call the store.
func (s *Store) View(fn func(t *znode.Tree, revision int64)) {
	s.replica.View(fn)
}

// Watches calls fn with the tree and its watches, locked exclusively. fn must be short and must not
// call the store.
func (s *Store) Watches(fn func(t *znode.Tree, w *watch.Table, revision int64)) {
	s.replica.Watches(fn)
}
