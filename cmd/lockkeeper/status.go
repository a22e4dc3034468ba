package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/httpapi"
)

// A status is the response of GET /v1/status: the cluster as one member sees it.
type status httpapi.Status

// A memberInfo describes a member of the cluster.
type memberInfo = httpapi.Member

func newStatus(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the members and the leader",
		Long: "Status shows the cluster as seen by the first member that responds.\n\n" +
			"Exit code 5: that member knows of no leader, so clients cannot acquire or release locks.",
		Args: noArgs,
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		var s status
		raw, err := c.Get(ctx, "/v1/status", nil, &s)
		if err != nil {
			return err
		}
		if cfg.json {
			err = terminal.WriteJSON(a.stdout, raw)
		} else {
			err = s.print(a.stdout)
		}
		if err == nil && s.Leader == "" {
			return exit.With(exit.Unavailable, exit.ErrSilent)
		}
		return err
	})
}

func (s *status) print(w io.Writer) error {
	leader := cmp.Or(s.Leader, "none: locks cannot be acquired or released")
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "member:\t%s (version %s)\n", terminal.Printable(s.Member), terminal.Printable(s.Version))
	if s.Cluster != "" {
		fmt.Fprintf(table, "cluster:\t%s\n", terminal.Printable(s.Cluster))
	}
	fmt.Fprintf(table, "leader:\t%s\n", terminal.Printable(leader))
	fmt.Fprintf(table, "epoch:\t%d\n", s.Epoch)
	fmt.Fprintf(table, "revision:\t%d\n", s.Revision)
	fmt.Fprintf(table, "sessions:\t%d\n", s.Sessions)
	fmt.Fprintf(table, "locks:\t%d\n", s.Locks)
	if err := table.Flush(); err != nil {
		return err
	}
	if len(s.WaitingFor) > 0 {
		return s.printWaiting(w)
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return printMembers(w, s.sortedMembers(), s.onlyKnown())
}

func (s *status) sortedMembers() []memberInfo {
	return slices.SortedFunc(slices.Values(s.Members), func(a, b memberInfo) int { return cmp.Compare(a.Name, b.Name) })
}

// onlyKnown returns the id of the only member whose state is known, or "" if the states of all are known. Members
// report through the replicated log that they are online, and the log does not grow without a leader. So without a
// leader, only the state of the member that has answered is known.
func (s *status) onlyKnown() string {
	if s.Leader == "" {
		return s.MemberID
	}
	return ""
}

// printWaiting explains why a member has not started: its peer address has changed, its certificate lacks its address, or it
// has no data and waits for others.
func (s *status) printWaiting(w io.Writer) error {
	if self := s.WaitingFor[0]; self.Fix != "" {
		_, err := fmt.Fprintf(w, "\nwaits, because %s\nTo continue, %s.\n", terminal.Escaped(self.Problem), terminal.Escaped(self.Fix))
		return err
	}
	var text strings.Builder
	for _, a := range s.WaitingFor {
		fmt.Fprintf(&text, "\nwaits for: %s at %s: %s", terminal.Printable(cmp.Or(a.Name, "a member")), terminal.Escaped(a.Address), terminal.Escaped(a.Problem))
	}
	_, err := fmt.Fprintf(w, "%s\nThis member has no data yet. Solve these problems, or start the other members. If members of --initial-cluster\n"+
		"have lost their data for good, see --found-anyway in 'lockkeeper serve --help'.\n", text.String())
	return err
}
