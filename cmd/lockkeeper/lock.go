package main

import "github.com/spf13/cobra"

const graceHelp = `If COMMAND dies of a signal, fails after it was told to stop, or leaves processes that are terminated, the
lock stays held for --grace, but for at most 5s. Another service may still be working on its last request.
If COMMAND exits with 0 after a signal, that time counts from the signal.`

const lockExitHelp = `Exit codes: the command's own, 128 + n if signal n terminated the command or interrupted the wait, or
  112  the lock or the permits were taken, and --wait ran out or --try was set; the command was not run
  113  the lock was lost or could not be renewed while the command ran, so the command was terminated;
       other clients may have held the lock in the meantime
  114  the outcome is unknown: the lock may have been acquired, but the command was not run; or the
       command returned 0, but the lock may have been lost while the command ran
  115  no member was reachable within --timeout, or there was no quorum within --wait (with --try, within
       --timeout); the command was not run
  117  the command ran for longer than --max-hold, and was terminated; or it returned 0, but left
       processes in the background, which were terminated (not with --allow-leftovers)
  125  invalid flag or argument; the client is not authenticated or not permitted; 'release --force'
       removed it from the queue; or an internal error
  126  the command cannot be run
  127  the command does not exist`

func newLock(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "lock NAME [flags] -- COMMAND [ARG...]",
		Short: "Run a command while holding a lock",
		Long: "Lock waits for the lock NAME, and runs COMMAND while it holds the lock. It releases the lock after COMMAND\n" +
			"and all processes in its process group have exited; those that outlive COMMAND by --grace are terminated.\n" +
			"If you pass neither --wait nor --try, it also waits for a quorum without a time limit.\n\n" +
			"COMMAND runs without a shell. It gets the lock's name in the environment variable LOCKKEEPER_LOCK, and the\n" +
			"fencing token in LOCKKEEPER_TOKEN. It inherits standard input, output and error, and signals are forwarded\n" +
			"to it.\n\n" +
			graceHelp + "\n\n" +
			"If the lock is lost or cannot be renewed, COMMAND and all its descendants get SIGTERM, and then SIGKILL\n" +
			"after --grace. This happens before another client can get the lock. There are exceptions, such as a forced\n" +
			"release or a paused machine: two holders may then run simultaneously for a while.\n" +
			"docs/reference/run-under-a-lock-reference.md has the details and the limits.\n\n" + lockExitHelp,
		Example: "  lockkeeper lock nightly-report -- ./report.sh --all\n" +
			"  lockkeeper lock deploy/web --try --reason 'release 42' -- make deploy\n" +
			"  lockkeeper lock orders/42 --wait 30s -- sh -c 'flush && push \"$LOCKKEEPER_TOKEN\"'\n" +
			"  lockkeeper lock encoder --permits 1 --limit 4 -- ./encode.sh",
		ValidArgsFunction: completeLockCommand(a),
	}
	groupFlags(cmd, lockGroups)
	return setUpRun(a, cmd, &runConfig{})
}

// completeLockCommand completes the name of the lock, and then file names for the command.
func completeLockCommand(a *app) cobra.CompletionFunc {
	names := completeLocks(a)
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return names(cmd, args, typed)
	}
}
