package sdk

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// A LockOption changes how a lock, a semaphore's permits or an election's term is acquired and held. If an
// option is invalid or not supported, Lock, Acquire, Campaign and similar methods return an [*InputError].
type LockOption func(*lockConfig)

// A lockConfig is the result of a lock's options.
type lockConfig struct {
	recipe           *recipe   // the kind of lock that the options are for; nil: any
	restricted       optionSet // given options that not every recipe supports
	reason           string
	owner            string
	compat           string // compatAll, compatLatch or empty; see WithCompatAll and WithCompatLatch
	mode             string // modeRead or modeWrite for an RWMutex; empty: exclusive
	reentrant        bool
	lockDelay        time.Duration
	maxQueue         int
	lastToken        Token
	deadlock         DeadlockMode
	metadata         map[string]string
	maxHold          time.Duration // 0: no limit
	progressCheck    func(context.Context) error
	progressInterval time.Duration
	wait             *time.Duration // set by WithWait; nil: no limit
	onWait           func(Wait)
	onState          func(*Hold, State)
	priority         int
	keepTerm         bool            // set by WithoutHandOver
	retryFailed      bool            // set by WithRetryFailed
	forget           bool            // set by WithForget
	anySkipReason    bool            // a job's caller treats ErrHeld and ErrTooSoon alike
	expect           time.Duration   // set by WithExpect; 0: none
	limit            int             // of a semaphore; 0: not given
	grant            restframe.Epoch // set by WithNewGrant
	invalid          *InputError     // about an option with an invalid value; nil: none
}

// newLockConfig applies the client's common options and then the lock's own.
func newLockConfig(r *recipe, common, own []LockOption) *lockConfig {
	c := &lockConfig{recipe: r}
	for _, o := range common {
		o(c)
	}
	c.restricted &^= deadlockOption | waitOption // as common options, they have no effect on recipes that do not support them
	if r != nil && r.supports&waitOption == 0 {
		c.wait = nil
	}
	for _, o := range own {
		o(c)
	}
	return c
}

func (c *lockConfig) validate() error {
	if c.invalid != nil {
		return c.invalid
	}
	if c.recipe != nil {
		return c.recipe.checkOptions(c.restricted)
	}
	return nil
}

// addOptions adds the lock's options to a request.
func (m *Mutex) addOptions(f *wire.Frame) {
	cfg := m.cfg
	f.Name, f.Owner, f.Reason, f.Metadata = m.name, cfg.owner, cfg.reason, cfg.metadata
	f.Compat, f.Mode, f.Deadlock = cfg.compat, cfg.mode, cfg.deadlockMode()
	f.LockDelayMS, f.MaxQueue = (cfg.lockDelay + time.Millisecond - 1).Milliseconds(), int64(cfg.maxQueue) // the delay is rounded up
	f.LastToken = int64(cfg.lastToken)
	// Campaigns leave out the client's default owner, because the service encodes a value with an owner as JSON. A
	// value alone is the znode's data, where ZooKeeper clients can read it.
	if f.Owner == "" && f.Kind != wire.Campaign {
		f.Owner = m.client.cfg.owner
	}
}

// WithReason sets the reason for taking the lock. Waiting clients and operators can see it.
func WithReason(reason string) LockOption { return func(c *lockConfig) { c.reason = reason } }

// WithLockOwner sets the owner of this lock. The default is the client's owner: see [WithOwner]. The option has a
// second effect: if waiting for the lock would cause a deadlock, Lock returns [ErrDeadlock]. See [WithDeadlock].
func WithLockOwner(owner string) LockOption { return func(c *lockConfig) { c.owner = owner } }

// WithMetadata sets further information about the holder. Other clients can see it.
func WithMetadata(metadata map[string]string) LockOption {
	return func(c *lockConfig) { c.metadata = metadata }
}

// WithCompatAll shows the holder or waiter in contenders() of kazoo, ZooKeeper's Python library, as soon as it joins the
// queue. kazoo's locks wait for it without this option. It costs a second znode for each holder and waiter, in an [RWMutex]
// also a third.
func WithCompatAll() LockOption {
	return func(c *lockConfig) { c.compat, c.restricted = compatAll, c.restricted|compatAllOption }
}

const compatAll = "all"

// WithReentrant lets the owner of the lock take it again. Lock then returns the same [Hold]. The lock is
// released after as many calls of Unlock as of Lock. The owner is the session together with the name from
// [WithLockOwner] or [WithOwner]. Goroutines with the same session and name are one owner and do not exclude each
// other. While one of them waits in Lock, TryLock of the others fails. Only holds of this Client are counted.
// [Mutex] and [RWMutex] support this option. In an RWMutex, Lock and RLock count separately: a writer that calls
// RLock waits for itself, until its context ends. Use [RWMutex.Downgrade] instead.
//
// By default, all goroutines of a client have the same owner. So give each goroutine a Mutex with an owner of its own,
// for example WithLockOwner(rand.Text()) with package crypto/rand.
func WithReentrant() LockOption {
	return func(c *lockConfig) { c.reentrant, c.restricted = true, c.restricted|reentrantOption }
}

