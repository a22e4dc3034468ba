package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// A releaseRequest is the body of a forced release.
type releaseRequest struct {
	Force  bool   `json:"force"`
	Token  int64  `json:"token"`
	Reason string `json:"reason,omitempty"`
}

// A releaseResult is the response to a forced release.
type releaseResult struct {
	Name     string      `json:"name"`
	Token    int64       `json:"token"`
	Revision int64       `json:"revision"`
	From     *queueEntry `json:"from,omitempty"` // the old holder or waiter, if known; not in the response, but added by this command

	SessionClosed bool `json:"session_closed,omitempty"` // by --close-session; not in the response either
}

// releaseOptions are the flags of release.
type releaseOptions struct {
	force, semaphore bool
	closeSession     bool
	token            int64 // 0: the current hold
	reason           string
}

func newRelease(a *app) *cobra.Command {
	r := &releaseOptions{}
	cmd := &cobra.Command{
		Use:   "release {--ticket TICKET | NAME --force}",
		Short: "Release a lock by ticket or by force",
		Long: "With --ticket, release frees a lock that you took with 'lockkeeper acquire'. If a proxy responds with 404 or\n" +
			"429, release retries for up to --timeout. The usual exit codes are:\n" +
			"  0  the lock is released, by this call or by an earlier one\n" +
			"  1  a proxy still responded with 404 or 429 after --timeout\n" +
			"  3  the lock has expired or was taken from you; or an earlier call released it, and the member no longer\n" +
			"     remembers that call, for example after a restart\n" +
			"  5  no member responded, or there is no quorum\n" +
			"  6  the outcome is unknown: an attempt got no response, and the retries got none either, or got 401 or 403\n\n" +
			"With --force, release takes a lock from its holder and gives it to the next waiter. The holder is notified,\n" +
			"but its process may keep working: make sure that it is dead, or that its writes are fenced.\n" +
			"'lockkeeper inspect NAME' shows the holder's last keepalive. Release prints a warning if that keepalive is\n" +
			"unknown, or more recent than half of the TTL. It always warns about a one-shot session, such as a\n" +
			"reservation made with 'lockkeeper acquire'. A warning does not stop the release.\n\n" +
			"A ZooKeeper client does not notice a forced release, and keeps acting as the holder. It does notice when its\n" +
			"session is closed, so pass --close-session. That also removes the session's other locks and ephemeral\n" +
			"znodes.\n\n" +
			"Release first reads the current hold, and then releases only that hold. If the lock changes hands in\n" +
			"between, the new holder keeps it.\n\n" +
			"If several readers hold the lock, release takes only the first reader's hold. --token selects another\n" +
			"reader, or a waiter; 'lockkeeper inspect NAME' shows the tokens.\n\n" +
			"With --semaphore, release takes all permits of one hold of the semaphore NAME. If there are several holds,\n" +
			"select one with --token; 'lockkeeper inspect NAME --semaphore' shows the tokens.",
		Example: "  lockkeeper release --ticket \"$ticket\"\n" +
			"  lockkeeper release orders/42 --force --reason 'host-7 is gone'\n" +
			"  lockkeeper release encoders --semaphore --token 4294967311 --force",
		Args:              releaseArgs,
		ValidArgsFunction: completeLocks(a),
	}
	cmd.Flags().BoolVar(&r.force, "force", false, "take the lock even though its holder may still be working (required with NAME)")
	cmd.Flags().BoolVar(&r.closeSession, "close-session", false, "also close the holder's session, so that a ZooKeeper client notices")
	cmd.Flags().StringVar(&r.reason, "reason", "", "`text` that tells the former holder why it lost the lock")
	cmd.Flags().BoolVar(&r.semaphore, "semaphore", false, "take permits of the semaphore NAME, not the lock")
	cmd.Flags().Int64Var(&r.token, "token", 0, "take only the hold or the place in the queue with this `token` (default: the token of the holder, or of the first reader)")
	ticket := cmd.Flags().String("ticket", "", "release your own lock, with the `ticket` that 'lockkeeper acquire' printed")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		switch {
		case cmd.Flags().Changed("ticket"):
			return runReleaseTicket(ctx, a, cfg, c, *ticket)
		case !r.force:
			return &exit.UsageError{Err: errors.New("to release your own lock, run 'lockkeeper release --ticket TICKET' with the ticket from 'lockkeeper acquire'; " +
				"to take a lock from a holder that may still be working, confirm with --force")}
		case cmd.Flags().Changed("token") && r.token <= 0:
			return &exit.UsageError{Err: errors.New("--token: must be greater than 0; 'lockkeeper inspect NAME' shows tokens")}
		}
		done, err := r.release(ctx, a, c, lockName(args[0]))
		if err != nil {
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, done)
		}
		text := done.text(r.semaphore, time.Now())
		if done.SessionClosed {
			text += "\nsession " + terminal.Printable(done.From.Session) + " closed"
		}
		_, err = fmt.Fprintln(a.stdout, text)
		return err
	})
}

