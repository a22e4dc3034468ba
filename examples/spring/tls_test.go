//go:build linux

package spring

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// testTLS runs the set-ups of testdata/boot's Tls.java at a member that requires TLS and an account.
func testTLS(t *testing.T, jar string) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Protected: true})
	secret := strings.TrimSpace(cluster.MustRun(t, "account", "create", "billing", "--role", "user", "--names", "orders"))
	for _, c := range []struct{ name, setup, want string }{
		{"the manual's code takes a lock", "manual", "locked with token"},
		{"its properties work as system properties", "system properties", "locked with token"},
		{"the error for a secret without TLS names TLS", "only the secret", "the member requires TLS"},
		{"the error for a client with neither names TLS", "neither", "if the members have TLS"},
	} {
		t.Run(c.name, func(t *testing.T) {
			program := startClass(t, "java", jar, "manual.Tls", cluster.Members[0].ZooKeeper, filepath.Dir(cluster.Admin.CA), secret, c.setup)
			if got := program.WaitFor(t, `outcome: (.*)\n`); !strings.Contains(got, c.want) {
				t.Errorf("the program reports %q; want %q", got, c.want)
			}
			program.Wait(t)
		})
	}
}
