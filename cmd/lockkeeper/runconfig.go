package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// Exit codes of lock, elect, barrier enter, and sidecar with a command (gate mode). These subcommands also
// pass on the exit code of the user's command, so 112 to 115 avoid the codes of common programs: small numbers,
// sysexits (64 to 78), timeout (124) and signals (128 and more). 125 to 127 have the same meaning as for env, timeout
// and shells.
const (
	exitNotAcquired    = 112
	exitLost           = 113
	exitRunUncertain   = 114
	exitRunUnavailable = 115
	exitRunFailure     = 125
	exitCannotRun      = 126
	exitNoProgram      = 127
)

// maxDefaultGrace caps the default of --grace, the time from SIGTERM to SIGKILL. The default is a third of the TTL,
// or a sixth of the TTL if --ttl-max is set.
const maxDefaultGrace = 5 * time.Second

// Help texts of the flags that several commands share. docs/cli.md lists a flag once if its texts are equal.
const (
	waitUsage     = "maximum time to wait until COMMAND can start (default: no limit)"
	reasonUsage   = "`text` that shows others why you need the lock or leadership"
	ownerUsage    = "`text` that shows others who you are (default: user@host:pid)"
	ttlUsage      = "time after which the session expires if this machine dies or is cut off"
	ttlMaxUsage   = "raise the TTL up to this time when renewals are late (default: same as --ttl)"
	graceUsage    = "time between SIGTERM and SIGKILL (default: a third of --ttl, or a sixth of it with --ttl-max; at most 5s)"
	onLostUsage   = "`command` to run when the lock, leadership or session is lost; for a shell, write sh -c '…'"
	eventsUsage   = "`file` to append events to, as JSON lines; - is standard error, /dev/fd/3 is file descriptor 3"
	valueUsage    = "`text` that observers see, such as the leader's address (default: --owner)"
	priorityUsage = "`number` from 0 (default) to 1000000; leaders of lower priority are asked to hand over"
	againUsage    = "after a loss or a hand-over, wait again and restart COMMAND"
	keepLeadUsage = "do not hand over to candidates of higher priority"
	connectUsage  = "time limit to reach a member at the start (variable LOCKKEEPER_TIMEOUT)"
)

// A runConfig has the flags and arguments of the commands that run another command: lock, elect, barrier
// enter and sidecar in gate mode.
type runConfig struct {
	members clientConfig
	name    string
	command []string
	program string // path of command[0]

	wait          time.Duration // 0: no limit
	try           bool
	ttl           time.Duration
	ttlMax        time.Duration // maximum to which the session may raise its TTL; 0: the TTL is fixed
	grace         time.Duration // 0: derived from the TTL
	owner         string
	reason        string
	compat        string        // "all", "latch" or empty
	also          []string      // locks to take together with name
	mode          string        // "read", "write" or empty
	lockDelay     time.Duration // how long nobody gets the lock after the holder's session has expired
	permits       int           // permits of a semaphore; 0: take a lock
	limit         int           // limit of the semaphore; 0: not given
	keepFor       time.Duration // minimum hold time from the start of the command
	quiet         bool
	conflictCode  int      // exit code if others hold the lock
	onLost        string   // command line to run after a loss; empty: none
	events        string   // file for events; empty: none
	onLostCommand []string // words of onLost

	again          bool // after a loss, wait for the lock and run the command again
	endDescendants bool // end the descendants outside the command's process group after a normal end, too

	elect   *electConfig   // nil: not an election
	barrier *barrierConfig // nil: not a double barrier
}

// setUpRun adds the flags to cmd and lets it run the user's command.
func setUpRun(a *app, cmd *cobra.Command, cfg *runConfig) *cobra.Command {
	usage := func(cmd *cobra.Command, err error) error {
		if line := insertDashes(cmd, a.args); line != "" {
			err = fmt.Errorf("put -- before the command: %s", line)
		}
		return &codedError{exitRunFailure, &usageError{command: cmd.CommandPath(), err: err}}
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cfg.load(cmd, args, a.environ); err != nil {
			return usage(cmd, err)
		}
		return runUnderLock(cmd.Context(), a, cfg)
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usage(cmd, flagError(err)) })
	cfg.bind(cmd.Flags())
	return cmd
}

