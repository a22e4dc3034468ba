//go:build linux

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// trialInPages is the data directory of a trial, which the reader of a page replaces.
const trialInPages = "/home/USER/.local/state/lockkeeper"

// TestMoveOfATrialStartsNoServiceWithoutItsData pastes the blocks that move a trial's data to the service, first with each
// slip, and then as intended. The trial's hold must outlast all of that.
func TestMoveOfATrialStartsNoServiceWithoutItsData(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"docs/cluster/one-to-three.md", packageReadme} {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			trialDir, service := t.TempDir(), t.TempDir()
			m := clustertest.NewMember(t, "a")
			config := filepath.Join(t.TempDir(), "lockkeeper.yaml")
			configure := func(settings string) {
				if err := os.WriteFile(config, []byte(settings+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			block := strings.NewReplacer(
				"/var/lib/lockkeeper", service, "/etc/lockkeeper/lockkeeper.yaml", config,
				"lockkeeper serve", clustertest.Binary(t)+" serve", "lockkeeper health", clustertest.Binary(t)+" health", "127.0.0.1:7070", m.HTTP,
			).Replace(shellBlock(t, file, trialInPages))
			pasteFor := func(trial, block string) *terminal {
				return paste(t, t.TempDir(), strings.Replace(block, trialInPages, trial, 1))
			}
			c := clustertest.NewCluster(m)
			startIn := func(dataDir string) {
				m.AddFlags("--data-dir", dataDir)
				m.Restart(t)
				c.WaitReady(t, m)
			}
			startIn(service) // the service has run once
			m.Stop(t)
			older := t.TempDir()
			startIn(older)
			m.Stop(t)
			startIn(trialDir)
			client := c.Client(clustertest.ClientOptions{})
			defer client.Close()
			hold, err := client.Acquire(t.Context(), "orders", clustertest.Acquire{TTL: time.Hour})
			if err != nil {
				t.Fatal(err)
			}

			// With these settings, the service would start empty or not at all. The block must end before it waits for the member.
			for settings, message := range map[string]string{
				"data-dir: " + service + "/data":       "data-dir: " + service + "/data",
				"data-dir: /mnt" + service:             "data-dir: /mnt" + service,
				"  data_dir: /srv/lockkeeper":          "data-dir: /srv/lockkeeper",
				"\ufeff\"data-dir\" : /srv/lockkeeper": "data-dir: /srv/lockkeeper",
				"name: a":                              "--data-dir: has no default",
				"nme: a\ndata-dir: " + service:         `unknown key "nme"`,
			} {
				configure(settings)
				pasteFor(trialDir, block).wantFailure(message)
			}
			// These spellings of the right data-dir pass, so the block reaches its check for a running member.
			for _, dataDir := range []string{`"` + service + `"`, service + "/\r", "\n  " + service, service + " # data", service} {
				configure("# data-dir: /srv/lockkeeper\ndata-dir: " + dataDir)
				pasteFor(older, block).wantFailure("alive")
			}
			other := t.TempDir()
			pasteFor(filepath.Join(other, "missing"), block).wantFailure("No such file or directory")

			// A "lockkeeper serve" that finds its port in use leaves a data directory without data behind.
			c.Run(t, "serve", "--data-dir", other, "--http-listen", m.HTTP)
			if _, err := os.Stat(filepath.Join(other, "LOCK")); err != nil {
				t.Fatal(err)
			}

			// Across file systems, mv would copy the files of a running member, which would then serve beside the service.
			move := pasteFor(trialDir, block)
			awaitLockWaiter(t, move)
			m.Stop(t)
			move.wantFailure("Directory not empty")

			pasteFor(other, block).wantFailure("No such file or directory")
			// A plain mv would rename the data to the missing directory, in which the service would not find it.
			configure("data-dir: " + service + "/missing")
			pasteFor(trialDir, strings.ReplaceAll(block, service, service+"/missing")).wantFailure("No such file or directory")
			configure("data-dir: " + service)

			if err := os.Rename(filepath.Join(service, "member"), filepath.Join(other, "member")); err != nil {
				t.Fatal(err)
			}
			pasteFor(trialDir, block).wantStart()
			pasteFor(trialDir, block).wantFailure("Not a directory")
			pasteFor(older, block).wantFailure("Directory not empty")

			// A repeat of the trial's command would start an empty member at an address that the clients still know.
			m.Restart(t)
			if err := m.WaitExit(t); err == nil || !strings.Contains(m.Log(t), "not a directory") {
				t.Fatalf("the trial must not start again, but it ends with %v:\n%s", err, m.Log(t))
			}

			startIn(service)
			if q, err := client.Queue(t.Context(), hold.Name); err != nil || q.Holder == nil || q.Holder.Token != hold.Token {
				t.Errorf("the service shows the holder %+v, %v; want %v", q.Holder, err, hold)
			}
		})
	}
}

