//go:build linux

package operations

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestEventsCommandNamesTheAccount(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--require-account", "--anonymous", "operator"}})
	m := c.Members[0]
	text := c.MustRun(t, "account", "create", "billing", "--role", "user", "--names", "orders", "--endpoints", "unix:"+filepath.Join(m.DataDir, "admin.sock"))
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &protection{cluster: c, files: memberhttp.Files{Secret: secret}}
	p.startCommands(t) // repeats, because the events begin when the command below has connected
	defer p.loads[0].stop()

	cmd := exec.CommandContext(t.Context(), clustertest.Binary(t), "events", "--json", "--endpoints", m.URL(), "orders/")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	var event struct{ Kind, Name, Account string }
	if err := json.NewDecoder(out).Decode(&event); err != nil {
		t.Fatal(err)
	}
	if event.Name != "orders/command" || event.Account != "billing" {
		t.Errorf("the event is %+v; want one of orders/command by the account billing", event)
	}
}
