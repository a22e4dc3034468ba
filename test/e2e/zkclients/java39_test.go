//go:build linux

package zkclients

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// TestJavaClient39 runs ZooKeeper's Java client 3.9 with its default settings, at an address that has a reverse name.
func TestJavaClient39(t *testing.T) {
	skiptest.RequirePrograms(t, "java", "mvn")
	t.Parallel()
	path := mavenClassPath(t, "zookeeper39")
	m := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	hosts := filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(hosts, []byte("127.0.0.1 lock1.example.com\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), kafkaStepTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djdk.net.hosts.file="+hosts,
		"-cp", path, "testdata/zookeeper39/Client.java", m.ZooKeeper).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?m)^3\.9\..* has used /java39/x-lock-0000000000$`).Match(out) {
		t.Errorf("the client: %v\n%s", err, out)
	}
}
