package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// inspectAnyKind extends inspectHolders, which shows a lock or a semaphore, to all kinds of names. The text of a name
// with several uses ends with one line for each further use.
func inspectAnyKind(cmd *cobra.Command, inspectHolders inspectRun) inspectRun {
	return func(ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, name string) error {
		if cmd.Flags().Changed("blockers") || cmd.Flags().Changed("semaphore") {
			return inspectHolders(ctx, w, cfg, c, name)
		}
		uses, err := getUses(ctx, c, name)
		if err != nil {
			return err
		}
		unlisted := len(uses) == 0
		shown := func(kind string) bool { // removes the use if it is the first
			if len(uses) == 0 || uses[0].Kind != kind {
				return false
			}
			uses = uses[1:]
			return true
		}
		switch {
		case shown("barrier"):
			err = showBarrier(ctx, w, cfg, c, name)
		case shown("double_barrier"):
			err = showDoubleBarrier(ctx, w, cfg, c, name)
		default:
			_ = shown("lock") || shown("semaphore") // an election keeps its line, which has the leader's value
			err = inspectHolders(ctx, w, cfg, c, name)
		}
		if cfg.json || err != nil && !errors.Is(err, exit.ErrSilent) {
			return err
		}
		if unlisted && err != nil {
			printIfZnode(ctx, w, c, name)
		}
		if printErr := printUses(w, uses); printErr != nil {
			return printErr
		}
		return err
	}
}

// getUses returns the uses of a name, in the order lock or election, semaphore, barrier, double barrier, fence. It
// returns none if the member rejects the name; the next request then reports that.
func getUses(ctx context.Context, c *restclient.Client, name string) ([]nameUse, error) {
	query := restclient.Linearizable()
	query.Set("name", name)
	var page struct {
		Names []nameUse `json:"names"`
	}
	err := c.Do(ctx, http.MethodGet, "/v1/names", query, nil, &page)
	if exit.Code(err) == exit.Usage {
		return nil, nil
	}
	return slices.DeleteFunc(page.Names, func(u nameUse) bool { return u.Name != name }), err // an empty name lists all
}

func printUses(w io.Writer, uses []nameUse) error {
	table := terminal.NewTable(w)
	if len(uses) > 0 {
		fmt.Fprintln(table)
	}
	for i := range uses {
		fmt.Fprintf(table, "%s:\t%s\n", uses[i].kindText(), uses[i].summary(time.Now()))
	}
	return table.Flush()
}

// printIfZnode adds a line if a name that is in no list has a znode. A ZooKeeper client's barrier is just that.
func printIfZnode(ctx context.Context, w io.Writer, c *restclient.Client, name string) {
	var b barrierState
	if _, err := c.Local().Get(ctx, restclient.RoutePath("barriers", name, ""), nil, &b); err == nil && b.State == "closed" {
		fmt.Fprintln(w, "\nznode:  exists; if ZooKeeper clients use it as a barrier, that is closed")
	}
}

func showBarrier(ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, name string) error {
	var b barrierState
	raw, err := c.Get(ctx, restclient.RoutePath("barriers", name, ""), nil, &b)
	switch {
	case err != nil:
		return err
	case cfg.json:
		return terminal.WriteJSON(w, raw)
	}
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "barrier:\t%s\nstate:\t%s\n", terminal.Printable(b.Name), terminal.Printable(b.State))
	if !b.Since.IsZero() { // else it was opened just now
		fmt.Fprintf(table, "closed by:\t%s\n", terminal.Printable(b.Owner))
		fmt.Fprintf(table, "since:\t%s (%s)\n", b.Since.Format(time.RFC3339), terminal.Ago(time.Now(), b.Since))
		fmt.Fprintln(table, "waiters:\tunknown, because a barrier does not record them")
	}
	return table.Flush()
}

// A doubleBarrierView is the response of GET /v1/double-barriers/{name}.
type doubleBarrierView struct {
	State        string       `json:"state"`
	Count        int          `json:"count"` // 0: unknown
	Total        int          `json:"total"` // number of participants; Participants may be truncated
	Participants []queueEntry `json:"participants"`
}

func showDoubleBarrier(ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, name string) error {
	var b doubleBarrierView
	raw, err := c.Get(ctx, restclient.RoutePath("double-barriers", name, ""), nil, &b)
	if err != nil {
		return err
	}
	sessions := addSessions(ctx, c, b.Participants)
	if cfg.json {
		return terminal.WriteJSON(w, withSessions(raw, sessions))
	}
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "double barrier:\t%s\nstate:\t%s\n", terminal.Printable(name), terminal.Printable(b.State))
	fmt.Fprintf(table, "participants:\t%s\n\nPARTICIPANT\tSINCE\tSESSION\tPROTOCOL\tID\tADDRESS\tKEEPALIVE\n", participantsText(b.Total, b.Count))
	for i := range b.Participants {
		p := &b.Participants[i]
		address, keepAlive := p.clientCells()
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", p.who(), terminal.Ago(time.Now(), p.Since), terminal.Printable(p.Session), terminal.Printable(p.Protocol), terminal.Printable(p.Participant), address, keepAlive)
	}
	terminal.PrintOmitted(table, b.Total-len(b.Participants))
	printWhyUnknown(table, b.Participants)
	return table.Flush()
}
