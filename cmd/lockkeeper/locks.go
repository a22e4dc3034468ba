package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// pageSize is the maximum number of names that one request asks for.
const pageSize = 500

// A lockPage is a response of GET /v1/locks.
type lockPage struct {
	Locks []lockView `json:"locks"` // only those that the client may see; may be empty even if a next page follows
	Next  string     `json:"next"`  // name after which the next page begins; empty: this is the last
}

const (
	listHelp = "The list is sorted by name. With PREFIX, it has only the names that begin with PREFIX. If there are none,\n" +
		"the table is empty, and the command says so on standard error. The member applies --contains and --owner on\n" +
		"the server side. Without a quorum, the command lists one member's state, which may be stale (\"stale\": true\n" +
		"in JSON), and exits with 5."
	containsUsage = "list only names that contain this `text` (case-insensitive)"
)

func newLocks(a *app) *cobra.Command {
	return listCommand(a, &cobra.Command{
		Use:   "locks [PREFIX]",
		Short: "List locks and elections with their holders",
		Long: "Locks lists the locks and elections that are held or waited for. 'lockkeeper names' also lists semaphores,\n" +
			"barriers and fences.\n\n" + listHelp,
		Example:           "  lockkeeper locks\n  lockkeeper locks orders/ --json\n  lockkeeper locks --owner worker-7",
		ValidArgsFunction: completeLocks(a),
	}, func() *nameList {
		return &nameList{route: "locks", header: "LOCK\tHOLDER\tSINCE\tTOKEN\tWAITING\tREASON", row: func(entry json.RawMessage, now time.Time) (string, error) {
			var l lockView
			err := json.Unmarshal(entry, &l)
			return l.row(now), err
		}}
	})
}

// listCommand lets cmd print the list that choose returns, and adds the flags of all lists.
func listCommand(a *app, cmd *cobra.Command, choose func() *nameList) *cobra.Command {
	contains := cmd.Flags().String("contains", "", containsUsage)
	owner := cmd.Flags().String("owner", "", "list only names with a holder, waiter or participant whose owner or host contains this `text` (case-insensitive)")
	return pagedList(a, cmd, func() (*nameList, error) {
		if *owner == "" && cmd.Flags().Changed("owner") { // a script with an unset variable must not get all names
			return nil, errors.New("--owner: is empty; give a part of an owner or a host, or leave it out")
		}
		l := choose()
		l.contains, l.owner = *contains, *owner
		return l, nil
	})
}

// pagedList is listCommand without the flags of a search. An error of choose reports a wrong flag.
func pagedList(a *app, cmd *cobra.Command, choose func() (*nameList, error)) *cobra.Command {
	cmd.Args = cobra.MaximumNArgs(1)
	limit := cmd.Flags().Int("limit", 10_000, "maximum `number` of names to list")
	return pagedCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		if *limit < 1 {
			return &exit.UsageError{Err: errors.New("--limit: must be greater than 0")}
		}
		l, err := choose()
		if err != nil {
			return &exit.UsageError{Err: err}
		}
		l.client, l.timeout = c, cfg.timeout
		if len(args) > 0 {
			l.prefix = lockName(args[0])
		}
		list := l.printTable
		if cfg.json {
			list = l.printJSON
		}
		if err := list(ctx, a, *limit); err != nil {
			return err
		}
		if l.stale {
			return exit.With(exit.Unavailable, errors.New("there is no quorum, so this list may be outdated; see 'lockkeeper status'"))
		}
		return nil
	})
}

// A nameList reads and prints a list of names, page by page.
type nameList struct {
	route  string // the path below /v1/
	header string // of the table
	row    func(entry json.RawMessage, now time.Time) (string, error)

	include      string // further kinds that the list of names is to have
	ownerIsShown bool   // the rows show what --owner has matched, so they need no further column

	client                  *restclient.Client
	timeout                 time.Duration // for each page
	prefix, contains, owner string
	stale                   bool // there is no quorum, so one member's view is listed
}

// key returns the field of a response that has the entries.
func (l *nameList) key() string { return strings.ReplaceAll(l.route, "-", "_") }

// A namePage is a part of a nameList.
type namePage struct {
	entries  []json.RawMessage // may be empty even if a next page follows
	Next     string            `json:"next"` // name after which the next page begins; empty: this is the last
	Revision int64             `json:"revision"`
}

