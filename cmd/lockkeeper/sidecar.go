package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/guard"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/heap"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/sidecar"
)

func newSidecar(a *app) *cobra.Command {
	cfg := newSidecarConfig()
	cmd := &cobra.Command{
		Use:   "sidecar [flags] [-- COMMAND [ARG...]]",
		Short: "Hold locks and lead elections on behalf of a local application",
		Long: "The sidecar runs next to an application, on the same machine or in the same pod, and serves it the REST API\n" +
			"at --listen. While the application is alive, the sidecar keeps a session alive, holds the locks of --lock,\n" +
			"and campaigns in the elections of --elect. It notifies the application of lost locks and lost leadership.\n\n" +
			"Choose how the sidecar detects that the application is alive: pass one of the --app-… flags, or set it in\n" +
			"the --config file. When the application's processes have exited or its connection closes, the sidecar releases\n" +
			"its locks after --grace, because its last request may still run. After failed health checks, a missed heartbeat\n" +
			"or SIGTERM, the application may still be working. So each lock stays held for as long as the sidecar has\n" +
			"confirmed to the application.\n\n" +
			"The locks and elections in the --config file can have hooks: commands to run, or URLs to call, when a lock\n" +
			"or leadership is gained or lost. docs/programs/sidecar.md has the rules, and docs/reference/sidecar-reference.md the details.\n\n" +
			"With a command after --, the sidecar runs in gate mode, as the entry point of a container. It runs the\n" +
			"command while it holds the lock of --lock or leads the election of --elect, and terminates the command after\n" +
			"a loss. With --again, it then waits for the lock or leadership again, and restarts the command. The exit\n" +
			"codes are those of 'lockkeeper lock'. Gate mode needs no --app-… flag, and listens only on --status-listen.\n" +
			"As PID 1, it reaps orphaned processes.\n\n" +
			"Gate mode takes one --lock or --elect, the connection flags, and the flags marked \"gate mode\". Of the other\n" +
			"flags, it takes only --ttl, --ttl-max, --grace, --owner, --value, --priority, --lock-delay and --status-listen.",
		Example: "  lockkeeper sidecar --app-pid-file /run/app.pid --elect orders/leader --value \"$HOSTNAME\"\n" +
			"  lockkeeper sidecar --app-connection --listen unix:/run/lockkeeper.sock\n" +
			"  lockkeeper sidecar --config sidecar.yaml\n" +
			"  lockkeeper sidecar --lock shards/7 --again -- /app/worker --shard 7",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 || cmd.ArgsLenAtDash() >= 0 {
				return cfg.gate.run(cmd, a, cfg, args)
			}
			if !cfg.print {
				a.log = &cfg.log
			}
			if err := cfg.load(cmd.Flags(), a.environ); err != nil {
				return &exit.UsageError{Err: err}
			}
			if cfg.print {
				return cfg.printConfig(a.stdout, cmd.Flags())
			}
			return runSidecar(cmd.Context(), a, cfg, cmd.Flags())
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		usage := &exit.UsageError{Command: cmd.CommandPath(), Err: flagError(cmd, err)}
		if slices.Contains(a.args, "--") {
			return exit.With(exit.RunFailure, usage) // not exit.Usage, which the command after -- may return, too
		}
		return usage
	})
	cfg.bind(cmd.Flags())
	return cmd
}

// runSidecar runs the sidecar until ctx ends or SIGHUP arrives, for example because the terminal has closed.
// The sidecar does not reload its settings.
func runSidecar(ctx context.Context, a *app, cfg *sidecarConfig, flags *pflag.FlagSet) error {
	if !signal.Ignored(syscall.SIGHUP) { // nohup makes this process ignore it
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	cfg.Logger, _ = a.newQueuedLogger(cfg.log)
	for _, key := range cfg.ignoredKeys {
		cfg.Logger.Warn("setting ignored: only gate mode has it, and gate mode reads no file", "file", cfg.file, "key", key)
	}
	defer runtime.KeepAlive(heap.Reserve(os.DirFS("/"), heap.SidecarFloor))
	sidecar.ReleaseMemory() // most of this program is for running a member, and not needed here
	supervise.SetGuardCommand(guard.Command)
	err := sidecar.Run(ctx, cfg.Config, func(at sidecar.Addresses) {
		line := []string{"lockkeeper sidecar ready"}
		if at.Listen != "" {
			line = append(line, "listen="+at.Listen)
		}
		if at.StatusListen != "" {
			line = append(line, "status="+at.StatusListen)
		}
		// Ignore errors: the sidecar also runs if its standard output is closed.
		_, _ = fmt.Fprintln(a.readyOut, strings.Join(line, " "))
	})
	if input, ok := errors.AsType[*sidecar.InputError](err); ok {
		return &exit.UsageError{Err: settingError(flags, input)}
	}
	return err
}

// settingError formats an error of a setting. e.Field is a flag, a key in the file of --config, or a [sidecar.Kind].
func settingError(flags *pflag.FlagSet, e *sidecar.InputError) error {
	if flags.Lookup(e.Field) == nil {
		return e
	}
	return fmt.Errorf("--%w", e)
}
