//go:build linux

package operations

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// drillWait overrides the page's wait. It is the drill's only addition to the page's commands.
const drillWait = "--wait=1s"

// TestRestoreDrill follows docs/cluster/backup.md, and takes its commands and settings from that page's code. The cluster has
// TLS and accounts, and has grown from one member to three. Its third machine returns late.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	d := startDrill(t)
	a, b, late := d.Members[0], d.Members[1], d.Members[2]
	// A member that starts without a quorum knows only the accounts in its database, which etcd writes with a delay. So the
	// late member first uses the new account, and then stops cleanly once.
	kept := d.acquire(t, late, "kept")
	late.Stop(t)
	late.Restart(t)
	d.WaitReady(t, late)
	d.MustRun(t, d.command(t, a, `snapshot save locks\.snapshot`)...)
	verified := d.MustRun(t, d.command(t, a, `snapshot verify locks\.snapshot`)...)
	forgotten := d.acquire(t, a, "forgotten")

	d.KillAll(t) // step 3; the test has no programs to stop in step 4
	d.restore(t, a, b)
	if report := d.Run(t, d.command(t, a, "doctor")...); !strings.Contains(report.Out, "does not reach c") {
		t.Errorf("doctor does not report the missing member: %+v", report)
	}
	d.MustRun(t, "snapshot", "save", filepath.Join(d.dir, "new.snapshot")) // step 10
	next := d.acquire(t, b, "forgotten")
	if next.Token <= forgotten.Token {
		t.Errorf("the new cluster grants token %d; want more than the old cluster's %d", next.Token, forgotten.Token)
	}

	d.startWithOldData(t, late)
	d.restore(t, late)
	for _, m := range d.Members {
		for _, hold := range []clustertest.Hold{kept, next} {
			if q, err := d.client(t, m).Queue(t.Context(), hold.Name); err != nil || q.Holder == nil || q.Holder.Token != hold.Token {
				t.Errorf("%s shows the holder %+v, %v; want %v", m.Name, q.Holder, err, hold)
			}
		}
	}
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "doctor finds no problem", func() bool {
		return d.Run(t, d.command(t, a, "doctor")...).Code == 0
	})
	if list := d.MustRun(t, d.command(t, a, "member list")...); !strings.Contains(list, d.quote(t, a, "3 voters, quorum 2")) {
		t.Errorf("want one cluster of three members:\n%s", list)
	}
	clusterID := regexp.MustCompile(`cluster: +(\w+)`)
	status := d.MustRun(t, d.command(t, a, "status")...)
	if saved, now := clusterID.FindStringSubmatch(verified), clusterID.FindStringSubmatch(status); saved == nil || now == nil ||
		saved[1] != now[1] {
		t.Errorf("want the snapshot's cluster id in the status:\n%s\n%s", verified, status)
	}
}

// A drill is a cluster of the members a, b and c, each with a configuration file.
type drill struct {
	*clustertest.Cluster
	code       string // the page's blocks and spans of code
	dir, certs string
}

// startDrill starts a alone, and lets b and c join it.
func startDrill(t *testing.T) *drill {
	t.Helper()
	c := clustertest.NewCluster(clustertest.NewMember(t, "a"), clustertest.NewMember(t, "b"), clustertest.NewMember(t, "c"))
	d := &drill{Cluster: c, code: readCode(t, "cluster/backup.md"), dir: t.TempDir(), certs: c.CreateCertificates(t)}
	join := ""
	for _, m := range d.Members {
		d.configure(t, m, join)
		m.AddFlags("--config", d.configFile(m))
		m.Restart(t)
		d.WaitReady(t, m)
		join = "join: " + d.Members[0].Client
	}
	d.CreateAdmin(t)
	return d
}

func (d *drill) configFile(m *clustertest.Member) string { return filepath.Join(d.dir, m.Name+".yaml") }

