package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
)

// A lockView is the response of GET /v1/locks/{name}.
type lockView struct {
	lockHolders
	Name    string       `json:"name"`
	Waiters []queueEntry `json:"waiters"` // may be truncated

	Job *job.Status `json:"job"` // nil: the name is no scheduled job

	FirstWaiter *queueEntry `json:"first_waiter"` // only in the response of GET /v1/locks?order=…; nil: no one waits
}

// row returns the lock's line in the output of 'lockkeeper locks'.
func (l *lockView) row(now time.Time) string {
	cells := []string{terminal.Printable(l.Name), "-", "-", "-", fmt.Sprint(l.Waiting), "-"}
	if h := l.livingHolder(); h != nil {
		cells[1], cells[2], cells[3], cells[5] = l.holdersText(now), h.heldForCell(now), fmt.Sprint(h.Token), terminal.Printable(h.Reason)
	}
	return strings.Join(cells, "\t")
}

func newInspect(a *app) *cobra.Command {
	blockers, asSemaphore := false, false
	cmd := &cobra.Command{
		Use:   "inspect NAME",
		Short: "Show a lock, semaphore, election or barrier, with its holders and waiters",
		Long: "Inspect shows who holds the lock NAME, since when and why. It lists the waiters with their expected waits.\n" +
			"For a job of 'lockkeeper once', it also shows the last run.\n\n" +
			"If the lock is free, inspect shows the semaphore, barrier or double barrier NAME instead, if there is one.\n" +
			"In either case, it also lists other uses of the name, such as a fence. With --semaphore it shows only the\n" +
			"semaphore, and with --blockers only the lock.\n\n" +
			"Inspect shows up to 100 readers, permit holders or participants. With --json, their sessions are in\n" +
			"holder_sessions. The session of a single holder is in holder_session.\n\n" +
			"Exit code 3: there is no holder, closed barrier or participant.\n" +
			"Exit code 5: there is no quorum. Inspect then prints one member's state, which may be stale, on standard\n" +
			"error.",
		Example: "  lockkeeper inspect orders/42\n" +
			"  lockkeeper inspect orders/42 --json | jq -r .holder.owner",
		Args:              oneArg("name the lock", "orders/42"),
		ValidArgsFunction: completeLocks(a),
	}
	cmd.Flags().BoolVar(&blockers, "blockers", false, "also show the chain of waits: the lock that the holder itself waits for, the holder of that lock, and so on")
	cmd.Flags().BoolVar(&asSemaphore, "semaphore", false, "show the semaphore NAME, even if there is a lock of that name")
	inspectHolders := func(ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, name string) error {
		if asSemaphore {
			raw, s, err := getSemaphore(ctx, c, name)
			if err != nil {
				return err
			}
			return showSemaphore(ctx, w, cfg, c, raw, s)
		}
		raw, l, err := getLock(ctx, c, name)
		if err != nil {
			return err
		}
		if l.Holder == nil && !blockers {
			raw, s, err := getSemaphore(ctx, c, name)
			if err != nil {
				return err
			}
			if s.Limit > 0 || s.InUse > 0 {
				return showSemaphore(ctx, w, cfg, c, raw, s)
			}
		}
		raw = l.addSessions(ctx, c, raw)
		var chain *blockerChain
		var rawChain json.RawMessage
		if blockers {
			if rawChain, chain, err = getBlockers(ctx, c, name); err != nil {
				return err
			}
		}
		switch {
		case cfg.json && blockers:
			err = terminal.WriteJSON(w, map[string]json.RawMessage{"lock": raw, "blockers": rawChain})
		case cfg.json:
			err = terminal.WriteJSON(w, raw)
		default:
			if err = printLock(w, l, time.Now()); err == nil && chain != nil && len(chain.Chain) > 0 {
				err = chain.print(w, time.Now())
			}
		}
		if err == nil && l.Holder == nil {
			return exit.With(exit.NotFound, exit.ErrSilent)
		}
		return err
	}
	return clientCommand(a, cmd, withLastKnownState(a, inspectAnyKind(cmd, inspectHolders)))
}

// expectedText formats the field expected_wait.
func expectedText(text string) string {
	d, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return "unknown"
	case d >= time.Second:
		d = d.Round(time.Second)
	}
	return "~" + d.String()
}

// getLock reads the latest state of a lock. It also returns the whole response, for --json.
func getLock(ctx context.Context, c *restclient.Client, name string) (json.RawMessage, *lockView, error) {
	l := &lockView{}
	raw, err := c.Get(ctx, restclient.LockPath(name, ""), nil, l)
	return raw, l, err
}

