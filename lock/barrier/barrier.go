// Package barrier provides barriers and double barriers, on which clients wait for each other.
//
// Programs may not import this package, because its exported names change freely.
//
// Any client can close a barrier (Set) and open it (Remove). Clients that wait at a closed barrier continue
// when it is opened. A double barrier opens when a given number of participants have entered, and each
// participant that leaves waits until all have left.
//
// Both use the same znodes as Apache Curator's DistributedBarrier and DistributedDoubleBarrier, so clients
// of Curator and kazoo can take part:
//   - A barrier is a znode. The barrier is closed while the znode exists, unless it is a container without data.
//     Such a container exists only as a parent: deploy for deploy/x, for example. Set makes it persistent, and
//     Remove makes it a container again.
//   - A double barrier is a znode with an ephemeral child for each participant. The child "ready" exists
//     while the double barrier is open.
//
// # Guarantees
//
//   - If Set returned before Wait was called, Wait succeeds only after a Remove. The barrier stays closed
//     even if the client of Set dies.
//   - A double barrier opens in the transaction in which the last of Count participants enters, or soon afterwards
//     if that participant is a ZooKeeper client. No Enter succeeds earlier.
//   - A participant leaves when its session ends: it no longer counts towards Count, and the
//     others do not wait for it.
//
// # What a double barrier does not guarantee
//
// A double barrier does not know its participants in advance. If one dies after the double barrier has
// opened, the others are not notified. A double barrier stays open until all have left, and a participant that
// enters meanwhile passes at once.
package barrier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// DefaultMaxParticipants is the default of [Config.MaxParticipants].
const DefaultMaxParticipants = 10_000

// A Config configures [Barriers].
type Config struct {
	Store           *store.Store    // open it with the Barriers among [store.OpenConfig].Observers
	Sessions        *lease.Sessions // of the participants
	MaxParticipants int             // of one double barrier; 0: DefaultMaxParticipants
	Logger          *slog.Logger
}

// The errors of this package. Some have a type with details.
var (
	// ErrClosed is returned when a wait times out before the barrier opens (see [ClosedError]), or when another
	// client deletes the participant.
	ErrClosed = errors.New("barrier is closed")
	// ErrCountMismatch is returned to a participant whose count differs from that of the others. See [CountError].
	ErrCountMismatch = errors.New("participants give different counts")
	// ErrNotABarrier is returned if the barrier's znode has another use, for example as a lock.
	ErrNotABarrier = errors.New("not a barrier")
	// ErrTooManyParticipants is returned if a double barrier already has [Config.MaxParticipants].
	ErrTooManyParticipants = errors.New("too many participants")
)

// A ClosedError describes the barrier that was still closed when a wait timed out. It matches [ErrClosed].
type ClosedError struct {
	Name         string
	Owner        string    // the client that closed the barrier, if known
	Since        time.Time // when it was closed; zero for a double barrier
	Participants int       // of a double barrier, the caller included
	Count        int       // participants that the double barrier opens for; 0: not a double barrier
	Revision     int64     // at which it was still closed
}

func (e *ClosedError) Error() string {
	if e.Count > 0 {
		return fmt.Sprintf("double barrier %q is closed: %d of %d participants have entered", e.Name, e.Participants, e.Count)
	}
	text := fmt.Sprintf("barrier %q has been closed since %s", e.Name, e.Since.Format(time.RFC3339))
	if e.Owner != "" {
		text += " by " + e.Owner
	}
	return text
}

// Is reports whether target is [ErrClosed].
func (e *ClosedError) Is(target error) bool { return target == ErrClosed }

// A CountError reports the count that the other participants of a double barrier gave. It matches [ErrCountMismatch].
type CountError struct {
	Name          string
	Count, Others int // as given by the caller, and by the others
}

func (e *CountError) Error() string {
	return fmt.Sprintf("double barrier %q opens for %d participants, not for %d: all participants must give the same count", e.Name, e.Others, e.Count)
}

// Is reports whether target is [ErrCountMismatch].
func (e *CountError) Is(target error) bool { return target == ErrCountMismatch }

// Barriers provides barriers through one member. Its methods are safe for concurrent use.
type Barriers struct {
	cfg      Config
	sessions *lease.Sessions
	store    *store.Store
	core     *acquire.Core // submits requests, and withdraws participants in the background

	mu      sync.Mutex                 // guards watched; the apply loop locks the store's tree first, then mu
	watched map[string]*watchedBarrier // by the path of the barrier's znode
}

// New returns a Barriers. The caller must Close it.
func New(cfg Config) *Barriers {
	cfg.MaxParticipants = cmp.Or(cfg.MaxParticipants, DefaultMaxParticipants)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Barriers{cfg: cfg, sessions: cfg.Sessions, store: cfg.Store, core: acquire.New(cfg.Store, cfg.Sessions, cfg.Logger), watched: map[string]*watchedBarrier{}}
}

// Applied does nothing. It is part of the [store.Observer].
func (b *Barriers) Applied(*znode.Tree, int64) {}

// Finish waits until the background work is done or ctx ends. Call it before Close, when all other calls have
// returned, and start no new ones.
func (b *Barriers) Finish(ctx context.Context) { b.core.Finish(ctx) }

// Close cancels the background work that is left. The contexts of all waiting calls must have ended before.
func (b *Barriers) Close() { b.core.Close() }

func (b *Barriers) codeError(code znode.Code, session lease.ID) error {
	switch code {
	case znode.ErrSessionExpired:
		return b.sessions.Lost(session)
	case znode.ErrNoChildrenForEphemerals, znode.ErrNotEmpty:
		return ErrNotABarrier
	case znode.ErrBadArguments:
		return lock.NameTooLong()
	}
	return code
}
