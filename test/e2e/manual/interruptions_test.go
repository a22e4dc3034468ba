//go:build linux

package manual

import (
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// These faults interrupt a step. A program cancels its work at SIGINT, and closes its client at SIGHUP.
var (
	deployment       = fault{name: "SIGTERM arrives", play: signalProgram(syscall.SIGTERM)}
	cancellation     = fault{name: "the work is cancelled", play: signalProgram(syscall.SIGINT)}
	clientIsClosed   = fault{name: "the client is closed", play: signalProgram(syscall.SIGHUP)}
	terminalIsClosed = fault{name: "the terminal is closed", play: signalProgram(syscall.SIGHUP)}
	appIsKilled      = fault{name: "the application is killed", play: signalProgram(syscall.SIGKILL)}
	unhandledSIGTERM = fault{name: "SIGTERM ends the program", play: signalProgram(syscall.SIGTERM), expires: true}
	secondSIGTERM    = fault{name: "SIGTERM arrives twice", play: signalProgram(syscall.SIGTERM, syscall.SIGTERM), expires: true}
	crash            = fault{name: "the holder crashes", play: signalProgram(syscall.SIGKILL), expires: true}
	sidecarStops     = fault{name: "the sidecar gets SIGTERM", play: signalSidecar, expires: true}
)

// These edits make a program cancel its work at SIGINT. Go's programs do that already.
var (
	// A test that runs in the background passes on an ignored SIGINT.
	cancelPython = prepend("import signal\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n")
	withSignal   = edit{`(?:const stop = .*\n)?await (locks.request\(.*?, )(?:{(.*)}, )?async`, `const stop = new AbortController();
		process.on("SIGINT", () => {
			process.on("uncaughtException", console.error); // the rejection must not end the process like a crash
			stop.abort();
		});
		await $1{ signal: stop.signal, $2 }, async`}
)

// These edits make a program close its client at SIGHUP, while the work continues elsewhere.
var (
	closeGo = edit{`defer (\w+)\.Close\(.*`, `$0
		hangUp := make(chan os.Signal, 1)
		signal.Notify(hangUp, syscall.SIGHUP)
		go func() { <-hangUp; $1.Close(context.Background()) }()`}
	closePython = prepend(cancelPython.replacement + `import sys, threading
signal.signal(signal.SIGHUP, lambda *_: threading.Thread(target=client.close).start())
`)
	closeNode = prepend(`process.on("SIGHUP", () => {
		process.on("uncaughtException", console.error); // the work's failure must not end the process before the close
		locks.close();
	});`)
	closeJava = edit{`new Lockkeeper\(curator\);`, `$0 sun.misc.Signal.handle(new sun.misc.Signal("HUP"), signal -> curator.close());`}
)

func signalProgram(signals ...syscall.Signal) func(*stepRun) <-chan time.Time {
	return func(s *stepRun) <-chan time.Time {
		granted := s.startLongStep()
		for _, signal := range signals {
			s.must(s.cmd.Process.Signal(signal))
			clustertest.Sleep(s.t, stepInterval)
		}
		return granted
	}
}

func signalSidecar(s *stepRun) <-chan time.Time {
	granted := s.startLongStep()
	s.sidecarProcess.Signal(s.t, syscall.SIGTERM)
	return granted
}

// startLongStep starts the program and the next holder. It returns at the beginning of a step that takes nearly the time
// that the page allows.
func (s *stepRun) startLongStep() <-chan time.Time {
	length := nearly(s.recipe.limit)
	var long atomic.Bool
	s.work = func() bool {
		if !s.busy.Load() {
			time.Sleep(stepInterval)
			return true
		}
		long.Store(true)
		time.Sleep(length)
		return true
	}
	if s.recipe.sidecar != nil {
		s.recipe.sidecar(s.run)
	}
	s.startWorking()
	granted := s.contend(s.recipe.elects, 0)
	s.busy.Store(true)
	clustertest.Eventually(s.t, poll.Timeout, "the long step has begun", long.Load)
	return granted
}
