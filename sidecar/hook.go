package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// DefaultHookTimeout limits hooks without a Timeout.
const DefaultHookTimeout = 10 * time.Second

const (
	killDelay   = time.Second            // between SIGTERM and SIGKILL for a hook that must end
	killMargin  = 500 * time.Millisecond // between SIGKILL and the expiry of the hold
	maxWhyBytes = 16 << 10               // of the reason in LOCKKEEPER_WHY
)

// A Hook runs a command, or posts the event to a URL, when the sidecar gains or loses a configured lock or
// election; see OnGain and OnLoss of [Claim]. The zero Hook does nothing.
//
// On Linux, 'lockkeeper sidecar' runs each command under a guard process, which ends the command's descendants even if
// the sidecar hangs or is killed. Another program that calls [Run] needs [WithGuard] for that. Without a guard, it ends
// the command's process group and, on Linux, the descendants that it finds. If it is killed, the command keeps running.
//
// Under a guard, the descendants outlive only a command that exits by itself. They and the command get SIGTERM when the timeout
// passes or a signal kills the command, and SIGKILL a second later. For OnGain, that delay is at most a sixth of the TTL.
// OnGain also ends when the hold is lost or about to expire, the application is gone, or the sidecar stops. If the sidecar or
// the guard is killed, the other one kills the processes at once.
//
// Without a working guard, the sidecar finds descendants on Linux by their parents and an inherited variable _LOCKKEEPER_HOOK_….
// It misses a process that has left the group, has lost its parent and has replaced its environment, as "env -i", "su -" and
// programs that set their title do.
type Hook struct {
	Command []string      // program and arguments; no shell is used
	URL     string        // receives the event by POST and must answer 2xx
	Timeout time.Duration // 0: [DefaultHookTimeout]
}

// validate checks the hook of the claim with that name. field is on-gain or on-loss.
func (h *Hook) validate(field, claim string) error {
	switch {
	case len(h.Command) > 0 && h.URL != "":
		return invalid(field, "give only one of them", "%q has both a command and a url", claim)
	case h.URL != "" && !isHTTPURL(h.URL):
		return invalid(field, "give a URL such as http://127.0.0.1:8080/leading", "%q has %q, which is not an HTTP URL", claim, h.URL)
	case h.Timeout < 0:
		return invalid(field, "give a timeout such as 10s", "%q has a negative timeout", claim)
	}
	if len(h.Command) > 0 {
		if _, err := exec.LookPath(h.Command[0]); err != nil {
			return invalid(field, "give the path of an executable program", "%q: %v", claim, err)
		}
	}
	return nil
}

func (h *Hook) isSet() bool { return h.URL != "" || len(h.Command) > 0 }

// run runs the hook for an event until the hook ends, its timeout has passed, or ctx ends. If hold is not nil, a guard also
// ends a command before that hold can expire.
func (h *Hook) run(ctx context.Context, s *sidecar, e Event, hold *sdk.Hold) error {
	timeout := cmp.Or(h.Timeout, DefaultHookTimeout)
	var err error
	started := time.Now()
	switch {
	case h.URL != "":
		err = postEvent(ctx, s.hookClient, h.URL, e, timeout)
	case len(h.Command) == 0:
		return nil
	case s.guard != "":
		err = h.guarded(e, timeout, hold).Run(ctx, s.guard)
	default:
		err = h.exec(ctx, e, timeout)
	}
	s.metrics.observeHook(e.Event, err, time.Since(started))
	return err
}

// guarded returns the command as a guard runs it.
func (h *Hook) guarded(e Event, timeout time.Duration, hold *sdk.Hold) *supervise.Hook {
	hook := &supervise.Hook{Command: h.Command, Env: hookEnvironment(e), Timeout: timeout, Grace: killDelay}
	if hold != nil {
		// Grace and margin take less than a quarter of the TTL, so that a late renewal still saves the hook.
		ttl := hold.Session().TTL()
		hook.Deadline, hook.Grace, hook.Margin = hold.Deadline, min(killDelay, ttl/6), min(killMargin, ttl/20)
	}
	return hook
}

// hookEnvironment returns this process's environment with the variables of the event.
func hookEnvironment(e Event) []string {
	variable := "LOCKKEEPER_LOCK="
	if e.Kind == Election {
		variable = "LOCKKEEPER_ELECTION_NAME=" // not LOCKKEEPER_ELECTION, which sets --election of 'lockkeeper serve'
	}
	return append(os.Environ(),
		variable+e.Name, "LOCKKEEPER_TOKEN="+strconv.FormatInt(e.Token, 10), "LOCKKEEPER_EVENT="+e.Event,
		"LOCKKEEPER_WHY="+variableText(redact.Text(e.Why)))
}

// variableText shortens text, and replaces its control characters and invalid bytes. A reason can quote other programs,
// and a command does not start with a NUL or too much text in a variable.
func variableText(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text[:min(len(text), maxWhyBytes)])
}

// exec runs the command without a guard, in its own process group. After the timeout or when ctx ends, the group
// gets SIGTERM. At most killDelay later, the group and the descendants that can be found get SIGKILL.
func (h *Hook) exec(ctx context.Context, e Event, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %v", timeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, h.Command[0], h.Command[1:]...)
	mark := supervise.NewMark()
	cmd.Env = append(hookEnvironment(e), mark.Variable)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr // the sidecar's standard output is reserved for its listen addresses
	startInOwnGroup(cmd)
	killDescendants := func() {}
	cmd.Cancel = func() error {
		killDescendants = supervise.FindDescendants(cmd.Process.Pid) // before their parents end
		return signalGroup(cmd.Process, syscall.SIGTERM)
	}
	cmd.WaitDelay = killDelay
	err := cmd.Run()
	if ctx.Err() == nil {
		return err
	}
	killDescendants()
	mark.Kill()
	if cmd.Process != nil { // nil: ctx ended before the command was started
		_ = signalGroup(cmd.Process, syscall.SIGKILL) // the rest of the group
	}
	return context.Cause(ctx)
}
