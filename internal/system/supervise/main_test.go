//go:build linux

package supervise

import (
	"os"
	"strconv"
	"testing"

	"go.uber.org/goleak"
)

// TestMain also runs the other processes of the tests: they start this test binary with different arguments.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) == 3 && os.Args[1] == "guard":
		fd, err := strconv.Atoi(os.Args[2])
		if err != nil || Serve(fd) != nil {
			os.Exit(1)
		}
		os.Exit(0)
	case len(os.Args) == 3 && os.Args[1] == "caller":
		runCaller(os.Args[2])
		os.Exit(0)
	case len(os.Args) == 3 && os.Args[1] == "heirs-guard":
		runHeirsGuard(os.Args[2])
		return
	case len(os.Args) == 3 && os.Args[1] == "init":
		os.Exit(runInit(os.Args[2]))
	}
	// Under the race detector each process sleeps for a second before it exits. The processes that the tests
	// start need not do that.
	if err := os.Setenv("GORACE", "atexit_sleep_ms=1"); err != nil {
		os.Exit(1)
	}
	goleak.VerifyTestMain(m)
}
