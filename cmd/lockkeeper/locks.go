package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// pageSize is the maximum number of locks that one request asks for.
const pageSize = 500

// A lockPage is a response of GET /v1/locks.
type lockPage struct {
	Locks []lockView `json:"locks"` // only those that the client may see; may be empty even if a next page follows
	Next  string     `json:"next"`  // name after which the next page begins; empty: this is the last
}

func newLocks(a *app) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "locks [PREFIX]",
		Short: "List locks and elections with their holders",
		Long: "Locks lists the locks and elections that are held or waited for, in the order of their names: all, or\n" +
			"those whose name begins with PREFIX. To see a semaphore, use 'lockkeeper inspect NAME --semaphore'.\n\n" +
			"Without a quorum, it lists what one member knows, which may be outdated, and exits with 5.",
		Example:           "  lockkeeper locks\n  lockkeeper locks orders/ --json",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLocks(a),
	}
	cmd.Flags().IntVar(&limit, "limit", 10_000, "maximum `number` of locks to list")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		if limit < 1 {
			return &exit.UsageError{Err: fmt.Errorf("--limit: must be greater than 0")}
		}
		prefix := ""
		if len(args) > 0 {
			prefix = lockName(args[0])
		}
		l := &lockLister{client: c, prefix: prefix}
		list := l.printTable
		if cfg.json {
			list = l.printJSON
		}
		if err := list(ctx, a, limit); err != nil {
			return err
		}
		if l.stale {
			return exit.With(exit.Unavailable, errors.New("there is no quorum, so this list may be outdated; see 'lockkeeper status'"))
		}
		return nil
	})
}

// A lockLister reads the list of locks page by page.
type lockLister struct {
	client *restclient.Client
	prefix string
	stale  bool // there is no quorum, so one member's view is listed
}

// fetchPage decodes a page of up to limit locks into page. after is Next of the previous page, or empty.
// fetchPage asks for an up-to-date list. Without a quorum it falls back to one member's view, also for the
// following pages.
func (l *lockLister) fetchPage(ctx context.Context, after string, limit int, page any) error {
	query := pageQuery(l.prefix, after, limit)
	if !l.stale {
		query.Set("consistency", "linearizable")
		first, cancel := restclient.WithShare(ctx, 2) // leaves half of the time for the second request
		err := l.client.Do(first, http.MethodGet, "/v1/locks", query, nil, page)
		cancel()
		if exit.Code(err) != exit.Unavailable {
			return err
		}
		query.Del("consistency")
	}
	err := l.client.Do(ctx, http.MethodGet, "/v1/locks", query, nil, page)
	l.stale = err == nil
	return err
}

func pageQuery(prefix, after string, limit int) url.Values {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if prefix != "" {
		query.Set("prefix", prefix)
	}
	if after != "" {
		query.Set("after", after)
	}
	return query
}

// printTable prints each page as it arrives.
func (l *lockLister) printTable(ctx context.Context, a *app, limit int) error {
	table := terminal.NewTable(a.stdout)
	fmt.Fprintln(table, "LOCK\tHOLDER\tSINCE\tTOKEN\tWAITING\tREASON")
	for after := ""; limit > 0; {
		var page lockPage
		if err := l.fetchPage(ctx, after, min(limit, pageSize), &page); err != nil {
			return err
		}
		for _, lock := range page.Locks {
			fmt.Fprintln(table, lock.row(time.Now()))
		}
		if err := table.Flush(); err != nil {
			return fmt.Errorf("print the list: %w", err)
		}
		limit -= len(page.Locks)
		if after = page.Next; after == "" {
			return nil
		}
		if limit <= 0 {
			fmt.Fprintln(a.stderr, "lockkeeper: there are more locks; raise --limit or give a longer PREFIX")
		}
	}
	return nil
}

// printJSON prints one document with all locks, as the members sent them.
func (l *lockLister) printJSON(ctx context.Context, a *app, limit int) error {
	type rawPage struct {
		Locks    []json.RawMessage `json:"locks"`
		Next     string            `json:"next,omitempty"`
		Revision int64             `json:"revision"`
		Stale    bool              `json:"stale,omitempty"` // there is no quorum
	}
	all := rawPage{Locks: []json.RawMessage{}}
	for {
		var page rawPage
		if err := l.fetchPage(ctx, all.Next, min(limit, pageSize), &page); err != nil {
			return err
		}
		all.Locks = append(all.Locks, page.Locks...)
		all.Next, all.Revision, all.Stale = page.Next, page.Revision, l.stale
		if limit -= len(page.Locks); page.Next == "" || limit <= 0 {
			return terminal.WriteJSON(a.stdout, all)
		}
	}
}
