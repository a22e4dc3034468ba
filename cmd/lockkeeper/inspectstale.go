package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
)

// An inspectRun prints the state of a name to w. Its error is [exit.ErrSilent] if the name is not in use.
type inspectRun = func(ctx context.Context, w io.Writer, cfg *clientConfig, c *restclient.Client, name string) error

// withLastKnownState runs inspect. If the cluster is unavailable, it adds one member's own state to the error. That state
// never goes to standard output, where a script that ignores the exit code would take it for the current one.
func withLastKnownState(a *app, inspect inspectRun) clientRun {
	return func(ctx context.Context, cfg *clientConfig, c *restclient.Client, args []string) error {
		name := lockName(args[0])
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		// The current state gets all of --timeout, because an election may end just in time. So the member's own state is
		// read meanwhile.
		failed, lastKnown := make(chan struct{}), make(chan string)
		go func() {
			select {
			case <-failed:
			case <-time.After(cfg.timeout / 2):
			case <-ctx.Done():
			}
			lastKnown <- readLastKnown(ctx, inspect, c, name)
		}()
		err := inspect(ctx, a.stdout, cfg, c, name)
		if exit.Code(err) != exit.Unavailable {
			cancel()
			<-lastKnown
			return err
		}
		close(failed)
		state := <-lastKnown
		if state == "" {
			return err
		}
		return fmt.Errorf("%w\nA member's last known state follows. It may be outdated, so do not act on it.%s", err, state)
	}
}

// readLastKnown returns the text of inspect for a member's own state, with a line break and a mark before each line. It
// returns "" if no member answers.
func readLastKnown(ctx context.Context, inspect inspectRun, c *restclient.Client, name string) string {
	var text, marked strings.Builder
	err := inspect(ctx, &text, &clientConfig{json: false}, c.Local(), name)
	if err != nil && !errors.Is(err, exit.ErrSilent) {
		return ""
	}
	for line := range strings.Lines(text.String()) {
		marked.WriteString(strings.TrimRight("\n  ? "+line, " \n"))
	}
	return marked.String()
}