// configure writes m's configuration file. membership is its setting join or initial-cluster, or empty.
func (d *drill) configure(t *testing.T, m *clustertest.Member, membership string) {
	t.Helper()
	text := fmt.Sprintf("name: %s\ndata-dir: %s\nclient-listen: %s\npeer-listen: %s\ntls-dir: %s\n%s\n",
		m.Name, m.DataDir, m.Client, m.Peer, filepath.Join(d.certs, m.Name), membership)
	if err := os.WriteFile(d.configFile(m), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// quote returns the page's first code that matches the pattern, with the paths of m's machine and the drill's addresses.
func (d *drill) quote(t *testing.T, m *clustertest.Member, pattern string) string {
	t.Helper()
	text := strings.NewReplacer(
		"/etc/lockkeeper/lockkeeper.yaml", d.configFile(m), "locks.snapshot", filepath.Join(d.dir, "locks.snapshot"),
		"192.0.2.1:2380", d.Members[0].Peer, "192.0.2.2:2380", d.Members[1].Peer, "192.0.2.3:2380", d.Members[2].Peer,
	).Replace(regexp.MustCompile(pattern).FindString(d.code))
	if text == "" || strings.Contains(text, "192.0.2.") {
		t.Fatalf("docs/cluster/backup.md has %q for the pattern %q; update the drill", text, pattern)
	}
	return text
}

// command returns the arguments of the page's first command that begins with the pattern.
func (d *drill) command(t *testing.T, m *clustertest.Member, pattern string) []string {
	t.Helper()
	return strings.Fields(d.quote(t, m, "lockkeeper "+pattern+"[^`\n]*"))[1:]
}

// startWithOldData starts a late member as its supervisor would, and stops it when doctor has named the cause on both sides.
func (d *drill) startWithOldData(t *testing.T, late *clustertest.Member) {
	t.Helper()
	const section = "A machine that returns late"
	readSection(t, "cluster/backup.md", section) // doctor names this heading, so it must exist
	d.configure(t, late, "")
	late.Restart(t)
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "doctor names the other cluster", func() bool {
		report := d.Run(t, "doctor", "--endpoints", late.URL()+","+d.Members[0].URL(), "--timeout", "1m").Out
		return strings.Count(report, "another cluster answers in place of") == 2 && strings.Count(report, section) == 2
	})
	late.Kill(t)
}

// restore follows steps 5 to 8 on the members' machines. Each member must keep all promises as soon as it is ready.
func (d *drill) restore(t *testing.T, members ...*clustertest.Member) {
	t.Helper()
	for _, m := range members {
		d.configure(t, m, d.quote(t, m, "initial-cluster:\n[^`]+"))
		if err := os.Rename(m.DataDir, m.DataDir+".old"); err != nil {
			t.Fatal(err)
		}
		result := d.Run(t, append(d.command(t, m, "snapshot restore"), drillWait)...)
		listsAll := strings.Contains(result.Out, d.quote(t, m, `new members: +a=\S+,b=\S+,c=\S+\n`))
		if result.Code != 0 || !listsAll || strings.Contains(result.Err, "--initial-cluster") {
			t.Fatalf("the restore of %s = %+v; want three members, and no warning of a split", m.Name, result)
		}
	}
	for _, m := range members {
		m.Restart(t)
	}
	for _, m := range members {
		d.WaitReady(t, m)
		d.checkAccountsAndAttempts(t, m)
	}
}

// checkAccountsAndAttempts checks that a new session has its account, and that a released request's late attempt is refused.
func (d *drill) checkAccountsAndAttempts(t *testing.T, m *clustertest.Member) {
	t.Helper()
	ctx, client, name := t.Context(), d.client(t, m), "attempts/"+m.Name
	session, err := client.OpenSession(ctx, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	var shown struct{ Account string }
	if err := client.Do(ctx, http.MethodGet, "/v1/sessions/"+session.Session, nil, 0, &shown); err != nil || shown.Account != "admin" {
		t.Errorf("a new session at %s has the account %q, %v; want admin", m.Name, shown.Account, err)
	}
	send := func(action string, body map[string]any) error {
		body["session"], body["request_id"] = session.Session, "drill"
		return client.Do(ctx, http.MethodPost, "/v1/locks/"+name+"/"+action, body, 0, new(any))
	}
	if err := errors.Join(send("acquire", map[string]any{"attempt": 2}), send("release", map[string]any{})); err != nil {
		t.Fatal(err)
	}
	if err := send("acquire", map[string]any{"attempt": 1}); clustertest.ErrorCode(err) != "request_ended" {
		t.Errorf("a late attempt at %s = %v; want request_ended", m.Name, err)
	}
}

func (d *drill) client(t *testing.T, m *clustertest.Member) *clustertest.Client {
	t.Helper()
	client := d.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	t.Cleanup(client.Close)
	return client
}

// acquire takes a lock whose TTL is longer than the restore's wait.
func (d *drill) acquire(t *testing.T, m *clustertest.Member, name string) clustertest.Hold {
	t.Helper()
	hold, err := d.client(t, m).Acquire(t.Context(), name, clustertest.Acquire{TTL: time.Hour})
	if err != nil {
		t.Fatalf("acquire %s at %s: %v", name, m.Name, err)
	}
	return hold
}
