package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// A candidate takes part in an election: it leads or waits.
type candidate struct {
	queueEntry
	Value    string `json:"value"`
	Priority int64  `json:"priority"`
}

// who returns the owner or, without one, the value or the session.
func (c *candidate) who() string {
	if c.Owner == "" && c.Value != "" {
		return terminal.Printable(c.Value)
	}
	return c.queueEntry.who()
}

// An electionView is the response of GET /v1/elections/{name}.
type electionView struct {
	Name       string      `json:"name"`
	Leader     *candidate  `json:"leader"`
	Candidates []candidate `json:"candidates"` // waiting, in order; during a lock-delay, the former leader is first
	Total      int         `json:"total"`      // leader and candidates; Candidates may be truncated
}

func newLeader(a *app) *cobra.Command {
	var valueOnly bool
	cmd := &cobra.Command{
		Use:   "leader NAME",
		Short: "Show the leader and the candidates of an election",
		Long: "Leader shows the leader of an election, with its value and its last keepalive. It also lists the waiting\n" +
			"candidates in order.\n\n" +
			"Exit code 3: there is no leader.",
		Example:           "  lockkeeper leader scheduler\n  curl \"http://$(lockkeeper leader scheduler --value)/jobs\"",
		Args:              oneArg("name the election", "scheduler"),
		ValidArgsFunction: completeLocks(a),
	}
	cmd.Flags().BoolVar(&valueOnly, "value", false, "print only the leader's value")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		var e electionView
		raw, err := c.Get(ctx, restclient.RoutePath("elections", lockName(args[0]), ""), nil, &e)
		if err != nil {
			return err
		}
		switch {
		case cfg.json:
			err = terminal.WriteJSON(a.stdout, raw)
		case !valueOnly:
			if e.Leader != nil {
				holders := []queueEntry{e.Leader.queueEntry}
				addSessions(ctx, c, holders)
				e.Leader.queueEntry = holders[0]
			}
			err = printElection(a.stdout, &e, time.Now())
		case e.Leader != nil:
			_, err = fmt.Fprintln(a.stdout, e.Leader.Value)
		}
		if err == nil && e.Leader == nil {
			return exit.With(exit.NotFound, exit.ErrSilent)
		}
		return err
	})
}

func printElection(w io.Writer, e *electionView, now time.Time) error {
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "election:\t%s\n", terminal.Printable(e.Name))
	waiting := e.Candidates
	switch l := e.Leader; {
	case l == nil && len(waiting) > 0 && waiting[0].State == "resting":
		fmt.Fprintf(table, "state:\tnobody leads during the lock-delay of %s, whose session has expired\n", waiting[0].who())
		waiting = waiting[1:]
	case l == nil:
		fmt.Fprintf(table, "state:\tnobody leads\n")
	default:
		fmt.Fprintf(table, "leader:\t%s\n", l.who())
		fmt.Fprintf(table, "value:\t%s\n", terminal.Printable(l.Value))
		fmt.Fprintf(table, "priority:\t%d\n", l.Priority)
		l.printSince(table, now)
		fmt.Fprintf(table, "session:\t%s\n", terminal.Printable(l.Session))
		fmt.Fprintf(table, "token:\t%d\n", l.Token)
		fmt.Fprintf(table, "reason:\t%s\n", terminal.Printable(l.Reason))
		fmt.Fprintf(table, "protocol:\t%s\n", terminal.Printable(l.Protocol))
		if l.client != nil {
			fmt.Fprintln(table)
			l.client.printLiveness(table)
		}
	}
	if err := table.Flush(); err != nil || len(waiting) == 0 {
		return err
	}
	fmt.Fprintln(table)
	fmt.Fprintln(table, "POSITION\tCANDIDATE\tPRIORITY\tFOR\tTOKEN\tPROTOCOL\tREASON")
	for i := range waiting {
		c := &waiting[i]
		fmt.Fprintf(table, "%d\t%s\t%d\t%s\t%d\t%s\t%s\n", c.Position, c.who(), c.Priority, terminal.Ago(now, c.Enqueued), c.Token, terminal.Printable(c.Protocol), terminal.Printable(c.Reason))
	}
	hidden := e.Total - len(e.Candidates)
	if e.Leader != nil {
		hidden--
	}
	terminal.PrintOmitted(table, hidden)
	return table.Flush()
}
