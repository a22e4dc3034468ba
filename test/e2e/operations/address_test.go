//go:build linux

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// reportsOfWait waits until m waits for its stored address. It returns the reports of status, doctor, REST and the log, by their source.
func reportsOfWait(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) map[string]string {
	t.Helper()
	const message = "waiting, because the peer address has changed"
	var status clustertest.Result
	clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" waits", func() bool {
		if m.Ended() {
			t.Fatalf("%s has ended", m.Name)
		}
		if r, err := c.Readiness(t.Context(), m); err != nil || len(r.WaitingFor) == 0 {
			return false
		}
		status = c.Run(t, "status", "--endpoints", "unix:"+filepath.Join(m.DataDir, "admin.sock"))
		return strings.Contains(m.Log(t), message)
	})
	doctor := c.Run(t, "doctor", "--endpoints", m.URL())
	if status.Code != 5 || doctor.Code != 1 {
		t.Errorf("status ends with code %d, and doctor with %d; want 5 and 1", status.Code, doctor.Code)
	}
	log := m.Log(t)
	return map[string]string{
		"status": status.Out, "doctor": doctor.Out, "REST": m.Get(t, "/v1/status"), "the log": log[strings.LastIndex(log, message):],
	}
}

// checkReports fails the test unless each report has all of want, and none of unwanted.
func checkReports(t *testing.T, reports map[string]string, want, unwanted []string) {
	t.Helper()
	for source, text := range reports {
		text = strings.Join(strings.Fields(text), " ")
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %q: %s", source, part, text)
			}
		}
		for _, part := range append(unwanted, "no data", "--found-anyway") {
			if strings.Contains(text, part) {
				t.Errorf("%s has %q: %s", source, part, text)
			}
		}
	}
}

// holdJob takes a lock. The result fails the test unless the lock is still held.
func holdJob(t *testing.T, c *clustertest.Cluster) (check func()) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{})
	t.Cleanup(client.Close)
	held, err := client.Acquire(t.Context(), "job", clustertest.Acquire{TTL: 10 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if now, err := client.KeepAlive(t.Context(), "job", held.Session); err != nil || now.Token != held.Token {
			t.Errorf("keepalive = %v, %v; want token %d", now, err, held.Token)
		}
	}
}

func TestMovedMemberWaitsAndNamesTheWaysOut(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	checkHold := holdJob(t, c)
	m, elsewhere := c.Members[2], fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	m.Stop(t)
	moved := clustertest.NewMember(t, m.Name, "--data-dir", m.DataDir, "--peer-listen", elsewhere, "--join", c.Members[0].Client)
	moved.DataDir = m.DataDir
	moved.Restart(t)
	checkReports(t, reportsOfWait(t, c, moved),
		[]string{m.Peer, elsewhere, "undo the change", "--advertise-peer " + m.Peer, "lockkeeper member remove " + m.Name},
		[]string{"another process"})

	other := c.Members[0]
	other.Stop(t) // the waiting member does not vote, so one voter of three remains
	clustertest.Eventually(t, clustertest.WaitTimeout, "the last voter has no leader", func() bool {
		r, err := c.Readiness(t.Context(), c.Members[1])
		return err == nil && r.Leader == ""
	})
	moved.Stop(t)
	m.Restart(t)
	c.WaitReady(t, m, c.Members[1])
	checkHold()
}

func TestCopyOfAMemberWaitsAndLeavesTheOriginal(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	checkHold := holdJob(t, c)
	original, clone := c.Members[2], clustertest.NewMember(t, "clone")
	original.Stop(t)
	if err := os.CopyFS(filepath.Join(clone.DataDir, "member"), os.DirFS(filepath.Join(original.DataDir, "member"))); err != nil {
		t.Fatal(err)
	}
	original.Restart(t)
	c.WaitReady(t, original)
	clone.Restart(t)
	checkReports(t, reportsOfWait(t, c, clone),
		[]string{original.Peer, clone.Peer, "may be a copy", "an empty --data-dir", "--join"}, []string{"remove", "--advertise-peer"})

	clone.Stop(t)
	deleteData(t, clone)
	clone.AddFlags("--join", c.Members[0].Client)
	clone.Restart(t)
	c.WaitReady(t, clone, original)
	checkHold()
}

func TestMemberWaitsIfItAloneGetsTLS(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 2, clustertest.Options{})
	m := c.Members[1]
	dir := t.TempDir()
	c.MustRun(t, "cert", "create", dir, "--member", m.Name+"=127.0.0.1")
	certs := filepath.Join(dir, m.Name)
	m.Stop(t)
	secure := clustertest.NewMember(t, m.Name, "--data-dir", m.DataDir, "--peer-listen", m.Peer,
		"--tls-cert-file", certs+"/member.crt", "--tls-key-file", certs+"/member.key", "--tls-ca-file", certs+"/members-ca.crt")
	secure.DataDir = m.DataDir
	secure.Restart(t)
	checkReports(t, reportsOfWait(t, c, secure),
		[]string{"http://" + m.Peer, "https://" + m.Peer, "undo the change of TLS"}, []string{"remove", "copy"})
	secure.Stop(t)
	m.Restart(t)
	c.WaitReady(t, m)
}

func TestMemberLogsABootstrapWithItsAbsolutePath(t *testing.T) {
	t.Parallel()
	m := clustertest.NewMember(t, "a", "--data-dir", "relative") // the member runs in the parent of m.DataDir
	c := clustertest.NewCluster(m)
	for range 2 {
		m.Restart(t)
		c.WaitReady(t, m)
		m.Stop(t)
	}
	var lines []string
	for line := range strings.Lines(m.Log(t)) {
		if strings.Contains(line, "bootstrapping a new cluster") {
			lines = append(lines, line)
		}
	}
	dir := filepath.Join(filepath.Dir(m.DataDir), "relative")
	if len(lines) != 1 || !strings.Contains(lines[0], "level=INFO") || !strings.Contains(lines[0], dir) {
		t.Errorf("a bootstrap and a restart have logged %q; want one line at level INFO with %s", lines, dir)
	}
}