// release takes the hold from its client, and closes that client's session if --close-session is set. It prints warnings.
func (r *releaseOptions) release(ctx context.Context, a *app, c *restclient.Client, name string) (*releaseResult, error) {
	find, collection := r.findHold, "locks"
	if r.semaphore {
		find, collection = r.findPermits, "semaphores"
	}
	from, err := find(ctx, c, name)
	if err != nil {
		return nil, err
	}
	if from == nil && r.closeSession {
		return nil, exit.With(exit.NotFound, fmt.Errorf("--close-session: the member lists no client with token %d; nothing was released", r.token))
	}
	// The token limits the request to this hold, which makes it safe to repeat.
	request := releaseRequest{Force: true, Token: r.token, Reason: r.reason}
	if from != nil {
		request.Token = from.Token
	}
	if from != nil && from.Position == 0 && from.Session != "" {
		warnIfAlive(ctx, a, c, from.Session)
	}
	var done releaseResult
	if err := c.Do(ctx, http.MethodPost, restclient.RoutePath(collection, name, "release"), nil, request, &done); err != nil {
		return nil, err
	}
	done.From = from
	switch {
	case from == nil: // only now, because the token may have been wrong
		fmt.Fprintf(a.stderr, "lockkeeper: warning: the client with token %d may still be working; the member's list was too long to include it, so its last keepalive is not known\n", done.Token)
	case from.Session == "": // the session is not known
	case r.closeSession: // only now, because the release has shown that the client still had the hold
		if err := closeReleasedSession(ctx, c, from.Session); err != nil {
			return nil, err
		}
		done.SessionClosed = true
	case from.Protocol == "zookeeper" && from.Position == 0:
		fmt.Fprintf(a.stderr, "lockkeeper: warning: %s is a ZooKeeper client: it does not notice the release, and continues as the "+
			"holder until its session ends. To close the session, run %s, or next time add --close-session\n", from.who(), closeCommand(from.Session))
	}
	return &done, nil
}

// closeReleasedSession closes the session of a client whose hold was released. A session that has ended already is no error.
func closeReleasedSession(ctx context.Context, c *restclient.Client, session string) error {
	path := restclient.RoutePath("sessions", session, "")
	_, err := forceClose(ctx, c, session)
	if err == nil || exit.Code(err) == exit.NotFound {
		return nil
	}
	if exit.Code(err) == exit.Uncertain {
		if _, readErr := c.Get(ctx, path, nil, &struct{}{}); exit.Code(readErr) == exit.NotFound {
			return nil
		}
	}
	return fmt.Errorf("the hold is released, but its session may be open; run %s: %w", closeCommand(session), err)
}

// closeCommand returns the command line that closes a session.
func closeCommand(session string) shell.Command {
	return shell.Lockkeeper("sessions close", session).With("--force")
}

// findHold returns the hold to release: the current one or, with --token, the one with that token. It returns
// nil if the member did not list that token. The output then cannot name the holder.
func (r *releaseOptions) findHold(ctx context.Context, c *restclient.Client, name string) (*queueEntry, error) {
	_, l, err := getLock(ctx, c, name)
	switch {
	case err != nil:
		return nil, err
	case r.token != 0:
		list := append(l.Waiters, l.Holders...) // --token may also select a waiter or another reader
		if l.Holder != nil {
			list = append(list, *l.Holder)
		}
		return withToken(list, r.token), nil
	case l.Holder != nil:
		return l.Holder, nil
	}
	err = fmt.Errorf("lock %q is not held", name)
	if _, s, failed := getSemaphore(ctx, c, name); failed == nil && s.InUse > 0 {
		err = fmt.Errorf("%w, but permits of the semaphore %q are; to take them, add --semaphore", err, name)
	}
	return nil, exit.With(exit.NotFound, err)
}

// findPermits is findHold for a semaphore.
func (r *releaseOptions) findPermits(ctx context.Context, c *restclient.Client, name string) (*queueEntry, error) {
	_, s, err := getSemaphore(ctx, c, name)
	switch {
	case err != nil:
		return nil, err
	case r.token != 0:
		return withToken(s.Holders, r.token), nil
	case s.Holding == 0:
		return nil, exit.With(exit.NotFound, fmt.Errorf("no permits of semaphore %q are held", name))
	case s.Holding > 1:
		return nil, &exit.UsageError{Err: fmt.Errorf("semaphore %q has %d holders; select one with --token (%s shows the tokens)",
			name, s.Holding, shell.Lockkeeper("inspect", name).With("--semaphore"))}
	}
	return &s.Holders[0], nil
}

func withToken(list []queueEntry, token int64) *queueEntry {
	if i := slices.IndexFunc(list, func(e queueEntry) bool { return e.Token == token }); i >= 0 {
		return &list[i]
	}
	return nil
}

func (d *releaseResult) text(semaphore bool, now time.Time) string {
	subject, pronoun := "lock "+terminal.Printable(d.Name), "it"
	if semaphore {
		subject, pronoun = "permits of semaphore "+terminal.Printable(d.Name), "them"
		if d.From != nil {
			subject = fmt.Sprint(d.From.Permits, " ", subject)
		}
	}
	switch {
	case d.From == nil:
		return fmt.Sprintf("%s taken (token %d)", subject, d.Token)
	case d.From.isDelayed():
		return fmt.Sprintf("%s: the lock-delay of %s was ended (token %d)", subject, d.From.who(), d.Token)
	case d.From.Since.IsZero():
		return fmt.Sprintf("%s: queue place taken from %s, who waited for %s (token %d)", subject, d.From.who(), terminal.DurationText(now, d.From.Enqueued), d.Token)
	}
	return fmt.Sprintf("%s taken from %s, who held %s for %s (token %d)", subject, d.From.who(), pronoun, d.From.heldFor(now), d.Token)
}
