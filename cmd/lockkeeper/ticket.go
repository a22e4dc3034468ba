package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// A ticketHold is the response to an acquire or to a request with a ticket.
type ticketHold struct {
	Name     string    `json:"name"`
	State    string    `json:"state"`
	Ticket   string    `json:"ticket"`
	Token    int64     `json:"token"`
	Session  string    `json:"session"`
	TTL      string    `json:"ttl"`
	Deadline time.Time `json:"deadline"`
}

// print writes value, or the hold as JSON, to standard output, and a line for people to standard error.
func (h *ticketHold) print(a *app, asJSON bool, value any) error {
	if asJSON {
		return terminal.WriteJSON(a.stdout, h)
	}
	if _, err := fmt.Fprintln(a.stdout, value); err != nil {
		return err
	}
	fmt.Fprintf(a.stderr, "lockkeeper: lock %q is held with token %d for %s from now\n", h.Name, h.Token, h.TTL)
	return nil
}

func newRenew(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "renew --ticket TICKET",
		Short: "Renew a lock from 'lockkeeper acquire', and print its fencing token",
		Long: "Renew restarts the TTL of a lock that you took with 'lockkeeper acquire', and prints the fencing token. If\n" +
			"the lock has expired or was released, renew exits with 3. Stop the work then, because another client may\n" +
			"hold the lock.\n\n" +
			"Renew exits with 5 if no member responds. If a proxy responds with 404 or 429, renew retries for up to\n" +
			"--timeout, and then exits with 1.",
		Example: "  token=$(lockkeeper renew --ticket \"$ticket\") && ./deploy.sh \"$token\"",
		Args:    noArgs,
	}
	ticket := cmd.Flags().String("ticket", "", "the `ticket` that 'lockkeeper acquire' printed (required)")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		if strings.TrimSpace(*ticket) == "" {
			return noTicketError()
		}
		hold, err := renewTicket(ctx, c, *ticket)
		if err != nil {
			return err
		}
		return hold.print(a, cfg.json, hold.Token)
	})
}

func noTicketError() error {
	return &exit.UsageError{Err: errors.New("--ticket: give the ticket that 'lockkeeper acquire' has printed")}
}

// renewTicket sends a keepalive, and returns the ticket's hold. The error has the code [exit.NotFound] if there is none.
func renewTicket(ctx context.Context, c *restclient.Client, ticket string) (*ticketHold, error) {
	hold := &ticketHold{}
	if err := c.Persist(ctx, http.MethodGet, ticketPath(ticket), nil, hold); err != nil {
		return nil, explainLoss(err)
	}
	if hold.State != "held" {
		return nil, exit.With(exit.Held, fmt.Errorf("the ticket still waits for lock %q", hold.Name))
	}
	return hold, nil
}

// A ticketRelease is the response to the release with a ticket.
type ticketRelease struct {
	Name     string `json:"name"`
	Token    int64  `json:"token"`
	Repeated bool   `json:"repeated,omitempty"`
	Revision int64  `json:"revision"`
}

// releaseTicket releases the ticket's hold. The error has the code [exit.NotFound] if the hold has ended in another way.
func releaseTicket(ctx context.Context, c *restclient.Client, ticket string) (done ticketRelease, err error) {
	err = c.Persist(ctx, http.MethodDelete, ticketPath(ticket), nil, &done)
	return done, explainLoss(err)
}

// ticketPath ignores white space around the ticket, such as the line end of a file.
func ticketPath(ticket string) string {
	return "/v1/tickets/" + url.PathEscape(strings.TrimSpace(ticket))
}

func explainLoss(err error) error {
	if !restclient.HasCode(err, "no_ticket", "hold_lost", "session_lost", "not_held") {
		return err
	}
	if problem, _ := errors.AsType[*restclient.ProblemError](err); problem.Reason != "" {
		err = fmt.Errorf("%w; reason: %s", err, terminal.Printable(problem.Reason))
	}
	return fmt.Errorf("the ticket no longer holds its lock, and another client may hold it: %w", err)
}

// runReleaseTicket is 'lockkeeper release --ticket'.
func runReleaseTicket(ctx context.Context, a *app, cfg *clientConfig, c *restclient.Client, ticket string) error {
	if strings.TrimSpace(ticket) == "" {
		return noTicketError()
	}
	done, err := releaseTicket(ctx, c, ticket)
	switch {
	case err != nil:
		return err
	case cfg.json:
		return terminal.WriteJSON(a.stdout, done)
	}
	_, err = fmt.Fprintf(a.stdout, "lock %s released (token %d)\n", terminal.Printable(done.Name), done.Token)
	return err
}

// releaseArgs checks the arguments of release: a name, or only --ticket.
func releaseArgs(cmd *cobra.Command, args []string) error {
	fs := cmd.Flags()
	if !fs.Changed("ticket") {
		return oneArg("give the --ticket of your own lock; or, to take a lock from its holder, name the lock", "orders/42 --force")(cmd, args)
	}
	if len(args) > 0 || slices.ContainsFunc([]string{"force", "close-session", "reason", "semaphore", "token"}, fs.Changed) {
		return errors.New("--ticket: selects your own hold; leave out NAME and the flags of a forced release")
	}
	return nil
}
