package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

func newSetLimit(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set-limit NAME LIMIT",
		Short: "Set a semaphore's number of permits",
		Long: "This command sets the limit of the semaphore NAME, and prints the former one. It needs the role operator.\n" +
			"Holders keep their permits, and waiters keep their places.\n\n" +
			"Calls that pass another limit fail from then on, so first remove the limit from your programs.",
		Example: "  lockkeeper set-limit encoders 8",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("give the semaphore and its limit: %s encoders 8", cmd.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: completeNames(a, "semaphores"),
	}
	return clientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		name := lockName(args[0])
		limit, err := strconv.Atoi(args[1])
		if err != nil || limit < 1 || limit > math.MaxInt32 {
			return &exit.UsageError{Err: fmt.Errorf("LIMIT: %q is not a number from 1 to %d; give the number of permits", args[1], math.MaxInt32)}
		}
		_, before, err := getSemaphore(ctx, c, name)
		if err != nil {
			return err
		}
		var done json.RawMessage
		path := restclient.RoutePath("semaphores", name, "")
		if err := c.Do(ctx, http.MethodPut, path, nil, map[string]int{"limit": limit}, &done); err != nil {
			return err
		}
		warnOfLargeRequest(a.stderr, before, limit)
		if cfg.json {
			return terminal.WriteJSON(a.stdout, done)
		}
		former := "none" // so a mistyped name shows
		if before.Limit > 0 {
			former = strconv.Itoa(before.Limit)
		}
		_, err = fmt.Fprintf(a.stdout, "semaphore %s has a limit of %d; it had %s\n", terminal.Printable(name), limit, former)
		return err
	})
}

// warnOfLargeRequest names the first waiter or holder of s that has asked for more permits than limit.
func warnOfLargeRequest(w io.Writer, s *semaphoreView, limit int) {
	tooLarge := func(e queueEntry) bool { return e.Permits > limit }
	if i := slices.IndexFunc(s.Waiters, tooLarge); i >= 0 {
		fmt.Fprintf(w, "lockkeeper: warning: %s waits for %d permits, and blocks the queue until it leaves or you raise the limit\n",
			s.Waiters[i].who(), s.Waiters[i].Permits)
	} else if i := slices.IndexFunc(s.Holders, tooLarge); i >= 0 {
		fmt.Fprintf(w, "lockkeeper: warning: %s holds %d permits; its next call for as many fails, unless you raise the limit\n",
			s.Holders[i].who(), s.Holders[i].Permits)
	}
}