func (c *runConfig) bind(fs *pflag.FlagSet) {
	fs.SortFlags = false
	if c.barrier != nil {
		c.barrier.bind(fs)
	}
	fs.DurationVar(&c.wait, "wait", 0, waitUsage)
	if c.barrier == nil {
		fs.BoolVar(&c.try, "try", false, "do not wait")
		fs.BoolVar(&c.quiet, "quiet", false, "print nothing if others hold the lock or lead")
		fs.IntVar(&c.conflictCode, "conflict-exit-code", exitNotAcquired, "exit `code` if others hold the lock or lead, with --try or after --wait")
		fs.StringVar(&c.reason, "reason", "", reasonUsage)
	}
	fs.StringVar(&c.owner, "owner", "", ownerUsage)
	fs.DurationVar(&c.ttl, "ttl", sdk.DefaultTTL, ttlUsage)
	if c.barrier == nil {
		fs.DurationVar(&c.ttlMax, "ttl-max", 0, ttlMaxUsage)
		fs.DurationVar(&c.grace, "grace", 0, graceUsage)
	} else {
		fs.DurationVar(&c.grace, "grace", 0, "time between SIGTERM and SIGKILL (default: a third of --ttl, at most 5s)")
	}
	switch {
	case c.barrier != nil: // has none of these flags
	case c.elect != nil:
		c.elect.bind(fs, &c.again)
		fs.StringVar(&c.compat, "compat", "", "`all`: let kazoo clients take part, too; latch: share the election with Curator's LeaderLatch instead of its LeaderSelector")
	default:
		fs.StringVar(&c.compat, "compat", "", "with the value `all`, kazoo clients without extra_lock_patterns wait for this lock, too")
		fs.StringArrayVar(&c.also, "also", nil, "`name` of another lock to take together with NAME, all or none; repeatable")
		fs.StringVar(&c.mode, "mode", "", "`read`: share the lock with other readers; write: exclude all others. Required to work with Curator's InterProcessReadWriteLock; omit it for InterProcessMutex (default: exclusive)")
		fs.DurationVar(&c.lockDelay, "lock-delay", 0, "time that nobody gets the lock after the session has expired (default: none)")
		fs.DurationVar(&c.keepFor, "keep", 0, "minimum time to hold the lock, from the start of the command (default: until the command ends)")
		fs.IntVar(&c.permits, "permits", 0, "take this `number` of permits of the semaphore NAME instead of the lock")
		fs.IntVar(&c.limit, "limit", 0, "with --permits: total `number` of permits; required until a command has set it (default: the current limit)")
	}
	fs.StringVar(&c.onLost, "on-lost", "", onLostUsage)
	fs.StringVar(&c.events, "events", "", eventsUsage)
	c.members.bindConnect(fs)
}

// load reads the arguments and checks the flags.
func (c *runConfig) load(cmd *cobra.Command, args, environ []string) error {
	fs := cmd.Flags()
	if dash := fs.ArgsLenAtDash(); dash != 1 || len(args) < 2 {
		return fmt.Errorf("name the %s and, after --, the command to run: %s NAME -- COMMAND [ARG...]", c.kind().name, cmd.CommandPath())
	}
	c.name, c.command = lockName(args[0]), args[1:]
	return c.complete(fs, environ)
}

// complete sets flags from the environment, and checks all flags.
func (c *runConfig) complete(fs *pflag.FlagSet, environ []string) error {
	if err := c.members.load(fs, environ); err != nil {
		return err
	}
	if !fs.Changed("conflict-exit-code") { // or not declared, as in gate mode
		c.conflictCode = exitNotAcquired
	}
	switch {
	case c.conflictCode < 0 || c.conflictCode > 255:
		return errors.New("--conflict-exit-code: must be from 0 to 255")
	case c.keepFor < 0:
		return errors.New("--keep: must not be negative")
	case c.try && fs.Changed("wait"):
		return errors.New("--try and --wait: use only one of them")
	case fs.Changed("wait") && c.wait <= 0 && c.barrier != nil:
		return errors.New("--wait: must be greater than 0; to wait without limit, leave it out")
	case fs.Changed("wait") && c.wait <= 0:
		return errors.New("--wait: must be greater than 0; to not wait, use --try; to wait without limit, leave out both")
	case fs.Changed("compat") && c.compat != "all" && c.elect == nil:
		return fmt.Errorf("--compat: %.20q is not valid; use all", c.compat)
	case fs.Changed("compat") && c.compat != "all" && c.compat != "latch":
		return fmt.Errorf("--compat: %.20q is not valid; use all or latch", c.compat)
	case fs.Changed("mode") && c.mode != "read" && c.mode != "write":
		return fmt.Errorf("--mode: %.20q is not valid; use read or write", c.mode)
	case c.lockDelay < 0:
		return errors.New("--lock-delay: must not be negative")
	case c.permits > 0 && (c.mode != "" || c.lockDelay != 0 || len(c.also) > 0):
		return errors.New("--mode, --lock-delay and --also: are not for semaphores; leave them or --permits out")
	case len(c.also) > 0 && c.mode != "":
		return errors.New("--also and --mode: several locks are always exclusive; leave one of the flags out")
	case fs.Changed("permits") && c.permits < 1:
		return errors.New("--permits: must be greater than 0")
	case fs.Changed("limit") && (c.limit < 1 || c.permits == 0):
		return errors.New("--limit: must be greater than 0, and needs --permits")
	case c.permits > 0 && c.compat != "":
		return errors.New("--compat: is not for semaphores, which always use Curator's layout; leave it out")
	case c.ttl <= 0:
		return errors.New("--ttl: must be greater than 0")
	case fs.Changed("ttl-max") && c.ttlMax < c.ttl:
		return fmt.Errorf("--ttl-max: %v is below --ttl, %v; give a longer time, or leave it out", c.ttlMax, c.ttl)
	case c.grace < 0 || (fs.Changed("grace") && c.grace == 0):
		return errors.New("--grace: must be greater than 0; for SIGKILL at once, use 1ms")
	}
	if c.grace > 0 {
		if err := c.checkGrace(c.grace, c.ttl); err != nil {
			return err
		}
	}
	if c.elect != nil {
		if err := c.elect.validate(); err != nil {
			return err
		}
	}
	if c.barrier != nil {
		if err := c.barrier.validate(fs); err != nil {
			return err
		}
	}
	var err error
	if c.onLostCommand, err = splitCommand(c.onLost); err != nil {
		return fmt.Errorf("--on-lost: %w", err)
	}
	return nil
}

