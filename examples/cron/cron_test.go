//go:build linux

// Package cron tests a cron job that several machines have.
package cron

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// machine runs cron with its own host name and clock, and the files in the directory $1 as /etc/cron.d.
const machine = `
	set -e
	hostname "$2"
	mount -t tmpfs tmpfs /run
	mount -t tmpfs tmpfs /dev/shm # faketime names its semaphore after its pid
	mount -t tmpfs tmpfs /var/spool/cron
	mkdir /var/spool/cron/crontabs
	mount --bind "$1" /etc/cron.d
	mount --bind /dev/null /etc/crontab
	exec faketime -f "@$3" cron -f`

// TestCron starts cron on three machines, whose clocks differ by up to four seconds. The job runs on one of them,
// although it takes only milliseconds. That machine dies, and on the next day, the job runs on another.
func TestCron(t *testing.T) {
	skiptest.RequirePrograms(t, "unshare", "faketime", "cron")
	if os.Geteuid() != 0 {
		skiptest.Skip(t, "cron needs root")
	}
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	dir := t.TempDir()
	log := filepath.Join(dir, "report.log")
	text, err := os.ReadFile("report.cron")
	if err != nil {
		t.Fatal(err)
	}
	crontab := strings.NewReplacer(
		"127.0.0.1:7070", cluster.Members[0].HTTP, " lockkeeper once", " "+clustertest.Binary(t)+" once", "/var/log/report.log", log,
	).Replace(strings.TrimSpace(string(text)))
	crontab += fmt.Sprintf("; echo \"$(hostname) exits with $?\" >> %s\n", log)
	if err := os.Mkdir(filepath.Join(dir, "cron.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "cron.d", "report"), []byte(crontab), 0o644); err != nil {
		t.Fatal(err)
	}
	start := func(name, clock string) *exampletest.Process {
		return exampletest.Start(t, name, exampletest.Command("unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc",
			"sh", "-c", machine, "sh", filepath.Join(dir, "cron.d"), name, clock))
	}
	logged := func(text string) bool {
		content, err := os.ReadFile(log)
		return err == nil && strings.Contains(string(content), text)
	}

	machines := map[string]*exampletest.Process{}
	for name, second := range map[string]int{"alpha": 57, "beta": 55, "gamma": 53} {
		machines[name] = start(name, fmt.Sprintf("2026-03-04 02:59:%d", second))
	}
	var winner string
	clustertest.Eventually(t, clustertest.WaitTimeout, "the job has run, and the other machines have skipped it", func() bool {
		ended := 0
		for name := range machines {
			if logged(name + " writes") {
				winner = name
			}
			if logged(name + " exits with 0") {
				ended++
			}
		}
		return winner != "" && ended == len(machines)
	})
	machines[winner].Kill(t)
	delete(machines, winner)
	// The member's clock does not jump to the next day, so end the gap by hand.
	client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: cluster.Endpoints()})
	if err := client.Do(t.Context(), http.MethodDelete, "/v1/data/report/not-before", nil, 0, new(any)); err != nil {
		t.Fatal(err)
	}
	for name, p := range machines {
		p.Kill(t)
		start(name, "2026-03-05 02:59:57")
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the job runs on the next day", func() bool {
		for name := range machines {
			if logged(name + " writes") {
				return true
			}
		}
		return false
	})
	content, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("report.log:\n%s", content)
	if n := strings.Count(string(content), "writes"); n != 2 {
		t.Errorf("the job has run %d times on 2 days", n)
	}
}
