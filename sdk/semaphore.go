package sdk

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// Errors of [Semaphore]. Each is contained in a [*PermitsError].
var (
	// ErrNoPermits is returned by TryAcquire if not enough permits are free, or if there are waiters. It also ends
	// the wait of [WithWait].
	ErrNoPermits = errors.New("not enough permits are free")
	// ErrNoLimit means that the semaphore has no limit yet. Set it with [WithLimit] or
	// [Semaphore.SetLimit].
	ErrNoLimit = errors.New("semaphore has no limit yet")
	// ErrLimitDiffers means that the limit of [WithLimit] is not the semaphore's current limit.
	ErrLimitDiffers = errors.New("semaphore has another limit")
	// ErrTooManyPermits means that a request exceeds the semaphore's limit.
	ErrTooManyPermits = errors.New("more permits than the limit allows")
)

// A PermitsError reports why permits were not granted. It matches Err. After a wait that [WithWait] has ended, InUse and Waiting
// are 0, and Limit is that of [WithLimit].
type PermitsError struct {
	Err     error // ErrNoPermits, ErrNoLimit, ErrLimitDiffers or ErrTooManyPermits
	Name    string
	Permits int // requested permits
	Limit   int // current limit
	InUse   int // permits in use at that moment
	Waiting int // number of waiters

	message string
}

func (e *PermitsError) Error() string {
	if e.message != "" {
		return e.message
	}
	return fmt.Sprintf("semaphore %s: %v", quoteName(e.Name), e.Err)
}

// Unwrap returns Err.
func (e *PermitsError) Unwrap() error { return e.Err }

func permitsError(f *wire.Frame) error {
	return &PermitsError{
		Err: errorsByCode[f.Code], Name: f.Name, Permits: int(f.Permits), Limit: int(f.PermitLimit), InUse: int(f.InUse),
		Waiting: int(f.Waiters), message: f.Message,
	}
}

// WithLimit sets the number of permits of a semaphore. The first acquire sets the limit. Later ones must
// use the same limit, otherwise the error matches [ErrLimitDiffers]. Without this option the current limit
// applies. If there is none yet, the error matches [ErrNoLimit]. Only [Semaphore] supports this option.
func WithLimit(limit int) LockOption {
	return func(c *lockConfig) {
		c.restricted |= limitOption
		if c.limit = limit; limit < 1 || limit > maxPermits {
			c.invalid = &InputError{Field: "Limit", Problem: "is not a number from 1 to 2^31-1", Fix: "leave the option out to accept the current limit"}
		}
	}
}

const maxPermits = 1<<31 - 1

// A Semaphore is a number of permits that several clients share. Its methods are safe for concurrent use.
// Curator's InterProcessSemaphoreV2 at the same path is the same semaphore.
type Semaphore struct {
	mutex *Mutex // for everything that semaphores have in common with locks
}

// Semaphore returns the semaphore called name. The client's default session (see [Client.Session]) will hold
// the permits. Semaphore sends no request.
func (c *Client) Semaphore(name string, opts ...LockOption) *Semaphore {
	return &Semaphore{mutex: newMutex(c, nil, name, semaphoreRecipe, opts)}
}

// Name returns the semaphore's name.
func (s *Semaphore) Name() string { return s.mutex.name }

// Acquire blocks until it holds n permits, or until ctx ends. It gets all of them at once. Waiters are
// served in order: a small request does not overtake a large one. Release the permits with [Hold.Unlock] or
// [Semaphore.Release]. All n permits share one fencing token. Errors are those of [Mutex.Lock], and a
// [*PermitsError].
func (s *Semaphore) Acquire(ctx context.Context, n int) (*Hold, error) {
	return s.acquire(ctx, "acquire", n, -1)
}

// TryAcquire takes n permits if they are free and no client waits. Otherwise the error matches
// [ErrNoPermits]. It blocks until the service has answered or ctx ends. Other errors are those of Acquire.
func (s *Semaphore) TryAcquire(ctx context.Context, n int) (*Hold, error) {
	return s.acquire(ctx, "try acquire", n, 0)
}

// Do calls f while it holds n permits, and then releases them. If it cannot acquire them, it returns the error of
// [Semaphore.Acquire] without calling f. In all other respects, it works like [Mutex.Do].
func (s *Semaphore) Do(ctx context.Context, n int, f func(ctx context.Context, token Token) error) error {
	h, err := s.Acquire(ctx, n)
	if err != nil {
		return err
	}
	return h.do(ctx, f)
}

// Release releases all permits of a hold. It is the same as [Hold.Unlock].
func (s *Semaphore) Release(ctx context.Context, h *Hold) error { return h.Unlock(ctx) }

