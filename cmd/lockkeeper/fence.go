package main

import (
	"context"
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
	"github.com/lockkeeper/lockkeeper/httpapi"
)

func newFence(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fence",
		Short: "List and delete fences",
		Long: "A fence stores the highest fencing token that was checked against it, and rejects lower ones. It uses\n" +
			"storage until you delete it.",
	}
	return parentCommand(cmd, newFenceList(a), newFenceDelete(a))
}

func newFenceList(a *app) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:     "list [PREFIX]",
		Short:   "List fences with their highest tokens",
		Example: "  lockkeeper fence list\n  lockkeeper fence list orders/ --json",
		Args:    cobra.MaximumNArgs(1),
	}
	cmd.Flags().IntVar(&limit, "limit", 10_000, "maximum `number` of fences to list")
	contains := cmd.Flags().String("contains", "", containsUsage)
	return pagedCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		if limit < 1 {
			return &exit.UsageError{Err: errors.New("--limit: must be greater than 0")}
		}
		prefix := ""
		if len(args) > 0 {
			prefix = lockName(args[0])
		}
		all, err := listFences(ctx, c, cfg.timeout, prefix, *contains, limit)
		if err != nil {
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, all)
		}
		table := terminal.NewTable(a.stdout)
		fmt.Fprintln(table, "FENCE\tTOKEN")
		for _, f := range all.Fences {
			fmt.Fprintf(table, "%s\t%d\n", terminal.Printable(f.Name), f.Highest)
		}
		if err := table.Flush(); err != nil {
			return fmt.Errorf("print the list: %w", err)
		}
		if len(all.Fences) == 0 {
			explainEmptyList(a, prefix)
		}
		if all.Next != "" {
			fmt.Fprintln(a.stderr, "lockkeeper: there are more fences; raise --limit or give a longer PREFIX")
		}
		return nil
	})
}

// listFences reads up to limit fences, page by page.
func listFences(
	ctx context.Context, c *restclient.Client, timeout time.Duration, prefix, contains string, limit int,
) (httpapi.FencePage, error) {
	all := httpapi.FencePage{Fences: []httpapi.Fence{}}
	for {
		query := pageQuery(prefix, all.Next, min(limit-len(all.Fences), pageSize))
		setIfGiven(query, "contains", contains)
		query.Set("consistency", "linearizable")
		var page httpapi.FencePage
		if err := getPage(ctx, c, timeout, "/v1/fences", query, &page); err != nil {
			return httpapi.FencePage{}, err
		}
		all = httpapi.FencePage{Fences: append(all.Fences, page.Fences...), Next: page.Next, Revision: page.Revision}
		if all.Next == "" || len(all.Fences) >= limit {
			return all, nil
		}
	}
}

func newFenceDelete(a *app) *cobra.Command {
	var token int64
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a fence that is no longer used",
		Long: "Delete frees the storage of a fence. The fence then accepts any token again, even that of a former\n" +
			"holder. So delete it only if no program still writes to its resource.",
		Example: "  lockkeeper fence delete orders/42\n  lockkeeper fence delete orders/42 --token 4294967301",
		Args:    oneArg("name the fence", "orders/42"),
	}
	cmd.Flags().Int64Var(&token, "token", 0, "delete the fence only if it has not seen a token above this `token`")
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		query := url.Values{}
		if cmd.Flags().Changed("token") {
			if token < 1 {
				return &exit.UsageError{Err: errors.New("--token: must be greater than 0; 'lockkeeper fence list' shows it")}
			}
			query.Set("token", strconv.FormatInt(token, 10))
		}
		var f httpapi.Fence
		if err := c.Do(ctx, http.MethodDelete, restclient.RoutePath("fences", lockName(args[0]), ""), query, nil, &f); err != nil {
			return err
		}
		if cfg.json {
			return terminal.WriteJSON(a.stdout, f)
		}
		text := fmt.Sprintf("is deleted; its highest token was %d", f.Highest)
		if f.Highest == 0 {
			text = "does not exist"
		}
		_, err := fmt.Fprintf(a.stdout, "fence %s %s\n", terminal.Printable(f.Name), text)
		return err
	})
}
