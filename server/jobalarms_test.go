//go:build linux

package server_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// startForJobs runs a member with accounts and a status listener, and with three series for failed jobs.
func startForJobs(t *testing.T, publicNames bool) (m auditedMember, admin string) {
	t.Helper()
	m = auditedMember{t, memberConfig(t, "m1")}
	ports := freeport.Ports(t, 2)
	m.cfg.ZooKeeperListen, m.cfg.StatusListen = fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	m.cfg.DataDir, m.cfg.RequireAccount, m.cfg.MetricsJobNames, m.cfg.Limits.MaxJobSeries = shortDir(t), true, publicNames, 3
	runMember(t, m.cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(m.cfg) == "ready" })
	return m, m.newAccount("root", "admin")
}

func (m auditedMember) recordRun(name, result string) {
	m.t.Helper()
	r := job.Record{Token: 7, StartMS: time.Now().UnixMilli(), Result: result}
	m.send("", "PUT", "/v1/data/"+name+job.LastRun, string(r.Encode()))
}

// failHiddenJob stores a failed job whose ACL admits only one ZooKeeper user.
func (m auditedMember) failHiddenJob(admin, name string) {
	m.t.Helper()
	m.recordRun(name, job.Succeeded)
	acl := []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: "payroll:hash"}}
	m.zooKeeper("root", admin).call(jute.Operation{Op: jute.OpSetACL, Path: "/" + name, ACL: acl, Version: -1})
	m.recordRun(name, job.Failed)
}

// wantFailedSeries compares the sorted series of failed jobs, each as "name=value" or "(other)=value".
func (m auditedMember) wantFailedSeries(secret, want string) {
	m.t.Helper()
	series := regexp.MustCompile(`lockkeeper_jobs_troubled_by_job\{id="(\(other\))?[\d-]*",name="(.*)",trouble="failed"\} (\d+)`)
	var got []string
	for _, found := range series.FindAllStringSubmatch(m.metrics(secret), -1) {
		got = append(got, found[1]+found[2]+"="+found[3])
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		m.t.Errorf("%s has the series %v; want [%s]", m.cfg.HTTPListen, got, want)
	}
}

func TestEachTroubledJobHasASeries(t *testing.T) {
	t.Parallel()
	const named = "(other)=2 =1 b/nested=1 b=1"
	for publicNames, public := range map[bool]string{false: "(other)=2 =1 =1 =1", true: named} {
		t.Run(fmt.Sprint("metrics-job-names=", publicNames), func(t *testing.T) {
			t.Parallel()
			m, admin := startForJobs(t, publicNames)
			m.wantFailedSeries(admin, "(other)=0")
			m.failHiddenJob(admin, "a")
			for _, name := range []string{"b/nested", "b", "c", "d"} {
				m.recordRun(name, job.Failed)
			}
			m.wantFailedSeries(admin, named)
			m.wantFailedSeries(m.newAccount("tenant", "user"), "")
			status := m
			status.cfg.HTTPListen = m.cfg.StatusListen
			status.wantFailedSeries("", public)

			m.recordRun("b", job.Succeeded)
			m.wantFailedSeries(admin, "(other)=1 =1 b/nested=1 c=1")
			m.send("", "PUT", "/v1/data/late"+job.Expect, string(job.EncodeExpect(time.Millisecond)))
			quorumtest.Eventually(t, "an overdue job has a series", func() bool {
				return strings.Contains(m.metrics(admin), `name="late",trouble="overdue"} 1`)
			})
		})
	}
}

func TestNoticeNamesNoJobThatAnACLHides(t *testing.T) {
	t.Parallel()
	m, admin := startForJobs(t, false)
	tenant := m.newAccount("tenant", "user")
	notices := func(secret string) string { return fmt.Sprint(m.send(secret, "GET", "/v1/notices", "")) }
	m.failHiddenJob(admin, "orders/payroll")
	quorumtest.Eventually(t, "the hidden job raises the notice", func() bool { return strings.Contains(notices(admin), "1 job failed") })
	if text := notices(tenant); strings.Contains(text, "job_failed") {
		t.Errorf("a tenant that can list no failed job gets %s", text)
	}
	m.recordRun("orders/backup", job.Failed)
	quorumtest.Eventually(t, "the second job is reported", func() bool { return strings.Contains(notices(tenant), "2 jobs failed") })
	if text := notices(tenant); strings.Contains(text, "payroll") || !strings.Contains(text, "orders/backup and 1 more") {
		t.Errorf("the notice must name only orders/backup: %s", text)
	}
}
