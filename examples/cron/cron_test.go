//go:build linux

// Package cron tests a cron job that several machines have.
package cron

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// machine runs cron with its own host name and clock, and the files in the directory $1 as /etc/cron.d.
// The binary $4 is installed in /usr/local/bin, which is not in cron's default PATH.
const machine = `
	set -e
	hostname "$2"
	mount -t tmpfs tmpfs /run
	mount -t tmpfs tmpfs /dev/shm # faketime names its semaphore after its pid
	mount -t tmpfs tmpfs /var/spool/cron
	mkdir /var/spool/cron/crontabs
	mount --bind "$1" /etc/cron.d
	mount --bind /dev/null /etc/crontab
	mount -t tmpfs tmpfs /usr/local/bin
	ln -s "$4" /usr/local/bin/lockkeeper
	exec faketime -f "@$3" cron -f`

func requireCron(t *testing.T) {
	t.Helper()
	skiptest.RequirePrograms(t, "unshare", "faketime", "cron")
	if os.Geteuid() != 0 {
		skiptest.Skip(t, "cron needs root")
	}
}

// installCrontab returns a function that starts a machine with this crontab.
func installCrontab(t *testing.T, crontab string) (start func(name, clock string) *exampletest.Process) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "report"), []byte(crontab), 0o644); err != nil {
		t.Fatal(err)
	}
	return func(name, clock string) *exampletest.Process {
		return exampletest.Start(t, name, exampletest.Command("unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc",
			"sh", "-c", machine, "sh", dir, name, clock, clustertest.Binary(t)))
	}
}

