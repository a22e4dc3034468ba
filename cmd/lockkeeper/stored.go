package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// prunePageTimeout is the default of prune's --timeout. It is above the members' own limit for a request.
const prunePageTimeout = 30 * time.Second

// A storedName is an entry of GET /v1/stored or of /v1/prune.
type storedName struct {
	Name     string    `json:"name"`
	Kind     string    `json:"kind"`
	Bytes    int       `json:"bytes,omitempty"`
	Modified time.Time `json:"modified,omitzero"`
	InUse    bool      `json:"in_use,omitempty"`
}

// row returns the name, the kind and the time of the last change.
func (s *storedName) row() string {
	modified := "-"
	if !s.Modified.IsZero() {
		modified = s.Modified.Format(time.RFC3339)
	}
	return terminal.Escaped(s.Name) + "\t" + terminal.Printable(s.Kind) + "\t" + modified
}

func newStored(a *app) *cobra.Command {
	return parentCommand(&cobra.Command{
		Use:   "stored",
		Short: "List, delete and prune persistent data",
	}, newStoredList(a), newStoredDelete(a), newStoredPrune(a))
}

func newStoredList(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List values, job records, semaphore limits, closed barriers and other persistent znodes",
		Long: "This command lists the persistent znodes: those that no session owns. With PREFIX, it lists only the names\n" +
			"that begin with PREFIX. Each name comes before the names below it. Without a quorum, the list may be stale,\n" +
			"and the command exits with 5.",
		Example: "  lockkeeper stored list invoices/",
	}
	return pagedList(a, cmd, func() (*nameList, error) {
		return &nameList{route: "stored", header: "NAME\tKIND\tMODIFIED\tBYTES\tIN USE", row: storedRow}, nil
	})
}

func storedRow(entry json.RawMessage, _ time.Time) (string, error) {
	var s storedName
	err := json.Unmarshal(entry, &s)
	inUse := "-"
	if s.InUse {
		inUse = "yes"
	}
	return fmt.Sprintf("%s\t%d\t%s", s.row(), s.Bytes, inUse), err
}

func newStoredDelete(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a job, a semaphore or a stored name that is not in use",
		Long: "This command deletes a name that 'lockkeeper stored list' shows. The names below it stay. The command exits\n" +
			"with 4 if the name is in use, or if it stores the end of a job's gap and that gap is not over. It also exits\n" +
			"with 4 if NAME is a job that is running, or whose gap is not over.\n\n" +
			"If NAME is a job, the command deletes the whole job, including its --expect, unless the job is running or\n" +
			"its gap is not over. If NAME is an idle semaphore, it deletes the semaphore's limit. But if NAME itself is\n" +
			"also an entry of the list, the command deletes only that entry; run it again to delete the job or semaphore.\n\n" +
			"Deleting a closed barrier opens it. A running kazoo client fails if you delete its lock's directory.",
		Example: "  lockkeeper stored delete billing/nightly\n  lockkeeper stored delete encoders/limit",
		Args:    oneArg("give a job, a semaphore or a name of 'lockkeeper stored list'", "encoders/limit"),
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		name := lockName(args[0])
		var done json.RawMessage
		switch err := c.Do(ctx, http.MethodDelete, restclient.RoutePath("stored", name, ""), nil, nil, &done); {
		case restclient.HasCode(err, "unknown_route"): // its own exit code would say that the name is gone
			return exit.With(exit.Failure, err)
		case err != nil:
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, done)
		}
		_, err := fmt.Fprintf(a.stdout, "%s deleted\n", terminal.Printable(name))
		return err
	})
}

// A pruneRun is one run of 'lockkeeper stored prune'.
type pruneRun struct {
	age   time.Duration
	force bool
}

func newStoredPrune(a *app) *cobra.Command {
	p := &pruneRun{}
	cmd := &cobra.Command{
		Use:   "prune PREFIX --unchanged-for TIME",
		Short: "Delete old jobs and idle semaphores",
		Long: "Prune shows the jobs and idle semaphores whose names begin with PREFIX, and that have not changed for\n" +
			"--unchanged-for. With --force, it deletes them. The PREFIX / selects all names.\n\n" +
			"Prune skips a name that is in use or that changes while prune runs, and a job whose gap is not over. A job\n" +
			"with --expect stays until it has been overdue for --unchanged-for. Prune never deletes other values,\n" +
			"barriers, or a semaphore's limit in a directory of a ZooKeeper client. An old value may be configuration,\n" +
			"and kazoo's directories look like closed barriers. If prune fails, run it again.",
		Example: "  lockkeeper stored prune invoices/ --unchanged-for 30d\n  lockkeeper stored prune invoices/ --unchanged-for 30d --force",
		Args:    oneArg("give a prefix, or / for all names", "invoices/ --unchanged-for 30d"),
	}
	cmd.Flags().DurationVar(&p.age, "unchanged-for", 0, "minimum time since the last change, by the cluster's clock (required)")
	cmd.Flags().BoolVar(&p.force, "force", false, "delete the names, instead of only showing them")
	pagedCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		switch {
		case args[0] == "": // a script with an unset variable must not prune everything
			return &exit.UsageError{Err: errors.New("PREFIX is empty; give a prefix, or / for all names")}
		case p.age <= 0:
			return &exit.UsageError{Err: errors.New("--unchanged-for: give a time greater than 0, such as 30d")}
		}
		return p.run(ctx, a, cfg, c, lockName(args[0]))
	})
	setDefaultTimeout(cmd, prunePageTimeout)
	return cmd
}

// run prints each page as it arrives, or with --json, all names at the end.
func (p *pruneRun) run(ctx context.Context, a *app, cfg *clientConfig, c *restclient.Client, prefix string) error {
	method, summary := http.MethodGet, "lockkeeper: %d to prune; nothing was deleted, because --force is not given\n"
	if p.force {
		method, summary = http.MethodPost, "lockkeeper: %d deleted\n"
	}
	table := terminal.NewTable(a.stdout)
	fmt.Fprintln(table, "NAME\tKIND\tUNCHANGED SINCE")
	all, total := []storedName{}, 0
	for after, more := "", true; more; {
		var page struct {
			Prune []storedName `json:"prune"`
			Next  string       `json:"next"`
		}
		query := pageQuery(prefix, after, pageSize)
		query.Set("unchanged_for", p.age.String())
		pageCtx, cancel := context.WithTimeout(ctx, cfg.timeout)
		err := c.Do(pageCtx, method, "/v1/prune", query, nil, &page)
		cancel()
		if err != nil && cfg.json && p.force && total > 0 { // the earlier pages are deleted
			return errors.Join(err, terminal.WriteJSON(a.stdout, map[string]any{"prune": all, "deleted": true}))
		}
		if err != nil {
			return err
		}
		after, more, total = page.Next, page.Next != "", total+len(page.Prune)
		if cfg.json {
			all = append(all, page.Prune...)
			continue
		}
		for _, s := range page.Prune {
			fmt.Fprintln(table, s.row())
		}
		if err := table.Flush(); err != nil {
			return fmt.Errorf("print the list: %w", err)
		}
	}
	if cfg.json {
		return terminal.WriteJSON(a.stdout, map[string]any{"prune": all, "deleted": p.force})
	}
	fmt.Fprintf(a.stderr, summary, total)
	return nil
}
