package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
)

// minTopInterval is the minimum of --interval. It keeps many instances of 'lockkeeper top' from slowing down the members.
const minTopInterval = 500 * time.Millisecond

func newTop(a *app) *cobra.Command {
	var interval time.Duration
	var once bool
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch notices, long waits and holds, deadlocks and members",
		Long: "Top shows the things that may need your attention: the members' notices, the clients that have waited\n" +
			"longest, the locks that have been held longest, deadlocks, and the members. On a terminal, it refreshes\n" +
			"these tables until you press q or Ctrl-C. If no member responds, it keeps showing the last data, with its\n" +
			"age.\n\n" +
			"With --once or --json, or if the output is not a terminal, top prints the tables once.\n\n" +
			"Exit code 5: there is no leader, or no member responds.",
		Example: "  lockkeeper top --endpoints m1.example.com:7070,m2.example.com:7070\n" +
			"  lockkeeper top --json | jq -r '.longest_waits.locks[].name'",
		Args: noArgs,
	}
	cmd.Flags().DurationVar(&interval, "interval", 2*time.Second, "time between updates")
	cmd.Flags().BoolVar(&once, "once", false, "print the tables once")
	longClientCommand(a, cmd, func(ctx context.Context, cfg *clientConfig, c *restclient.Client, _ []string) error {
		if interval < minTopInterval {
			return &exit.UsageError{Err: errors.New("--interval: must be at least " + minTopInterval.String())}
		}
		r := &overviewReader{client: c, timeout: cfg.timeout}
		o, err := r.read(ctx)
		if err != nil {
			return err
		}
		tty, _ := a.stdout.(*os.File)
		switch {
		case cfg.json:
			err = terminal.WriteJSON(a.stdout, o.document())
		case !once && terminal.IsTerminal(a.stdout) && !slices.Contains(a.environ, "TERM=dumb"):
			return watchTop(ctx, tty, !a.hasEnv("NO_COLOR"), r, o, interval)
		default:
			err = o.print(a.stdout)
		}
		if err == nil && o.status.Leader == "" {
			return exit.With(exit.Unavailable, exit.ErrSilent)
		}
		return err
	})
	cmd.Flag("timeout").Usage = "time limit for each update (environment variable LOCKKEEPER_TIMEOUT)"
	return cmd
}

// An overviewUpdate is the result of an attempt to read an overview.
type overviewUpdate struct {
	overview *overview
	err      error
}

// watchTop shows o and its updates on a terminal, until the user or a signal ends it.
func watchTop(ctx context.Context, tty *os.File, color bool, r *overviewReader, o *overview, interval time.Duration) error {
	// main catches only the first signal. A second one must not end the process before the terminal is restored.
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := terminal.OpenScreen(tty, color)
	if err != nil {
		return err
	}
	defer s.Close()
	updates := make(chan overviewUpdate)
	wg.Go(func() { r.poll(ctx, interval, updates) })
	second := time.Tick(time.Second) // redraws the age of the data
	for lastErr := error(nil); ; {
		columns, height := s.Size()
		if err := s.Draw(o.screenLines(columns, height, time.Now(), lastErr), height); err != nil {
			return err
		}
		select {
		case key, open := <-s.Keys:
			if !open || key == 'q' || key == 'Q' || key == ctrlC {
				return nil
			}
		case update := <-updates:
			if lastErr = update.err; lastErr == nil {
				o = update.overview
			}
		case <-s.Resized:
		case <-second:
		case <-ctx.Done():
			return nil
		}
	}
}

// ctrlC is what Ctrl-C sends while the terminal passes on single keys.
const ctrlC = 3

// poll sends a new overview to updates after each interval, until ctx ends.
func (r *overviewReader) poll(ctx context.Context, interval time.Duration, updates chan<- overviewUpdate) {
	tick := time.Tick(interval)
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		o, err := r.read(ctx)
		select {
		case updates <- overviewUpdate{o, err}:
		case <-ctx.Done():
			return
		}
	}
}