// ForceRelease takes all permits away from the hold with this token. Its client learns the reason, but it
// may still be working. The error matches [ErrNotHeld] if there is no such hold. ForceRelease blocks until
// the service has answered or ctx ends. If ctx has no deadline, [WithRequestTimeout] applies.
func (s *Semaphore) ForceRelease(ctx context.Context, token Token, reason string) error {
	f := wire.Frame{Kind: wire.ReleasePermits, Name: s.mutex.name, Token: int64(token), Reason: reason}
	return annotate(fmt.Sprintf("force the release of token %d of", token), s.mutex.name, s.mutex.client.sendForcedRelease(ctx, f))
}

// Enqueue joins the queue for n permits and returns without waiting for them. It works like
// [Mutex.Enqueue], except that the token of a waiting ticket is 0: the grant creates the token.
func (s *Semaphore) Enqueue(ctx context.Context, n int) (*Ticket, error) {
	k, err := s.request(ctx, "enqueue for", wire.EnqueuePermits, n, 0)
	if err != nil {
		return nil, err
	}
	t := s.mutex.newTicket(k)
	if t.Position() > 0 {
		t.token = 0
	}
	return t, nil
}

func (s *Semaphore) acquire(ctx context.Context, verb string, n int, waitMS int64) (*Hold, error) {
	k, err := s.request(ctx, verb, wire.AcquirePermits, n, waitMS)
	if err != nil {
		return nil, err
	}
	return k.hold, nil
}

// request is [Mutex.request] for n permits. verb is for errors.
func (s *Semaphore) request(ctx context.Context, verb string, kind wire.Kind, n int, waitMS int64) (k *call, err error) {
	if n < 1 || n > maxPermits {
		err = &InputError{Field: "n", Problem: fmt.Sprintf("is %d", n), Fix: "request 1 to 2^31-1 permits"}
	} else {
		k, err = s.mutex.request(ctx, &wire.Frame{Kind: kind, WaitMS: waitMS, Permits: int64(n), PermitLimit: int64(s.mutex.cfg.limit)})
	}
	if err != nil {
		return nil, fmt.Errorf("%s %d of %s: %w", verb, n, quoteName(s.mutex.name), err)
	}
	return k, nil
}

// SetLimit changes the number of permits. If the limit grows, waiters get the new permits at once. If it
// shrinks, holders keep their permits, and new grants wait until enough permits are released. Calls with
// another limit in [WithLimit] fail from then on; see docs/reference/clients-reference.md#change-a-semaphores-limit. If a
// reconnect makes the client repeat the request, it may overwrite a limit that another client has set in
// the meantime. Without an answer, the error matches [ErrUncertain].
func (s *Semaphore) SetLimit(ctx context.Context, limit int) error {
	if limit < 1 || limit > maxPermits {
		return &InputError{Field: "limit", Problem: fmt.Sprintf("is %d", limit), Fix: "set 1 to 2^31-1 permits"}
	}
	_, err := s.mutex.client.query(ctx, wire.Frame{Kind: wire.SetLimit, Name: s.mutex.name, PermitLimit: int64(limit)})
	return annotate("set the limit of", s.mutex.name, markUncertain(ctx, err))
}

// A SemaphoreView contains the holders and waiters of a semaphore at one moment.
type SemaphoreView struct {
	Name     string
	Limit    int         // 0: not set yet
	InUse    int         // permits in use, including any that a waiting Curator client has reserved
	Holders  []Contender // includes such a Curator client, which Waiters lists, too
	Waiters  []Contender // Holders and Waiters have at most [QueueLimit] entries each, or fewer if the answer would be too large
	Waiting  int         // number of waiters
	Revision int64       // of the service's tree; grows with every change
}

// View returns the semaphore's limit, holders and waiters, as of a moment during the call.
func (s *Semaphore) View(ctx context.Context) (SemaphoreView, error) {
	answer, err := s.mutex.client.query(ctx, wire.Frame{Kind: wire.Semaphore, Name: s.mutex.name, Limit: QueueLimit})
	if err != nil {
		return SemaphoreView{}, annotate("read semaphore", s.mutex.name, err)
	}
	v := SemaphoreView{
		Name: s.mutex.name, Limit: int(answer.PermitLimit), InUse: int(answer.InUse), Waiting: int(answer.Waiters), Revision: answer.Revision,
	}
	for i := range answer.Contenders {
		if c := contenderFromWire(&answer.Contenders[i]); c.Holds {
			v.Holders = append(v.Holders, c)
		} else {
			v.Waiters = append(v.Waiters, c)
		}
	}
	return v, nil
}