// WithLockDelay keeps the lock from all waiters for d if its holder's session expires, because the holder may
// still be working, or its last requests may still be on their way. If the holder was a reader, only writers are held
// back. If the hold ends in any other way, the next waiter gets the lock at once. The default, 0, is no delay. The
// service limits d, by default to one minute. [Mutex], [RWMutex], [MultiLock] and [Election] support this option.
//
// The delay adds to the time of [WithGrace], but only after an expiry. Most programs need only the grace.
//
// A campaign with a delay fails with an [*InputError] if it has [WithCompatLatch].
func WithLockDelay(d time.Duration) LockOption {
	return func(c *lockConfig) {
		if d != 0 { // every recipe accepts the default
			c.restricted |= lockDelayOption
		}
		if c.lockDelay = d; d < 0 {
			c.invalid = &InputError{Field: "LockDelay", Problem: "is negative", Fix: "leave the option out for none"}
		}
	}
}

// WithMaxQueue makes a request fail with [ErrTooManyWaiters] instead of joining a queue that has n holders and waiters
// already. For a semaphore, only waiters count. TryLock never joins a queue.
func WithMaxQueue(n int) LockOption {
	return func(c *lockConfig) {
		if c.maxQueue = n; n <= 0 {
			c.invalid = &InputError{Field: "MaxQueue", Problem: "is not above 0", Fix: "leave the option out for no limit of your own"}
		}
	}
}

// WithLastToken makes a request fail with an [*InputError] unless the cluster's new tokens are above token. Pass the
// highest token that the protected resource has seen. The program then takes no lock from a cluster whose tokens are lower,
// such as one that has lost its data.
func WithLastToken(token Token) LockOption { return func(c *lockConfig) { c.lastToken = token } }

// WithMaxHold limits how long the lock may be held. After d the hold's context ends with [ErrMaxHold], and
// the lock is released when the time of [WithGrace] has passed. The limit includes time for which the machine was suspended.
func WithMaxHold(d time.Duration) LockOption {
	return func(c *lockConfig) {
		if c.maxHold = d; d <= 0 {
			c.invalid = &InputError{Field: "MaxHold", Problem: "is not above 0", Fix: "leave the option out for no limit"}
		}
	}
}

// WithProgress calls check at intervals of length every while the lock is held, so that a stuck
// program does not hold the lock forever. If check returns an error, or does not return before the next call
// is due, the hold's context ends with [ErrNoProgress], and the lock is released when the time of [WithGrace] has passed.
// check runs in its own goroutine. It must return when its context ends.
func WithProgress(check func(ctx context.Context) error, every time.Duration) LockOption {
	return func(c *lockConfig) {
		if c.progressCheck, c.progressInterval = check, every; check == nil || every <= 0 {
			c.invalid = &InputError{Field: "Progress", Problem: "needs a check and an interval above 0", Fix: "leave the option out for no check"}
		}
	}
}

// OnWait calls f when a wait for the lock begins, and when the position or the holder changes. A
// [MultiLock] reports one lock at a time. The waiting goroutine calls f, so Lock does not return while f
// runs, and one Lock never calls f concurrently.
func OnWait(f func(Wait)) LockOption { return func(c *lockConfig) { c.onWait = f } }

// OnState calls f when the state of a hold changes. f runs in the hold's own goroutine, one call at a time.
// The last call reports [Lost] or [Released]. f misses states that begin and end while it runs.
//
// The first call may come before Lock returns the hold. If a [MultiLock] loses one of its locks before Lock
// returns, Lock fails, but f may have been called for the other locks.
func OnState(f func(*Hold, State)) LockOption { return func(c *lockConfig) { c.onState = f } }

// A recipe is a kind of lock, with the options that it supports.
type recipe struct {
	name     string // for error messages
	supports optionSet
}

// An optionSet is a set of options that not every recipe supports.
type optionSet uint16

const (
	reentrantOption optionSet = 1 << iota
	lockDelayOption
	compatAllOption
	compatLatchOption
	deadlockOption
	limitOption
	priorityOption
	handOverOption
	waitOption

	queueOptions = lockDelayOption | compatAllOption | deadlockOption // of all recipes but semaphores
)

var (
	mutexRecipe     = &recipe{"a Mutex", queueOptions | reentrantOption | waitOption}
	rwMutexRecipe   = &recipe{"an RWMutex", mutexRecipe.supports}
	lockerRecipe    = &recipe{"a Locker", queueOptions | reentrantOption}
	multiLockRecipe = &recipe{"a MultiLock", queueOptions | waitOption}
	semaphoreRecipe = &recipe{"a Semaphore", limitOption | waitOption}
	electionRecipe  = &recipe{"an Election", queueOptions | compatLatchOption | priorityOption | handOverOption}
)

// restrictedOptions contains the names of the options in an optionSet, for error messages.
var restrictedOptions = []struct {
	option      optionSet
	field, name string
}{
	{reentrantOption, "Reentrant", "WithReentrant"},
	{lockDelayOption, "LockDelay", "WithLockDelay"},
	{compatAllOption, "Compat", "WithCompatAll"},
	{compatLatchOption, "Compat", "WithCompatLatch"},
	{deadlockOption, "Deadlock", "WithDeadlock"},
	{waitOption, "Wait", "WithWait"},
	{limitOption, "Limit", "WithLimit"},
	{priorityOption, "Priority", "WithPriority"},
	{handOverOption, "HandOver", "WithoutHandOver"},
}

// checkOptions returns an error that names the first option that the recipe does not support.
func (r *recipe) checkOptions(options optionSet) error {
	for _, o := range restrictedOptions {
		if options&^r.supports&o.option != 0 {
			return &InputError{Field: o.field, Problem: "is not supported by " + r.name, Fix: "leave " + o.name + " out"}
		}
	}
	return nil
}