// killTimes returns the grace (SIGTERM to SIGKILL) and the margin (SIGKILL to the session's expiry) for the TTL
// that the service has granted.
func (c *runConfig) killTimes(ttl time.Duration) (grace, margin time.Duration, err error) {
	grace = c.grace
	switch {
	case grace != 0:
	case c.ttlMax > 0:
		grace = min(maxDefaultGrace, ttl/6)
	default:
		grace = min(maxDefaultGrace, ttl/3)
	}
	return grace, killMargin(ttl), c.checkGrace(grace, ttl)
}

// killMargin returns the time between SIGKILL and the expiry of a session with this TTL.
func killMargin(ttl time.Duration) time.Duration {
	return min(max(ttl/20, 100*time.Millisecond), 500*time.Millisecond)
}

// longestGrace returns the longest grace that leaves enough time for renewals. A session is renewed every third of its
// TTL. Half of the TTL must remain for the renewal and a late response. With --ttl-max, three quarters must remain:
// the TTL grows only if a renewal succeeds with less than a third of the TTL left, so SIGTERM must not come earlier.
func (c *runConfig) longestGrace(ttl time.Duration) time.Duration {
	if c.ttlMax > 0 {
		return ttl/4 - killMargin(ttl)
	}
	return ttl/2 - killMargin(ttl)
}

// checkGrace rejects a grace that would end the command during normal operation, or before the TTL can grow.
func (c *runConfig) checkGrace(grace, ttl time.Duration) error {
	longest := c.longestGrace(ttl)
	if grace <= longest {
		return nil
	}
	reserved := "whose first half is for renewals"
	if c.ttlMax > 0 {
		reserved = "of which --ttl-max needs three quarters for late renewals"
	}
	return fmt.Errorf("--grace: %v is too long for a TTL of %v, %s; give at most %v, or a --ttl of at least %v",
		grace, ttl, reserved, longest.Truncate(time.Millisecond), c.minTTLForGrace(grace))
}

// minTTLForGrace returns the shortest TTL in whole seconds that allows the grace.
func (c *runConfig) minTTLForGrace(grace time.Duration) time.Duration {
	ttl := (2 * grace).Truncate(time.Second)
	for c.longestGrace(ttl) < grace {
		ttl += time.Second
	}
	return ttl
}

// A runKind has the names and message texts that differ between lock, elect and barrier enter.
type runKind struct {
	name       string // what NAME names
	subject    string // what is held, before NAME in messages
	variable   string // the environment variable in which the user's command gets NAME
	startEvent string // the event before the command starts
	inspect    string // the command that shows the waiters; empty: none
	retry      string // what happens after a loss with --again
}

func (c *runConfig) kind() runKind {
	switch {
	case c.elect != nil: // not LOCKKEEPER_ELECTION, which sets --election of serve
		return runKind{"election", "leadership of", "LOCKKEEPER_ELECTION_NAME", "acquired", "leader", "Campaigning again"}
	case c.barrier != nil:
		return runKind{"barrier", "double barrier", "LOCKKEEPER_BARRIER", "entered", "", ""}
	}
	k := runKind{"lock", "lock", "LOCKKEEPER_LOCK", "acquired", "inspect", "Waiting for the lock again"}
	if c.permits > 0 {
		k.subject = "semaphore"
	}
	return k
}

// subject returns what the command holds, for messages.
func (c *runConfig) subject() string {
	return fmt.Sprintf("%s %q", c.kind().subject, printable(c.name))
}
