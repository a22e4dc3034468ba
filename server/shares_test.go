//go:build linux

package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

// startWithAccounts runs a member that asks for accounts, and gives each a percentage of 100,000 bytes of storage.
func startWithAccounts(t *testing.T, share int) auditedMember {
	t.Helper()
	m := auditedMember{t, memberConfig(t, "m1")}
	m.cfg.DataDir, m.cfg.ZooKeeperListen = shortDir(t), fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0])
	m.cfg.RequireAccount, m.cfg.Limits.AccountShare, m.cfg.Limits.MaxDatabaseBytes = true, share, 100_000
	runMember(t, m.cfg)
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(m.cfg) == "ready" })
	return m
}

// shareNotices returns the notices about shares that the client sees.
func (m auditedMember) shareNotices(secret string) (list []map[string]any) {
	m.t.Helper()
	for _, n := range m.send(secret, "GET", "/v1/notices", "")["notices"].([]any) {
		if n := n.(map[string]any); n["kind"] == "account_share" {
			list = append(list, n)
		}
	}
	return list
}

func TestNearlyFullShareIsReportedButNotToOtherAccounts(t *testing.T) {
	t.Parallel()
	m := startWithAccounts(t, 50)
	ann, bob := m.newAccount("ann", "user"), m.newAccount("bob", "operator")
	m.send(ann, "PUT", "/v1/data/orders/large", strings.Repeat("x", 42_000))
	quorumtest.Eventually(t, "the share is reported", func() bool { return len(m.shareNotices("")) > 0 })
	for who, secret := range map[string]string{"the admin": "", "ann": ann} {
		if list := m.shareNotices(secret); len(list) != 1 || list[0]["account"] != "ann" || list[0]["names"] != nil {
			t.Errorf("%s sees %v; want one notice about ann", who, list)
		}
	}
	if list := m.shareNotices(bob); len(list) > 0 {
		t.Errorf("another account sees %v", list)
	}
	m.send(ann, "DELETE", "/v1/data/orders/large", "")
	quorumtest.Eventually(t, "the notice ends", func() bool { return m.shareNotices("")[0]["ended"] != nil })
}

func TestFencesOfAnotherAccountAreNamedAsTheCause(t *testing.T) {
	t.Parallel()
	m := startWithAccounts(t, 50)
	ann, bob := m.newAccount("ann", "user"), m.newAccount("bob", "user")
	for i := range 100 {
		m.send(ann, "POST", fmt.Sprintf("/v1/fences/orders/%0500d/check?token=1", i), "")
	}
	answer := m.send(bob, "POST", "/v1/fences/orders/first/check?token=1", "")
	if answer["code"] != "storage_full" || !strings.Contains(fmt.Sprint(answer), "the fences of all accounts") {
		t.Errorf("the first fence of another account: %v", answer)
	}
	quorumtest.Eventually(t, "the fences are reported", func() bool { return len(m.shareNotices("")) > 0 })
	if list := m.shareNotices(""); len(list) != 1 || !strings.Contains(fmt.Sprint(list[0]["text"]), "new fences are rejected") {
		t.Errorf("the admin sees %v; want one notice about fences", list)
	}
	if list := m.shareNotices(bob); len(list) > 0 {
		t.Errorf("an account sees %v", list)
	}
}