// fetchPage returns a page of up to limit names. after is Next of the previous page, or empty.
func (l *nameList) fetchPage(ctx context.Context, after string, limit int) (page namePage, err error) {
	query := pageQuery(l.prefix, after, min(limit, pageSize))
	setIfGiven(query, "contains", l.contains)
	setIfGiven(query, "owner", l.owner)
	setIfGiven(query, "include", l.include)
	var raw json.RawMessage
	if err := l.get(ctx, query, &raw); err != nil {
		return page, err
	}
	var fields map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(raw, &page), json.Unmarshal(raw, &fields), json.Unmarshal(fields[l.key()], &page.entries)); err != nil {
		return page, fmt.Errorf("read the answer: %w", err)
	}
	return page, nil
}

// get asks for an up-to-date page. Without a quorum it falls back to one member's view, also for the following pages.
func (l *nameList) get(ctx context.Context, query url.Values, page any) error {
	if !l.stale {
		query.Set("consistency", "linearizable")
		err := getPage(ctx, l.client, l.timeout/2, "/v1/"+l.route, query, page) // leaves time for the second request
		if exit.Code(err) != exit.Unavailable {
			return err
		}
		query.Del("consistency")
	}
	err := getPage(ctx, l.client, l.timeout/2, "/v1/"+l.route, query, page)
	l.stale = err == nil
	return err
}

func pageQuery(prefix, after string, limit int) url.Values {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	setIfGiven(query, "prefix", prefix)
	setIfGiven(query, "after", after)
	return query
}

func setIfGiven(query url.Values, key, value string) {
	if value != "" {
		query.Set(key, value)
	}
}

// printTable prints each page as it arrives.
func (l *nameList) printTable(ctx context.Context, a *app, limit int) error {
	table := terminal.NewTable(a.stdout)
	showMatch := l.owner != "" && !l.ownerIsShown
	if showMatch {
		l.header += "\tMATCH"
	}
	fmt.Fprintln(table, l.header)
	empty := true
	for after := ""; limit > 0; {
		page, err := l.fetchPage(ctx, after, limit)
		if err != nil {
			return err
		}
		for _, entry := range page.entries {
			row, err := l.row(entry, time.Now())
			if err != nil {
				return fmt.Errorf("read the answer: %w", err)
			}
			if showMatch {
				row += "\t" + matchText(entry)
			}
			fmt.Fprintln(table, row)
		}
		if err := table.Flush(); err != nil {
			return fmt.Errorf("print the list: %w", err)
		}
		limit -= len(page.entries)
		empty = empty && len(page.entries) == 0
		if after = page.Next; after == "" {
			if empty {
				explainEmptyList(a, l.prefix)
			}
			return nil
		}
	}
	fmt.Fprintf(a.stderr, "lockkeeper: there are more %s; raise --limit or give a longer PREFIX\n",
		strings.NewReplacer("-", " ", "stored", "names").Replace(l.route))
	return nil
}

// explainEmptyList names the prefix, if any, of a list without entries. The user may have meant a subcommand: "jobs list".
func explainEmptyList(a *app, prefix string) {
	if prefix != "" {
		fmt.Fprintf(a.stderr, "lockkeeper: no name in this list has the prefix %q; leave it out to list the other names\n", prefix)
	}
}

// matchText describes the holder or waiter of an entry that matches --owner.
func matchText(entry json.RawMessage) string {
	var u nameUse
	if json.Unmarshal(entry, &u) != nil || u.Match == nil {
		return "-"
	}
	return u.Match.who() + " (" + terminal.Printable(u.Match.State) + ")"
}

// printJSON prints one document with all entries, as the members sent them.
func (l *nameList) printJSON(ctx context.Context, a *app, limit int) error {
	entries := []json.RawMessage{}
	for after := ""; ; {
		page, err := l.fetchPage(ctx, after, limit-len(entries))
		if err != nil {
			return err
		}
		entries, after = append(entries, page.entries...), page.Next
		if after != "" && len(entries) < limit {
			continue
		}
		all := map[string]any{l.key(): entries, "revision": page.Revision}
		if after != "" {
			all["next"] = after
		}
		if l.stale {
			all["stale"] = true
		}
		return terminal.WriteJSON(a.stdout, all)
	}
}
