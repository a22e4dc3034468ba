//go:build linux

package manual

import (
	"slices"
	"syscall"
	"testing"
	"time"
)

// The conformance suite has the forms of Go, Python and TypeScript.
func TestTimedNoFormOverlapsTheNextHolder(t *testing.T) {
	checkSteps(t, slices.Concat(javaForms(t), trappingScripts()))
}

// These faults need testdata/Worker.java.in.
var (
	hookStops         = fault{name: "a hook calls stop at SIGTERM", play: terminateWithHook("stop")}
	hookInterrupts    = fault{name: "a hook calls shutdownNow at SIGTERM", play: terminateWithHook("shutdownNow")}
	futureIsCancelled = fault{name: "its Future is cancelled", play: signalProgram(syscall.SIGUSR1)}
)

func terminateWithHook(hook string) func(*stepRun) <-chan time.Time {
	return func(s *stepRun) <-chan time.Time {
		s.program.command = append(slices.Clone(s.program.command), hook)
		return deployment.play(s)
	}
}

// javaForms runs a block for each form of a hold in an executor. HoldLock and ShedLock have no callback, so they cannot see
// Future.cancel.
func javaForms(t *testing.T) []stepRecipe {
	const guide = "docs/programs/java.md"
	row := func(page, marker, lock string, faults []fault, edits ...edit) stepRecipe {
		return newStepRecipe(page, marker, lock, faults, append(edits, inFile(t, "Worker.java"))...)
	}
	// repeat turns the confirmation and the line after it into endless steps. With while (true), javac would reject the rest.
	repeat := edit{`([\w.()]+\.confirm\(.*?;).*\n.*`, "while (System.getenv() != null) { $1 ship(); }"}
	withoutCallback := []fault{holderIsCutOff, deployment, hookInterrupts, clientIsClosed}
	withCallback := append(slices.Clone(withoutCallback), futureIsCancelled)

	permits := row(guide, ".permits(", "exports", withCallback, repeat)
	permits.permits = true
	leader := row(guide, "scheduleNext", "scheduler", withCallback, edit{`scheduleNext`, "ship"}, edit{`sleep\(1000\)`, "sleep(10)"})
	leader.elects = true
	return []stepRecipe{
		row(guide, "class Orders", "orders/42", append(slices.Clone(withCallback), hookStops),
			edit{`(?s).*(lockkeeper\.run.*?\}\);).*`, "$1"}, repeat),
		row("docs/programs/java-reentrant-locks.md", "lockkeeper.reentrantLock", "stock/42", withoutCallback, repeat),
		permits,
		leader,
		row("docs/programs/java-shedlock.md", "writeReport", "report", withoutCallback, repeat, edit{
			`(?s).*nightly\(\).*?{(.*?)\n    }.*`,
			`new DefaultLockingTaskExecutor(new LockkeeperLockProvider(lockkeeper)).executeWithLock((LockingTaskExecutor.Task) () -> { $1
			}, new LockConfiguration(Instant.now(), "report", Duration.ofHours(12), Duration.ofHours(2)));`,
		}, edit{`(?s).+`, "try { $0 } catch (Throwable e) { throw new ExecutionException(e); }"}),
	}
}

// trappingScripts gives each command a script that exits with 0 at a signal, although the signal has cut its step short.
func trappingScripts() []stepRecipe {
	const script = `trap "kill \$$!; wait; exit 0" TERM INT HUP; while :; do work & wait` // gate mode signals only the script
	gate := commandStep("docs/reference/run-under-a-lock-reference.md", "sidecar --lock", "billing/worker")
	recipes := append(commandSteps(), gate)
	for i := range recipes {
		recipe := &recipes[i]
		recipe.edits = append(recipe.edits, edit{`while work; do :`, script})
		recipe.faults = []fault{deployment}
	}
	recipes[0].faults = []fault{holderIsCutOff, deployment, cancellation, terminalIsClosed}
	return recipes
}