// TestCron starts cron on three machines, whose clocks differ by up to four seconds. The job runs on one of them,
// although it takes only milliseconds. That machine dies, and on the next day, the job runs on another.
// The example's command stays as it is, so cron must find lockkeeper through the example's PATH.
func TestCron(t *testing.T) {
	requireCron(t)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	log := filepath.Join(t.TempDir(), "report.log")
	text, err := os.ReadFile("report.cron")
	if err != nil {
		t.Fatal(err)
	}
	crontab := strings.NewReplacer(
		"127.0.0.1:7070", cluster.Members[0].HTTP, "/var/log/report.log", log,
	).Replace(strings.TrimSpace(string(text)))
	crontab += fmt.Sprintf("; echo \"$(hostname) exits with $?\" >> %s\n", log)
	start := installCrontab(t, crontab)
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
	cluster.MustRun(t, "once", "report", "--reset", "--timeout", "30s")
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

// TestInspectShowsWhatBecameOfEachJob starts cron on three machines with four jobs: one succeeds, one fails, one hangs, and
// one dies with its machine.
func TestInspectShowsWhatBecameOfEachJob(t *testing.T) {
	requireCron(t)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	log := filepath.Join(t.TempDir(), "jobs.log")
	jobs := []struct{ name, arguments, logged, result string }{
		{"good", "-- true", "0", "succeeded"},
		{"bad", "-- sh -c 'exit 3'", "3", "failed with exit code 3"},
		{"slow", "--max-hold 1s -- sleep 600", "117", "hung and was ended"},
		{"killed", `-- sh -c 'echo "killed $(hostname) begun"; exec sleep 600'`, "begun", "died or was cut off"},
	}
	crontab := []string{"LOCKKEEPER_ENDPOINTS=" + cluster.Members[0].HTTP}
	for _, job := range jobs {
		crontab = append(crontab, fmt.Sprintf(`* * * * * root { %s once %s --gap 12h --timeout 30s --skip-exit-code 75 %s; echo "%[2]s $(hostname) $?"; } >> %[4]s 2>&1`,
			clustertest.Binary(t), job.name, job.arguments, log))
	}
	start := installCrontab(t, strings.Join(crontab, "\n")+"\n")
	machines := map[string]*exampletest.Process{}
	for _, name := range []string{"alpha", "beta", "gamma"} {
		machines[name] = start(name, "2026-03-04 02:59:55")
	}
	// hosts returns the machines on which a job has logged a word.
	hosts := func(job, word string) (names []string) {
		content, _ := os.ReadFile(log) // missing until a job has begun
		for name := range machines {
			if strings.Contains(string(content), job+" "+name+" "+word+"\n") {
				names = append(names, name)
			}
		}
		return names
	}
	const timeout = 2 * time.Minute // a cron that starts late misses its first minute
	for _, job := range jobs {
		clustertest.Eventually(t, timeout, "one machine runs the job "+job.name+", and two skip it", func() bool {
			return len(hosts(job.name, job.logged)) == 1 && len(hosts(job.name, "75")) >= 2
		})
	}
	inspect := func(job string) string { return cluster.Run(t, "inspect", job, "--timeout", "30s").Out }
	if out := inspect("killed"); !strings.Contains(out, "is running") {
		t.Errorf("inspect does not show that the job runs:\n%s", out)
	}
	machines[hosts("killed", "begun")[0]].Kill(t)
	clustertest.EventuallyEvery(t, time.Second, timeout, "the lock of the dead machine has expired", func() bool {
		return strings.Contains(inspect("killed"), "free\n")
	})
	for _, job := range jobs {
		want := regexp.MustCompile(fmt.Sprintf("last run: +%s\nhost: +%s\n", job.result, hosts(job.name, job.logged)[0]))
		out := inspect(job.name)
		t.Logf("lockkeeper inspect %s\n%s", job.name, out)
		if !want.MatchString(out) {
			t.Errorf("the output for the job %s does not match %q", job.name, want)
		}
	}
}

// TestNotices starts cron on two machines with the example's job, and with one that fails. Then both machines stop.
func TestNotices(t *testing.T) {
	requireCron(t)
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	text, err := os.ReadFile("report.cron")
	if err != nil {
		t.Fatal(err)
	}
	text = append(text, "* * * * * root lockkeeper once backup --gap 12h --timeout 30s -- false\n"...)
	start := installCrontab(t, strings.NewReplacer(
		"127.0.0.1:7070", cluster.Members[0].HTTP, "/var/log/report.log", os.DevNull,
		"0 3 * * *", "* * * * *", "--gap 2h --expect 28h", "--gap 1s --expect 5s", // the member's clock does not jump to the next day
	).Replace(string(text)))
	machines := []*exampletest.Process{start("alpha", "2026-03-04 02:59:57"), start("beta", "2026-03-04 02:59:57")}
	const timeout = 2 * time.Minute // a cron that starts late misses its first minute
	awaitNotice := func(kind, job string) {
		t.Helper()
		clustertest.Eventually(t, timeout, "the notice "+kind+" names the job "+job, func() bool {
			return slices.ContainsFunc(cluster.Notices(t, cluster.Members[0]), func(n clustertest.Notice) bool {
				return n.Kind == kind && n.Ended.IsZero() && slices.Contains(n.Names, job)
			})
		})
	}
	awaitNotice("job_failed", "backup")
	clustertest.Eventually(t, timeout, "the report has succeeded", func() bool {
		return strings.Contains(cluster.MustRun(t, "jobs", "report", "--json", "--timeout", "30s"), `"last_success"`)
	})
	for _, m := range machines {
		m.Kill(t)
	}
	awaitNotice("job_overdue", "report")
	t.Logf("lockkeeper jobs\n%s", cluster.MustRun(t, "jobs", "--timeout", "30s"))
}

// TestSystemdUnits checks the unit and the timer with systemd-analyze, and runs the unit's command line.
func TestSystemdUnits(t *testing.T) {
	skiptest.RequirePrograms(t, "systemd-analyze")
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	dir := t.TempDir()
	paths := strings.NewReplacer("ExecStart=lockkeeper", "ExecStart="+clustertest.Binary(t), "/usr/local/bin/report.sh", "false")
	var units string
	for _, name := range []string{"report.service", "report.timer"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		unit := paths.Replace(string(text))
		units += unit
		if err := os.WriteFile(filepath.Join(dir, name), []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	service, timer := filepath.Join(dir, "report.service"), filepath.Join(dir, "report.timer")
	verify := exec.CommandContext(t.Context(), "systemd-analyze", "verify", service, timer)
	if out, err := verify.CombinedOutput(); err != nil || strings.Contains(string(out), "report.") { // a wrong setting is only a warning
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	line := regexp.MustCompile(`(?m)^ExecStart=\S+ (.*)$`).FindStringSubmatch(units)[1]
	for range 2 {
		if result := cluster.Run(t, strings.Fields(line)...); result.Code != 1 {
			t.Errorf("an attempt ends with %d; want the job's 1\n%s", result.Code, result.Err)
		}
	}
}
