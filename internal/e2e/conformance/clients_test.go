//go:build linux

package conformance

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/drivertest"
)

const repository = drivertest.Repository

const typeScriptDir = "clients/typescript"

// A client is a client under test, with its driver.
type client struct {
	name     string
	command  []string // starts the driver; runs in the repository
	noCancel bool     // a wait, except a campaign, can only time out

	changesHolds bool // it can downgrade and hand over
	hasMetadata  bool // a lock can have metadata
	onlyMutexes  bool // its lock_all has no modes
}

// installClients installs the clients in LK_TEST_DRIVERS, or all.
func installClients(t *testing.T) (clients []client) {
	t.Helper()
	for name := range strings.SplitSeq(cmp.Or(os.Getenv("LK_TEST_DRIVERS"), "go,python,asyncio,typescript"), ",") {
		clients = append(clients, installClient(t, name))
	}
	return clients
}

func installClient(t *testing.T, name string) client {
	t.Helper()
	switch name {
	case "go":
		return client{name: name, command: drivertest.Go(t), changesHolds: true, hasMetadata: true, onlyMutexes: true}
	case "python":
		return client{name: name, command: drivertest.Python(t, "sync"), noCancel: true}
	case "asyncio":
		return client{name: name, command: drivertest.Python(t, "asyncio")}
	case "typescript":
		return client{name: name, command: drivertest.TypeScript(t, cmp.Or(os.Getenv(mutantVariable), typeScriptDir))}
	}
	t.Fatalf("LK_TEST_DRIVERS: there is no driver %q; give go, python, asyncio or typescript", name)
	return client{}
}

func testBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
