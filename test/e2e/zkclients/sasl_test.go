//go:build linux

package zkclients

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestClientsWithSASLLearnThatTheLoginHasFailed(t *testing.T) {
	t.Parallel()
	needKazoo(t)
	dir := t.TempDir()
	jaas, hosts := filepath.Join(dir, "jaas.conf"), filepath.Join(dir, "hosts")
	certtest.Write(t, jaas, []byte(`Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="ann" password="secret"; };`))
	certtest.Write(t, hosts, []byte("127.0.0.1 localhost\n"))
	for name, command := range map[string][]string{
		"kazoo": {python, "-B", "testdata/python/sasl.py"},
		"Java": javaCommand(compileCuratorPrograms(t),
			"-Dzookeeper.sasl.client=true", "-Djava.security.auth.login.config="+jaas, "-Djdk.net.hosts.file="+hosts, "Sasl"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
			ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
			defer cancel()
			out, err := exec.CommandContext(ctx, command[0], appendArgs(command[1:], m.ZooKeeper)...).CombinedOutput()
			if err != nil || !strings.HasSuffix(string(out), "AuthFailed\n") {
				t.Errorf("the client: %v\n%s", err, out)
			}
			clustertest.Eventually(t, poll.Timeout, "the member warns", func() bool { return strings.Contains(m.Log(t), "asks for SASL") })
		})
	}
}
