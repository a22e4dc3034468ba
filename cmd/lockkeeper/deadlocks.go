package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// A lockRef is a lock that a [blockedActor] holds or waits for.
type lockRef struct {
	Name  string    `json:"name"`
	State string    `json:"state"` // held; waiting, if the actor is only in the queue; or resting, during a lock-delay
	Since time.Time `json:"since"` // when the hold or the wait began

	SinceUnknown bool `json:"since_unknown"` // the hold may have begun after Since
}

// A blockedActor is one actor of a cycle or of a chain of blockers: a session, or one owner in that session. The
// previous actor of the cycle or chain waits for this one.
type blockedActor struct {
	Session  string   `json:"session"`
	Owner    string   `json:"owner"`
	Protocol string   `json:"protocol"` // rest, stream or zookeeper
	Holds    *lockRef `json:"holds"`    // what blocks the previous actor
	Waits    *lockRef `json:"waits"`
}

// holdsText describes the hold or the queue entry that blocks the previous actor.
func (a *blockedActor) holdsText(now time.Time) string {
	switch {
	case a.Holds == nil:
		return "-"
	case a.Holds.State == "waiting":
		return terminal.Printable(a.Holds.Name) + " (ahead in its queue)"
	}
	return fmt.Sprintf("%s (for %s)", terminal.Printable(a.Holds.Name), terminal.HoldText(now, a.Holds.Since, a.Holds.SinceUnknown))
}

func (a *blockedActor) waitsText(now time.Time) string {
	if a.Waits == nil {
		return "-"
	}
	return fmt.Sprintf("%s (for %s)", terminal.Printable(a.Waits.Name), terminal.DurationText(now, a.Waits.Since))
}

// A deadlockList is the response of GET /v1/deadlocks.
type deadlockList struct {
	Deadlocks []struct {
		Cycle  []blockedActor `json:"cycle"`
		Actors int            `json:"actors"` // number of actors that wait for each other; Cycle may omit some
		Since  time.Time      `json:"since"`
	} `json:"deadlocks"`
	Total       int `json:"total"`        // number of all deadlocks; the list may be truncated
	SearchLimit int `json:"search_limit"` // if not 0, the search stopped after this many holders and waiters
}

func newDeadlocks(a *app) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "deadlocks",
		Short: "List sessions that wait for each other",
		Long: "Deadlocks lists the cycles of sessions that wait for each other, the oldest first.\n\n" +
			"Exit code 7: there are deadlocks.\n" +
			"Exit code 6: no deadlock was found, but the search was incomplete.",
		Example: "  lockkeeper deadlocks\n  lockkeeper deadlocks --json",
		Args:    noArgs,
	}
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum `number` of deadlocks to list")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		if limit < 1 {
			return &exit.UsageError{Err: fmt.Errorf("--limit: must be greater than 0")}
		}
		query := restclient.Linearizable()
		query.Set("limit", strconv.Itoa(limit))
		var list deadlockList
		raw, err := c.Get(ctx, "/v1/deadlocks", query, &list)
		if err != nil {
			return err
		}
		if cfg.json {
			err = terminal.WriteJSON(a.stdout, raw)
		} else {
			err = list.print(a.stdout, time.Now())
		}
		switch {
		case err != nil:
			return err
		case list.Total > 0:
			return exit.With(exit.Deadlock, exit.ErrSilent)
		case list.SearchLimit > 0:
			return exit.With(exit.Uncertain, exit.ErrSilent)
		}
		return nil
	})
}

func (l *deadlockList) print(w io.Writer, now time.Time) error {
	table := terminal.NewTable(w)
	for i := range l.Deadlocks {
		d := &l.Deadlocks[i]
		if i > 0 {
			fmt.Fprintln(table)
		}
		fmt.Fprintf(table, "deadlock %d:\t%d actors\tfor %s\n", i+1, d.Actors, terminal.DurationText(now, d.Since))
		fmt.Fprintln(table, "WHO\tSESSION\tHOLDS\tWAITS FOR\tPROTOCOL")
		printActors(table, d.Cycle, now)
	}
	terminal.PrintOmitted(table, l.Total-len(l.Deadlocks))
	if l.SearchLimit > 0 {
		fmt.Fprintf(table, "the search stopped after %d holders and waiters; there may be more deadlocks\n", l.SearchLimit)
	} else if l.Total == 0 {
		fmt.Fprintln(table, "no deadlocks")
	}
	return table.Flush()
}

func printActors(w io.Writer, list []blockedActor, now time.Time) {
	for i := range list {
		a := &list[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", whoText(a.Owner, a.Session), terminal.Printable(a.Session), a.holdsText(now), a.waitsText(now), terminal.Printable(a.Protocol))
	}
}

// A blockerChain is the response of GET /v1/locks/{name}/blockers.
type blockerChain struct {
	Chain       []blockedActor `json:"chain"`
	Cycle       bool           `json:"cycle"`        // the last actor is also an earlier one
	SearchLimit int            `json:"search_limit"` // if not 0, the search stopped after this many holders and waiters
}

// getBlockers reads the chain of blockers: the holder of a lock, the session that blocks the holder, and so
// on. It also returns the whole response, for --json.
func getBlockers(ctx context.Context, c *restclient.Client, name string) (json.RawMessage, *blockerChain, error) {
	chain := &blockerChain{}
	raw, err := c.Get(ctx, restclient.LockPath(name, "blockers"), nil, chain)
	return raw, chain, err
}

func (b *blockerChain) print(w io.Writer, now time.Time) error {
	table := terminal.NewTable(w)
	fmt.Fprintln(table, "\nBLOCKED BY\tSESSION\tHOLDS\tWAITS FOR\tPROTOCOL")
	printActors(table, b.Chain, now)
	switch {
	case b.Cycle:
		fmt.Fprintln(table, "the last session is already listed above: the sessions from there on wait for each other")
	case b.SearchLimit > 0:
		fmt.Fprintln(table, "the search stopped at its limit; more sessions may follow")
	}
	return table.Flush()
}