func printLock(w io.Writer, l *lockView, now time.Time) error {
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "lock:\t%s\n", terminal.Printable(l.Name))
	h := l.livingHolder()
	if h == nil {
		fmt.Fprintf(table, "state:\tfree\n")
	} else {
		state := "held"
		if h.State == "resting" {
			state = "lock-delay: the holder's session has expired"
		}
		fmt.Fprintf(table, "state:\t%s\n", state)
		if count := l.holderCount(); count > 1 {
			fmt.Fprintf(table, "readers:\t%d\n", count)
		}
		fmt.Fprintf(table, "holder:\t%s\n", h.who())
		if h.Reservation {
			fmt.Fprintf(table, "reservation:\t%s\n", h.reservationText())
		}
		h.printSince(table, now)
		fmt.Fprintf(table, "session:\t%s\n", terminal.Printable(h.Session))
		fmt.Fprintf(table, "token:\t%d\n", h.Token)
		fmt.Fprintf(table, "reason:\t%s\n", terminal.Printable(h.Reason))
		fmt.Fprintf(table, "protocol:\t%s\n", terminal.Printable(h.Protocol))
		for _, key := range slices.Sorted(maps.Keys(h.Metadata)) {
			fmt.Fprintf(table, "metadata:\t%s=%s\n", terminal.Printable(key), terminal.Printable(h.Metadata[key]))
		}
		if h.client != nil {
			fmt.Fprintln(table)
			h.client.printLiveness(table)
		}
	}
	if len(l.Holders) > 1 {
		fmt.Fprintln(table)
		others := slices.DeleteFunc(slices.Clone(l.Holders), func(e queueEntry) bool { return e.Token == h.Token })
		for i := range others {
			h := &others[i]
			if h.isDelayed() {
				fmt.Fprintf(table, "lock-delay of:\t%s (until %s)\ttoken %d\tblocks only writers\n", h.who(), h.DelayedUntil.Format(time.RFC3339), h.Token)
				continue
			}
			address, keepAlive := h.clientCells()
			fmt.Fprintf(table, "also held by:\t%s (for %s)\ttoken %d\tsession %s\taddress %s\tlast keepalive %s\n",
				h.who(), h.heldFor(now), h.Token, terminal.Printable(h.Session), address, keepAlive)
		}
		terminal.PrintOmitted(table, l.Contenders-l.Waiting-len(l.Holders))
		printWhyUnknown(table, others)
	}
	if l.Job != nil {
		printJob(table, l.Job)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if len(l.Waiters) > 0 {
		fmt.Fprintln(table)
		fmt.Fprintln(table, "POSITION\tWAITER\tFOR\tEXPECTED\tTOKEN\tPROTOCOL\tREASON")
	}
	for i := range l.Waiters {
		e := &l.Waiters[i]
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%d\t%s\t%s\n", e.Position, e.who(), terminal.Ago(now, e.Enqueued), expectedText(e.Expected), e.Token, terminal.Printable(e.Protocol), terminal.Printable(e.Reason))
	}
	terminal.PrintOmitted(table, l.Waiting-len(l.Waiters))
	return table.Flush()
}

// A semaphoreView is the response of GET /v1/semaphores/{name}.
type semaphoreView struct {
	Name    string       `json:"name"`
	Limit   int          `json:"limit"` // 0: none set
	InUse   int          `json:"in_use"`
	Holding int          `json:"holding"` // number of holders; Holders may be truncated
	Waiting int          `json:"waiting"` // number of waiters; Waiters may be truncated
	Holders []queueEntry `json:"holders"`
	Waiters []queueEntry `json:"waiters"`
}

// showSemaphore prints a semaphore. It returns an error with exit code 3 if no permits are in use.
func showSemaphore(
	ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, raw json.RawMessage, s *semaphoreView,
) (err error) {
	raw = withSessions(raw, addSessions(ctx, c, s.Holders))
	if cfg.json {
		err = terminal.WriteJSON(w, raw)
	} else {
		err = printSemaphore(w, s, time.Now())
	}
	if err == nil && s.InUse == 0 {
		return exit.With(exit.NotFound, exit.ErrSilent)
	}
	return err
}

// getSemaphore reads the latest state of a semaphore. It also returns the whole response, for --json.
func getSemaphore(ctx context.Context, c *restclient.Client, name string) (json.RawMessage, *semaphoreView, error) {
	s := &semaphoreView{}
	raw, err := c.Get(ctx, restclient.RoutePath("semaphores", name, ""), nil, s)
	return raw, s, err
}

func printSemaphore(w io.Writer, s *semaphoreView, now time.Time) error {
	table := terminal.NewTable(w)
	fmt.Fprintf(table, "semaphore:\t%s\n", terminal.Printable(s.Name))
	if s.Limit > 0 {
		fmt.Fprintf(table, "permits:\t%d of %d in use\n", s.InUse, s.Limit)
	} else {
		fmt.Fprintf(table, "permits:\t%d in use; no limit is set\n", s.InUse)
	}
	fmt.Fprintf(table, "waiting:\t%d\n", s.Waiting)
	if len(s.Holders) > 0 {
		fmt.Fprintln(table)
		fmt.Fprintln(table, "PERMITS\tHOLDER\tFOR\tTOKEN\tPROTOCOL\tSESSION\tADDRESS\tKEEPALIVE\tREASON")
		for i := range s.Holders {
			h := &s.Holders[i]
			address, keepAlive := h.clientCells()
			fmt.Fprintf(table, "%d\t%s\t%s\t%d\t%s\t%s\t%s\t%s\t%s\n", h.Permits, h.who(), h.heldForCell(now), h.Token,
				terminal.Printable(h.Protocol), terminal.Printable(h.Session), address, keepAlive, terminal.Printable(h.Reason))
		}
		terminal.PrintOmitted(table, s.Holding-len(s.Holders))
		printWhyUnknown(table, s.Holders)
	}
	if len(s.Waiters) > 0 {
		fmt.Fprintln(table)
		fmt.Fprintln(table, "POSITION\tPERMITS\tWAITER\tFOR\tTOKEN\tPROTOCOL\tREASON")
		for i := range s.Waiters {
			e := &s.Waiters[i]
			fmt.Fprintf(table, "%d\t%d\t%s\t%s\t%d\t%s\t%s\n", e.Position, e.Permits, e.who(), terminal.Ago(now, e.Enqueued), e.Token, terminal.Printable(e.Protocol), terminal.Printable(e.Reason))
		}
		terminal.PrintOmitted(table, s.Waiting-len(s.Waiters))
	}
	return table.Flush()
}