// awaitLockWaiter waits until a command of the terminal waits for the lock of a file.
func awaitLockWaiter(t *testing.T, term *terminal) {
	t.Helper()
	waiter := regexp.MustCompile(`-> FLOCK +\w+ +\w+ +(\d+) `)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the block waits for the running member", func() bool {
		locks, err := os.ReadFile("/proc/locks")
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range waiter.FindAllStringSubmatch(string(locks), -1) {
			status, _ := os.ReadFile("/proc/" + found[1] + "/status") // another test's process may have ended
			if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", term.shell.Process.Pid)) {
				return true
			}
		}
		return false
	})
}

// TestFailedRestoreOfAnImportStartsNoService pastes step 8 of docs/cluster/migration.md without the snapshot, as intended, and then
// over existing data, as after a rehearsal.
func TestFailedRestoreOfAnImportStartsNoService(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, "lockkeeper.yaml")
	if err := os.WriteFile(config, []byte("data-dir: data\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	block := strings.NewReplacer("lockkeeper snapshot", clustertest.Binary(t)+" snapshot", "/etc/lockkeeper/lockkeeper.yaml", config).
		Replace(shellBlock(t, "docs/cluster/migration.md", "snapshot restore"))

	paste(t, dir, block).wantFailure("locks.snapshot")
	c := clustertest.NewCluster(clustertest.NewMember(t, "a"))
	c.MustRun(t, "import", "zookeeper", zooKeeperFiles, "--out", filepath.Join(dir, "locks.snapshot"))
	paste(t, dir, block).wantStart()
	paste(t, dir, block).wantFailure("not empty")
}

// TestRepeatedBlocksKeepTheSecrets pastes the blocks of docs/cluster/security.md that create accounts twice. The second attempt
// fails, and must not empty the file with the only copy of the secret.
func TestRepeatedBlocksKeepTheSecrets(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{})
	dataDir := c.Members[0].DataDir
	setUp := fmt.Sprintf("lockkeeper() { %q \"$@\"; }; export LOCKKEEPER_TIMEOUT=1m LOCKKEEPER_ENDPOINTS=unix:%s/admin.sock\n",
		clustertest.Binary(t), dataDir)
	createsSecret := regexp.MustCompile(`account create (\w+) .*> `)
	checked := 0
	for _, block := range shellBlocks(t, "docs/cluster/security.md") {
		accounts := createsSecret.FindAllStringSubmatch(block, -1)
		if accounts == nil {
			continue
		}
		dir := t.TempDir()
		block = setUp + strings.ReplaceAll(block, "/var/lib/lockkeeper", dataDir)
		if output, succeeded := paste(t, dir, block).wait(); !succeeded {
			t.Fatalf("%s fails:\n%s", block, output)
		}
		paste(t, dir, block).wantFailure("exists")
		for _, account := range accounts {
			if secret, err := os.ReadFile(filepath.Join(dir, account[1]+".secret")); len(secret) == 0 {
				t.Errorf("a repeat of this block loses the secret of %s (%v):\n%s", account[1], err, block)
			}
			c.MustRun(t, "account", "remove", account[1], "--endpoints", "unix:"+dataDir+"/admin.sock")
			checked++
		}
	}
	if checked == 0 {
		t.Error("no block of the page creates an account")
	}
}
