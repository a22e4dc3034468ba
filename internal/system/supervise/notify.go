//go:build linux || darwin

package supervise

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// forwardedSignals are meant for the command, not for the processes that supervise it.
var forwardedSignals = []syscall.Signal{
	syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2,
	syscall.SIGALRM, syscall.SIGWINCH,
}

// stopRequests are the signals that ask the command to end. After one of them, its end is not normal.
var stopRequests = []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}

// Notify relays to c the signals that are meant for the command, so that the caller can forward them with
// [Guard.Signal]. It leaves out those of job control. Call [signal.Stop] to end the relaying.
func Notify(c chan<- os.Signal) {
	NotifyUnlessIgnored(c, slices.Concat(forwardedSignals, realtimeSignals())...)
}

// NotifyUnlessIgnored is [signal.Notify] for those of sigs that this process does not ignore. The others stay ignored,
// also by the command (nohup).
func NotifyUnlessIgnored(c chan<- os.Signal, sigs ...syscall.Signal) {
	for _, sig := range sigs {
		if !isIgnored(sig) {
			signal.Notify(c, sig)
		}
	}
}
