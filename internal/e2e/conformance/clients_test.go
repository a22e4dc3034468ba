//go:build linux

package conformance

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/childtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// repository is the root of the repository, relative to this package.
const repository = "../../.."

const typeScriptDir = "clients/typescript"

// A client is a client under test, with its driver.
type client struct {
	name     string
	command  []string // starts the driver; runs in the repository
	noCancel bool     // a wait, except a campaign, can only time out

	changesHolds bool // it can downgrade and hand over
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
	const pythonDriver = "clients/python/tests/driver.py"
	switch name {
	case "go":
		return client{name: name, command: []string{testBinary(t), goDriverArgument}, changesHolds: true}
	case "python":
		return client{name: name, command: []string{childtest.Python(t), pythonDriver, "sync"}, noCancel: true}
	case "asyncio":
		return client{name: name, command: []string{childtest.Python(t), pythonDriver, "asyncio"}}
	case "typescript":
		skiptest.RequirePrograms(t, "node", "npm")
		install := exec.CommandContext(t.Context(), typeScriptDir+"/setup.sh")
		install.Dir = repository
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("install the TypeScript client: %v\n%s", err, out)
		}
		return client{name: name, command: []string{"node", filepath.Join(cmp.Or(os.Getenv(mutantVariable), typeScriptDir), "test/driver.js")}}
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
